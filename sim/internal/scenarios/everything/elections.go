package everything

import (
	"slices"
	"time"

	"github.com/moldau/moldau/sim/internal/draws"
	"github.com/moldau/moldau/sim/internal/harness"
	"github.com/moldau/moldau/sim/internal/world"
)

// addUncleanElections lets an outdated replica lead the topic that need not keep its records. That topic has
// two replicas, so that the quorum survives while each of them is isolated in turn.
func (c *combination) addUncleanElections() {
	t := &c.Topics[trimmedTopic]
	t.Unclean, t.Replicas, t.MinInsync = true, 2, draws.OneOf(c.Rand, 1, 1, 2)
	c.ProvenBy("unclean-elections", "unclean-leader topic="+t.Name+" ")
	c.AddScript("unclean", func(s *harness.Stage) {
		for s.Next(s.Between(time.Second, 8*time.Second)) {
			electOutdated(s, t.Name)
		}
	})
}

// electOutdated isolates a follower of a topic's first partition until it has left the ISR, and then the leader instead.
func electOutdated(s *harness.Stage, name string) {
	topic := s.Image().TopicByName(name)
	if topic == nil {
		return // no node runs
	}
	p := topic.Partition(0)
	followers := slices.DeleteFunc(slices.Clone(p.Replicas), func(id int32) bool { return id == p.Leader })
	if p.Leader < 0 || len(followers) == 0 {
		return
	}
	for _, n := range []*world.Node{s.World.Node(draws.OneOf(s.Rand, followers...)), s.World.Node(p.Leader)} {
		s.World.Trace("inject", "unclean-elections: isolates "+n.Host)
		s.World.Fabric.Isolate(n.Host)
		s.World.Sleep(s.Between(time.Second, 3*time.Second), s.Stop)
		s.World.Fabric.Rejoin(n.Host)
	}
}
