package scenario

import (
	"math/rand/v2"
	"time"

	"github.com/moldau/moldau/broker/kafka"
	"github.com/moldau/moldau/linearizability/history"
	"github.com/moldau/moldau/sim/workload"
)

// shares reads topics as queues while leaders and coordinators fail.
func shares() Scenario {
	return Scenario{
		Name: "shares",
		About: "members of a share group accept, release, reject and forget records, pause and vanish, while leaders and coordinators fail: " +
			"no record is lost, held by two members, or delivered after its acknowledgement",
		Plan: preset(func(g *generator) {
			g.Topics = replicated(g.Rand, 1+g.Rand.IntN(2), 3, 2)
			for i := range g.Topics {
				g.Topics[i].Durability = history.DurabilitySync
			}
			g.set("leader.imbalance.check.interval.seconds", 1)
			g.set("request.timeout.ms", 4000)
			g.fewFaults()
			g.addClients(func(draw *rand.Rand, topics []*workload.Topic) []workload.Actor {
				producer := idempotent(draw, topics)
				producer.Every = time.Duration(OneOf(draw, 100, 200, 400)) * time.Millisecond
				return []workload.Actor{producer}
			})
			g.share(3 + g.Rand.IntN(3))
			g.Script = (*Stage).disruptShares
		}),
	}
}

// share adds a share group that reads all topics.
func (g *generator) share(members int) {
	limit := OneOf[int16](g.Rand, 5, 10)
	g.set("share.coordinator.state.topic.num.partitions", 1+g.Rand.IntN(3))
	g.set("share.coordinator.state.topic.replication.factor", 3)
	g.set("group.share.delivery.count.limit", limit)
	g.set("group.share.partition.max.record.locks", 100)
	g.set("group.share.min.record.lock.duration.ms", 1000)
	g.set("group.share.record.lock.duration.ms", 2000)
	g.timeGroups("share", 5*time.Second, 500*time.Millisecond)
	configs := [][2]string{
		{"share.auto.offset.reset", "earliest"}, {"moldau.share.redelivery.backoff.ms", OneOf(g.Rand, "0", "0", "200")},
		{"moldau.share.redelivery.backoff.max.ms", "1000"},
	}
	g.addClients(func(draw *rand.Rand, topics []*workload.Topic) (actors []workload.Actor) {
		for range members {
			actors = append(actors, workload.Sharer{
				Group: "q", Topics: topics, Configs: configs, Limit: limit, MaxRecords: OneOf[int32](draw, 10, 30, 100), Exact: draw.IntN(2) == 0,
				Naps: OneOf(draw, 0, 10, 30), Deaths: OneOf(draw, 0, 5, 20), Leaves: OneOf(draw, 0, 5, 20), Timeout: clientTimeout,
			})
		}
		return actors
	})
}

// disruptShares repeatedly takes a partition leader, a share coordinator or the group coordinator
// offline. Sometimes only the other nodes cannot reach it, so that it serves clients after it has
// been replaced.
func (s *Stage) disruptShares() {
	named := func(name string) *workload.Topic { return &workload.Topic{Spec: workload.TopicSpec{Name: name}} }
	for s.next(s.between(time.Second, 5*time.Second)) {
		n := s.Leader(OneOf(s.Rand, s.Topics[0], s.Topics[0], named("__share_group_state"), named(kafka.OffsetsTopicName)), 0)
		switch {
		case n == nil:
		case s.Rand.IntN(3) > 0:
			s.disruptSoon(n)
		default:
			s.World.Trace("inject", "shares: only clients reach "+n.Host)
			for _, host := range s.others(n) {
				s.World.Fabric.Partition(n.Host, host)
			}
			s.World.Sleep(s.between(3*time.Second, 12*time.Second), s.Stop)
			for _, host := range s.others(n) {
				s.World.Fabric.Heal(n.Host, host)
			}
		}
	}
}
