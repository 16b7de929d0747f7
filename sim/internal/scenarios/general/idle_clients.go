package general

import (
	"math/rand/v2"
	"time"

	"github.com/moldau/moldau/broker/config"
	"github.com/moldau/moldau/sim/internal/actor"
	"github.com/moldau/moldau/sim/internal/draws"
	"github.com/moldau/moldau/sim/internal/harness"
)

// The range of mean idle times of the clients in seldom. Many idle periods exceed the session
// timeout of a member (6 s) and the idle timeout of connections.
const (
	restLeast = 3 * time.Second
	restMost  = 8 * time.Second
)

// IdleClients is like cluster, but with clients that are often idle. Their state, and the state that
// nodes keep for them, is stale when they return.
func IdleClients() harness.Scenario {
	return harness.Scenario{
		Name:  "idle-clients",
		About: "like cluster, but clients are idle for seconds: idle connections are closed, fetches wait long, members expire, and leaders change between a producer's requests",
		Plan: func(d *harness.Draw) harness.Plan {
			p := Cluster().Plan(d)
			for i := range p.Topics {
				p.Topics[i].Partitions = min(p.Topics[i].Partitions, 2) // so that a few requests reach all partitions
			}
			own := unhurried(d.Rand)
			for i := range p.Nodes {
				p.Nodes[i].Own = append(p.Nodes[i].Own, own...)
			}
			p.Clients = func(topics []*actor.Topic) []actor.Actor { return restingClients(d.Rand, topics) }
			return p
		},
	}
}

// unhurried draws the idle timeout of connections. It usually also makes heartbeats less frequent
// than the default, as an operator would for distant nodes.
func unhurried(draw *rand.Rand) []config.Property {
	set := []config.Property{{Name: "connections.max.idle.ms", Value: draws.OneOf(draw, "5000", "600000")}}
	if draw.IntN(4) == 0 {
		return set
	}
	return append(set,
		config.Property{Name: "broker.heartbeat.interval.ms", Value: "500"}, config.Property{Name: "broker.session.timeout.ms", Value: "3000"},
		config.Property{Name: "moldau.raft.heartbeat.ms", Value: "1000"}, config.Property{Name: "moldau.raft.lease.ms", Value: "1000"},
		config.Property{Name: "controller.quorum.election.timeout.ms", Value: "1000"},
	)
}

// restingClients is like ClusterClients, with idle periods and long fetch waits.
func restingClients(draw *rand.Rand, topics []*actor.Topic) []actor.Actor {
	rests := func() time.Duration { return restLeast + time.Duration(draw.Int64N(int64(restMost-restLeast))) }
	repeats, once, waits, session, grouped := draws.IdempotentProducer(draw, topics), draws.PlainProducer(draw, topics), draws.Consumer(draw, topics), draws.SessionConsumer(draw, topics), draws.Member(draw, "g", topics)
	repeats.Rests, once.Rests, waits.Rests, session.Rests, grouped.Rests = rests(), rests(), rests(), rests(), rests()
	waits.MinBytes, waits.MaxWait = draws.OneOf[int32](draw, 1, 64<<10), draws.OneOf(draw, time.Second, 4*time.Second)
	session.MaxWait = draws.OneOf(draw, 100*time.Millisecond, 2*time.Second)
	return []actor.Actor{repeats, once, waits, session, grouped}
}
