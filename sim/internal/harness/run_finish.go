package harness

import (
	"errors"
	"sync"

	"github.com/moldau/moldau/broker/metadata/metaimage"
	"github.com/moldau/moldau/linearizability/history"
	"github.com/moldau/moldau/sim/internal/actor"
	"github.com/moldau/moldau/sim/internal/causes"
	"github.com/moldau/moldau/sim/internal/workload"
	"github.com/moldau/moldau/sim/internal/world"
)

// This file has the phases in which the clients and the nodes stop.

// stopClients stops the clients and waits for them.
func (r *run) stopClients() error {
	r.recorder.Event(history.Event{Kind: history.EventClientsEnd, Node: history.Unknown})
	r.endStop()
	ended := make(chan struct{})
	go func() {
		defer close(ended)
		r.wg.Wait()
	}()
	if !r.world.Await(ended, returnMax) {
		return broken("clients did not stop within %v", returnMax)
	}
	return nil
}

// checkIdleCluster runs the checks that require a cluster that has settled, and then rests.
func (r *run) checkIdleCluster() error {
	if r.plan.Violations != nil {
		r.leftovers = append(r.leftovers, r.plan.Violations()...)
	}
	r.ledger.Rest()
	r.world.Sleep(quietFor, nil)
	r.ledger.CheckRested()
	return r.checkChanges()
}

// rest waits until abandoned requests have had their effects.
func (r *run) rest() error {
	r.world.Sleep(quietFor, nil)
	return r.checkChanges()
}

// checkChanges checks that the metadata has all confirmed changes, and resolves the deletions of topics with
// an unknown outcome. The clients must have stopped quietFor ago.
func (r *run) checkChanges() error {
	if c := r.plan.Generated; c != nil && c.Has("quotas") {
		r.world.Sleep(causes.UnmutedAfter-quietFor, nil) // abandoned requests must precede the final reads
	}
	for _, t := range r.recorder.Topics() {
		if t.Gone() && actor.MayExist(t) {
			actor.Resolve(t, r.newestImage().Topic(t.ID) != nil)
		}
	}
	for _, e := range r.expected {
		if !e.holds(r.newestImage()) {
			r.falseBelief("change-lost", "the controller has confirmed that "+e.what+", but the metadata differs")
		}
	}
	return nil
}

// expectation is a condition on the final metadata.
type expectation struct {
	what  string
	holds func(*metaimage.Image) bool
}

// finish reads all partitions, stops the nodes and counts leaked resources.
func (r *run) finish() error {
	workload.FinalReads(r.env(adminName, nil), nil, finalMax, r.replaceReported)
	r.drain()
	if r.plan.Driller != nil {
		r.requireBackup(r.plan.Driller)
	}
	if r.plan.RestartsIdle && r.plan.deadlines {
		err := r.restartIdle()
		if err != nil {
			return err
		}
	}
	var homes map[ReplicaKey]bool
	if len(r.world.Nodes()) > 1 {
		homes = r.assignments()
		r.findStrays()
		r.images()
	}
	if r.tiers != nil {
		r.inspectDisks(false) // loads the newest ring, with which objects may have been rewritten
		r.tiers.finish(homes)
	}
	if err := r.stopAll(); err != nil {
		return broken("clean stop: %w", err)
	}
	if homes != nil {
		r.scanMetadata()
	}
	r.trials.Finish(r.keptIndexes)
	if homes != nil {
		r.reportReplicas(homes)
		r.scan(homes)
	}
	r.world.Sleep(settleFor, nil)
	if r.o.Goroutines() > r.goroutines {
		r.traceWaiting("left")
	}
	for _, n := range r.world.Nodes() {
		r.recorder.Event(history.Event{Kind: history.EventCleanStop, Node: n.ID, Left: r.left(n)})
	}
	return nil
}

// stopAll stops all nodes concurrently and waits for them. If they stopped sequentially, the last
// node would find no controller.
func (r *run) stopAll() error {
	nodes := r.world.Nodes()
	errs := make([]error, len(nodes))
	var wg sync.WaitGroup
	for i, n := range nodes {
		wg.Add(1)
		go func() {
			defer wg.Done()
			errs[i] = n.Stop(stopMax)
		}()
	}
	wg.Wait()
	return errors.Join(errs...)
}

// traceWaiting writes to a lane of the trace where each goroutine is waiting.
func (r *run) traceWaiting(lane string) {
	for _, name := range waiting() {
		r.trace(lane, name)
	}
}

// left counts the resources that should have been released after all nodes stopped.
func (r *run) left(n *world.Node) []history.Leftover {
	return append([]history.Leftover{
		{What: "goroutines", Count: int64(r.o.Goroutines()), Allowed: int64(r.goroutines)},
		{What: "connections", Count: int64(r.world.Fabric.Open())},
		{What: "files", Count: int64(n.Disk.LeftOpen())},
	}, r.leftovers...)
}
