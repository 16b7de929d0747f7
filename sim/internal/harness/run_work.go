package harness

import (
	"fmt"
	"slices"
	"sync"
	"time"

	"github.com/moldau/moldau/broker/metadata/metaimage"
	"github.com/moldau/moldau/linearizability/history"
	"github.com/moldau/moldau/sim/internal/actor"
	"github.com/moldau/moldau/sim/internal/fault"
	"github.com/moldau/moldau/sim/internal/replay"
	"github.com/moldau/moldau/sim/internal/workload"
	"github.com/moldau/moldau/sim/internal/world"
)

// This file has the phases in which the nodes start, the clients run and the faults are injected.

// start starts the nodes.
func (r *run) start() error {
	r.trace("run", "faults: "+fmt.Sprint(r.plan.Faults.Names()))
	first := r.world.Nodes()[:len(r.plan.Nodes)-r.plan.Later]
	for _, n := range first {
		if err := n.Start(); err != nil {
			return broken("%w", err)
		}
	}
	for _, n := range first {
		if !r.world.Await(n.Ready(), startMax) {
			return broken("%s is not ready after %v", n.Host, startMax)
		}
	}
	return nil
}

// create creates the topics.
func (r *run) create() (err error) {
	if r.topics, err = workload.CreateTopics(r.env(adminName, nil), r.plan.Topics, createMax); err != nil {
		return broken("create topics: %w", err)
	}
	return nil
}

// work runs the clients and injects faults for the run's duration.
func (r *run) work() error {
	if r.plan.Clients != nil {
		r.actors = r.plan.Clients(r.topics)
		r.addRaces()
		r.actors = append(r.actors, r.sleepers()...)
		r.actors = append(r.actors, r.trimmers()...)
	}
	for i := range r.actors {
		r.hosts = append(r.hosts, fmt.Sprintf("c%d", i+1))
	}
	if err := r.checkIdle(); err != nil {
		return err
	}
	actors, hosts := slices.Clone(r.actors), slices.Clone(r.hosts)
	if r.plan.Unrecorded != nil {
		actors = append(actors, r.plan.Unrecorded(r.topics)...)
	}
	actors = append(actors, r.scratchClients()...)
	for i := range len(actors) - len(r.actors) {
		hosts = append(hosts, fmt.Sprintf("u%d", i+1))
	}
	for i, actor := range actors {
		env := r.env(hosts[i], r.stop)
		r.causes.Actor(hosts[i], actor)
		if r.idle(hosts[i]) {
			continue // the host remains, so that faults draw the same peers
		}
		r.wg.Go(func() { actor.Run(env) })
	}
	if r.plan.Prompt > 0 {
		r.recorder.Event(history.Event{Kind: history.EventPrompt, At: r.recorder.Now(), Node: history.Unknown, DeadlineNs: int64(r.plan.Prompt)})
	}
	stop := make(chan struct{})
	alarm := r.o.Timebase.AfterFunc(r.o.Duration, func() { close(stop) })
	defer alarm.Stop()
	r.startSchedule(stop)
	injector := fault.New(fault.Config{
		World: r.world, Swarm: r.plan.Faults, Clients: hosts, Link: r.plan.Net, Resettle: r.plan.Resettle, Stop: stop,
		Renewed: r.electUnclean, Schedule: r.schedule,
	})
	var faults sync.WaitGroup
	r.wg.Go(func() { checkFilesWhile(r.world, r.ledger, r.stop) })
	r.wg.Go(func() { r.checkPointsWhile(r.stop) })
	r.wg.Go(func() { r.recordWatermarks(r.stop) })
	r.wg.Go(func() { r.trials.Run(r.stop) })
	if len(r.world.Nodes()) > 1 {
		r.wg.Go(func() { r.pollMetadata(r.stop) })
		faults.Go(func() { r.scanWhile(stop) })
	}
	faults.Go(injector.Run)
	if r.tiers != nil {
		r.wg.Go(func() { r.tiers.poll(r.stop) })
		faults.Go(r.stage(injector, stop).Spawn("store", func(s *Stage) { s.disruptStore(r.plan.Store) }))
	}
	if r.backups != nil {
		faults.Go(r.stage(injector, stop).Spawn("backups", func(s *Stage) { s.interruptBackups(r.backups) }))
	}
	if r.plan.deadlines {
		r.wg.Go(func() { r.surveyor.watchTimers(r.stop) })
		faults.Go(func() { r.calmWhile(stop) })
	}
	if r.plan.Script != nil {
		r.stage(injector, stop).perform(r.plan.Script)
	}
	<-stop
	faults.Wait()
	return nil
}

// stage returns the Stage for a script.
func (r *run) stage(injector *fault.Injector, stop <-chan struct{}) *Stage {
	s := &Stage{
		World: r.world, Topics: r.topics, Clients: r.hosts, Stop: stop, Injector: injector, CrashesOne: r.plan.CrashesOne,
		FailingDisk: r.plan.FailingDisk, MayKeepCopy: r.mayKeepCopy, PackChecks: r.metadata.Pack,
		DurableEnds: r.recordDurableEnds, Image: r.newestImage, Rotted: r.rotted, schedule: r.schedule,
		Engine: func(seed uint64, episodes int) { r.exerciseEngine(seed, episodes, stop) },
		Leave:  func(l history.Leftover) { r.leftovers = append(r.leftovers, l) },
		Expect: func(what string, holds func(*metaimage.Image) bool) {
			r.expected = append(r.expected, expectation{what, holds})
		},
		Leader: func(t *actor.Topic, partition int32) *world.Node {
			return r.world.Node(r.leads.leader(PartitionKey{t.Spec.Name, partition}))
		},
		Discard: func(n *world.Node, t *actor.Topic, partition int32) error {
			return r.discard(n, PartitionKey{t.Spec.Name, partition})
		},
		Controller:  func() *world.Node { return r.world.Node(r.leads.controller()) },
		InOffice:    r.leads.isActive,
		ForcedAbort: r.ledger.ForcedAbort, NewSite: r.newSite,
		Env: func(name string) *actor.Env { return r.env(name, stop) },
		Kept: func(why string, within time.Duration, topics ...*actor.Topic) {
			r.promise(within)
			mark := history.Event{Kind: history.EventKept, Node: history.Unknown, Name: why, DeadlineNs: int64(within)}
			r.recorder.Event(mark)
			for _, t := range topics {
				for mark.Topic, mark.Partition = t.Text(), 0; mark.Partition < t.Spec.Partitions; mark.Partition++ {
					r.recorder.Event(mark)
				}
			}
		},
		Succeeds: func(kind history.Kind, within time.Duration) {
			r.promise(within)
			r.recorder.Event(history.Event{Kind: history.EventSucceeds, Node: history.Unknown, Name: string(kind), DeadlineNs: int64(within)})
		},
		Available: func(t *actor.Topic, partition int32, why string, within time.Duration) {
			r.promise(within)
			r.recorder.Event(history.Event{
				Kind: history.EventAvailable, Node: history.Unknown, Topic: t.Text(), Partition: partition, Name: why, DeadlineNs: int64(within),
			})
		},
	}
	return s.play(replay.Script, r.streams.Stream)
}

// promise records that a guarantee announced to the checkers is in effect for the given time.
func (r *run) promise(within time.Duration) {
	r.promised = max(r.promised, r.recorder.Now()+int64(within))
}
