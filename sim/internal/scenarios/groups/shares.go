package groups

import (
	"math/rand/v2"
	"time"

	"github.com/moldau/moldau/broker/kafka"
	"github.com/moldau/moldau/linearizability/history"
	"github.com/moldau/moldau/sim/internal/actor"
	"github.com/moldau/moldau/sim/internal/draws"
	"github.com/moldau/moldau/sim/internal/harness"
	"github.com/moldau/moldau/sim/internal/workload"
)

// Shares reads topics as queues while leaders and coordinators fail.
func Shares() harness.Scenario {
	return harness.Scenario{
		Name: "shares",
		About: "members of a share group accept, release, reject and forget records, pause and vanish, while leaders and coordinators fail: " +
			"no record is lost, held by two members, or delivered after its acknowledgement",
		Plan: sharesPlan(false),
	}
}

// OrderedShares is like Shares, for a group that is ordered by key.
func OrderedShares() harness.Scenario {
	return harness.Scenario{
		Name: "ordered-shares",
		About: "like shares, with moldau.share.order=key: " +
			"no record is delivered before the earlier records of its key are complete",
		Plan: sharesPlan(true),
	}
}

func sharesPlan(ordered bool) func(*harness.Draw) harness.Plan {
	return harness.Preset(func(g *harness.Generator) {
		g.Topics = draws.ReplicatedTopics(g.Rand, 1+g.Rand.IntN(2), 3, 2)
		for i := range g.Topics {
			g.Topics[i].Durability = history.DurabilitySync
		}
		g.Set("leader.imbalance.check.interval.seconds", 1)
		g.Set("request.timeout.ms", 4000)
		g.FewFaults()
		g.AddClients(func(draw *rand.Rand, topics []*actor.Topic) []actor.Actor {
			producer := draws.IdempotentProducer(draw, topics)
			producer.Every = time.Duration(draws.OneOf(draw, 100, 200, 400)) * time.Millisecond
			return []actor.Actor{producer}
		})
		Share(g, 3+g.Rand.IntN(3), ordered)
		g.Script = disruptShares
	})
}

// Share adds a share group that reads all topics.
func Share(g *harness.Generator, members int, ordered bool) {
	limit := draws.OneOf[int16](g.Rand, 5, 10)
	g.Set("share.coordinator.state.topic.num.partitions", 1+g.Rand.IntN(3))
	g.Set("share.coordinator.state.topic.replication.factor", 3)
	g.Set("group.share.delivery.count.limit", limit)
	g.Set("group.share.partition.max.record.locks", 100)
	g.Set("group.share.min.record.lock.duration.ms", 1000)
	g.Set("group.share.record.lock.duration.ms", 2000)
	g.TimeGroups("share", 5*time.Second, 500*time.Millisecond)
	configs := [][2]string{
		{"share.auto.offset.reset", "earliest"}, {"moldau.share.redelivery.backoff.ms", draws.OneOf(g.Rand, "0", "0", "200")},
		{"moldau.share.redelivery.backoff.max.ms", "1000"},
	}
	if ordered {
		configs = append(configs, [2]string{"moldau.share.order", "key"},
			[2]string{"moldau.share.order.waiting.max", draws.OneOf(g.Rand, "3", "30", "1000")})
	}
	g.AddClients(func(draw *rand.Rand, topics []*actor.Topic) (actors []actor.Actor) {
		for range members {
			actors = append(actors, workload.Sharer{
				Group: "q", Topics: topics, Configs: configs, Limit: limit, MaxRecords: draws.OneOf[int32](draw, 10, 30, 100), Exact: draw.IntN(2) == 0,
				Naps: draws.OneOf(draw, 0, 10, 30), Deaths: draws.OneOf(draw, 0, 5, 20), Leaves: draws.OneOf(draw, 0, 5, 20), Timeout: draws.ClientTimeout,
				Ordered: ordered,
			})
		}
		return actors
	})
}

// disruptShares repeatedly takes a partition leader, a share coordinator or the group coordinator
// offline. Sometimes only the other nodes cannot reach it, so that it serves clients after it has
// been replaced.
func disruptShares(s *harness.Stage) {
	named := func(name string) *actor.Topic { return &actor.Topic{Spec: actor.TopicSpec{Name: name}} }
	for s.Next(s.Between(time.Second, 5*time.Second)) {
		n := s.Leader(draws.OneOf(s.Rand, s.Topics[0], s.Topics[0], named("__share_group_state"), named(kafka.OffsetsTopicName)), 0)
		switch {
		case n == nil:
		case s.Rand.IntN(3) > 0:
			s.DisruptSoon(n)
		default:
			s.World.Trace("inject", "shares: only clients reach "+n.Host)
			for _, host := range s.Others(n) {
				s.World.Fabric.Partition(n.Host, host)
			}
			s.World.Sleep(s.Between(3*time.Second, 12*time.Second), s.Stop)
			for _, host := range s.Others(n) {
				s.World.Fabric.Heal(n.Host, host)
			}
		}
	}
}
