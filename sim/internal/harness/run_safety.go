package harness

import (
	"strings"

	"github.com/moldau/moldau/linearizability/history"
	"github.com/moldau/moldau/sim/internal/replay"
	"github.com/moldau/moldau/sim/internal/workload"
)

// This file has the ending that checks only safety. It costs little, because the clients stop with the faults.

func (r *run) safetyOnly() bool { return r.o.Reduction.Ending == replay.Safety }

// end runs the phases that follow the faults.
func (r *run) end() error {
	if r.safetyOnly() {
		return inOrder(r.healIdle, r.stopClients, r.rest, r.repaired, r.readAndKill)
	}
	return inOrder(r.promiseFullEnding, r.heal, r.progress, r.rejoin, r.served, r.converge, r.stopClients, r.checkIdleCluster, r.repaired, r.finish)
}

// healIdle heals the cluster, and gives the replicas time to catch up, so that the final reads see all committed
// records. The clients continue only while a script's guarantee needs them.
func (r *run) healIdle() error {
	if r.recorder.Now() >= r.promised {
		r.endStop()
	}
	err := r.heal()
	if err != nil {
		return err
	}
	healed := r.recorder.Now()
	// The mark names no client, so no client needs to make progress.
	r.recorder.Event(history.Event{Kind: history.EventHealed, At: healed, Node: history.Unknown, DeadlineNs: int64(ProgressMax)})
	for r.recorder.Now() < r.promised || r.recorder.Now()-healed < int64(gradualFor) && !allInSync(r.newestImage()) {
		r.world.Sleep(progressEvery, nil)
		r.tend()
	}
	return nil
}

// failsAtRest reports whether a node has recently reported a failure, although all faults have long ended.
func (r *run) failsAtRest() bool {
	r.eventsMu.Lock()
	defer r.eventsMu.Unlock()
	for kind, one := range r.events.byName { //det:ok any match
		if strings.HasSuffix(kind, "-failed") && r.watch.Latest().Sub(one.last) < quietFor/2 {
			return true
		}
	}
	return false
}

// readAndKill reads all partitions and disks, kills the nodes, and reports the results of the scripts.
func (r *run) readAndKill() error {
	workload.FinalReads(r.env(adminName, nil), nil, finalMax, r.replaceReported)
	if r.failsAtRest() {
		r.trace("run", "all due work must finish, because a job still fails without faults")
		err := r.rejoin()
		if err != nil {
			return err
		}
		r.drain()
	}
	if len(r.world.Nodes()) > 1 {
		r.scanMetadata() // the polls ended before the heal, and the checkers take a partition's last state as final
		r.scan(nil)
		r.inspectDisks(true)
	}
	for _, n := range r.world.Nodes() {
		n.Kill()
	}
	for _, n := range r.world.Nodes() { // the checkers read the results of the scripts from these events
		r.recorder.Event(history.Event{Kind: history.EventCleanStop, Node: n.ID, Left: r.leftovers})
	}
	return nil
}
