package aim

import (
	"fmt"
	"slices"
	"sync"
	"time"

	"github.com/moldau/moldau/broker/metadata/metaimage"
	"github.com/moldau/moldau/internal/simhook/yield"
	"github.com/moldau/moldau/linearizability/history"
	"github.com/moldau/moldau/sim/internal/fault"
)

// overlap pauses a background job at one of its yield points, until other jobs on the same data have
// ended. The pause lasts for at most stallMax, because the broker may exclude those jobs.
func (a *Aimer) overlap(s *fault.Site) {
	if !jobsReported {
		return
	}
	var elections sync.WaitGroup
	p := a.jobs.enter(s.Rand, a.Now())
	defer elections.Wait()
	defer a.jobs.leave(p)
	rival, moves := s.Rand.Uint32(), s.Rand.IntN(3) == 0 // from here on, only one election at a time draws numbers
	provokes := p.kind == yield.Load && a.movesRoles()
	if provokes { // only a new leader loads its log
		internal := slices.DeleteFunc(a.ledBy(s.Node), func(p partition) bool { return !metaimage.IsInternal(p.topic) })
		elections.Go(func() { a.elect(s, internal, nil) })
	}
	if !a.wait(s, p.caught, 2*windowMax) {
		return
	}
	kinds := append(a.jobs.rivalKinds(p.job), "")
	p.rival = kinds[rival%uint32(len(kinds))]
	data, name := a.describe(p.job)
	a.World.Marks.Counter("aim.overlap").Hit(fmt.Sprintf("%s at %s on %s", name, p.point, p.job.node.Host))
	a.World.Event(history.Event{Kind: history.EventFault, Node: p.job.node.ID, Name: "job-paused: " + name, DeadlineNs: int64(stallMax)})
	if moves && !provokes { // the next leader loads, uploads and deletes, and the former leader truncates
		elections.Go(func() { a.elect(s, []partition{data}, nil) })
	}
	limit := stallMax
	if len(kinds) == 1 && !moves { // no other job is likely
		limit /= 4
	}
	a.wait(s, p.overtaken, limit)
	after := "no other job"
	if n := len(p.rivals); n > 0 {
		after = fmt.Sprintf("the %s on %s", p.rivals[n-1].kind, p.rivals[n-1].node.Host)
	}
	s.Trace("the %s continues after %s", name, after)
	a.World.Event(history.Event{Kind: history.EventFault, Node: p.job.node.ID, Name: "job-resumed: " + name})
}

// wait reports whether done is closed within a limit, and before faults end.
func (a *Aimer) wait(s *fault.Site, done <-chan struct{}, limit time.Duration) bool {
	for ; limit > 0 && !stopped(s); limit -= stopEvery {
		if a.World.Await(done, stopEvery) {
			return true
		}
	}
	return false
}

// describe returns a name for a job, and its partition if it works on one that exists.
func (a *Aimer) describe(j job) (data partition, name string) {
	t := a.Image().Topic(j.topic)
	if t == nil || j.partition == yield.All {
		return data, string(j.kind)
	}
	return partition{t.Name, j.partition}, fmt.Sprintf("%s of %s-%d", j.kind, t.Name, j.partition)
}
