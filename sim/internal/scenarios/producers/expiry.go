package producers

import (
	"fmt"
	"math/rand/v2"
	"slices"
	"time"

	"github.com/moldau/moldau/broker/config"
	"github.com/moldau/moldau/linearizability/history"
	"github.com/moldau/moldau/sim/internal/actor"
	"github.com/moldau/moldau/sim/internal/actor/unrecorded"
	"github.com/moldau/moldau/sim/internal/draws"
	"github.com/moldau/moldau/sim/internal/harness"
	"github.com/moldau/moldau/sim/internal/workload"
	"github.com/moldau/moldau/sim/internal/world"
)

// producerCheck is the interval at which the replicas of IDExpiry look for idle producers.
const producerCheck = 500 * time.Millisecond

// IDExpiry lets transactional IDs and producer state expire within seconds. All its producers are
// transactional, because a broker may append the retry of an idempotent producer that has expired.
func IDExpiry() harness.Scenario {
	return harness.Scenario{
		Name: "id-expiry", Weight: 4,
		About: "transactional IDs and producer state expire within seconds, while producers sleep or stall in transactions and coordinators fail: " +
			"only idle IDs expire, each transaction is atomic, and none stays open",
		Plan: func(d *harness.Draw) harness.Plan {
			expiration := draws.OneOf(d.Rand, 2*time.Second, 4*time.Second)
			nodes := draws.ThreeNodes.NodeConfigs(d.Rand)
			resettle := draws.Coordinated(d.Rand, nodes)
			topics := draws.ReplicatedTopics(d.Rand, 2, 3, 2)
			for i := range topics {
				t := &topics[i]
				t.Transactional, t.Durability, t.AppendTime, t.Partitions = true, history.DurabilitySync, false, min(t.Partitions, 2)
			}
			if d.Rand.IntN(2) == 0 {
				draws.Cleaning(d.Rand, nodes)
				output := &draws.Compacted(d.Rand, topics[1:])[0]
				output.Tombstones, output.TombstonesMs = 0, draws.OneOf[int64](d.Rand, 0, 2000)
			}
			g := harness.Generator{Draw: d, Plan: harness.Plan{Nodes: nodes, Topics: topics, Resettle: resettle, IDExpiration: expiration}}
			properties := expiryProperties(d.Rand, expiration)
			for i := range nodes {
				nodes[i].Own = append(nodes[i].Own, properties...)
			}
			g.Tune(func(set *world.Settings) { set.Tuning.ProducerCheck = producerCheck })
			g.Faults = d.Swarm(slices.Concat(draws.ProcessFaults[:], draws.NetworkFaults[:], draws.ClockFaults[:], []string{"disk-slow"})...)
			g.FewFaults("net-resets")
			g.Net = draws.LAN(d.Rand)
			endings := make(chan workload.Ending)
			g.Clients = func(topics []*actor.Topic) []actor.Actor { return expiryClients(d.Rand, topics, endings) }
			g.Unrecorded = func([]*actor.Topic) []actor.Actor {
				if d.Rand.IntN(3) == 0 {
					return nil
				}
				return []actor.Actor{unrecorded.LongIDs{Timeout: draws.ClientTimeout}}
			}
			g.Script = func(s *harness.Stage) { DisruptEndings(s, endings) }
			return WithIdleLoads(d, g.Plan)
		},
	}
}

// WithIdleLoads makes half of the runs restart their nodes at the end. By then, the cleaner has removed the
// expired state from the coordinators' logs, including the active segments and the tombstones.
func WithIdleLoads(d *harness.Draw, p harness.Plan) harness.Plan {
	g := harness.Generator{Draw: d, Plan: p}
	if g.Rand.IntN(2) == 0 {
		g.RestartsIdle = true
		g.Tune(func(set *world.Settings) { set.Tuning.DeadBytesMin = 50 }) // a few tombstones justify another cleaning
		g.Set("log.cleaner.backoff.ms", 400)
		g.Set("log.cleaner.max.compaction.lag.ms", 2000)
		g.Set("log.cleaner.delete.retention.ms", draws.OneOf(g.Rand, 0, 500))
	}
	return g.Plan
}

func expiryProperties(draw *rand.Rand, expiration time.Duration) []config.Property {
	return []config.Property{
		{Name: "transactional.id.expiration.ms", Value: fmt.Sprint(expiration.Milliseconds())},
		{Name: "transaction.remove.expired.transaction.cleanup.interval.ms", Value: draws.OneOf(draw, "100", "1000")},
		{Name: "producer.id.expiration.ms", Value: draws.OneOf(draw, "500", "3000")},
		{Name: "log.cleaner.delete.retention.ms", Value: draws.OneOf(draw, "1500", "86400000")}, // for the coordinators' logs
		{Name: "leader.imbalance.check.interval.seconds", Value: "1"},
		{Name: "request.timeout.ms", Value: "6000"},
		{Name: "message.max.bytes", Value: fmt.Sprint(unrecorded.MessageMax)},
	}
}

// expiryClients draws a consumer, short-lived producers, and producers that sleep for about as long as
// their IDs last. A transaction may stay open for longer than an ID lasts.
func expiryClients(draw *rand.Rand, topics []*actor.Topic, endings chan<- workload.Ending) []actor.Actor {
	verifier := draws.Consumer(draw, topics)
	verifier.Committed = true
	clients := []actor.Actor{verifier}
	for i := range 6 {
		job := workload.Jobs{
			Outputs: topics, Every: draws.Pace(draw), Timeout: draws.ClientTimeout,
			Transactions: workload.Transactions{
				Expires: draws.OneOf(draw, 3*time.Second, 7*time.Second), Codec: draws.AnyCodec(draw), ValueBytes: 1 << (5 + draw.IntN(5)), Endings: endings,
				Aborts: draws.OneOf(draw, 50, 300), Naps: draws.OneOf(draw, 0, 30), Lapses: draws.OneOf(draw, 10, 60), Despairs: draws.OneOf(draw, 0, 200), Shared: draw.IntN(3) == 0,
			},
		}
		if i >= 2 {
			job.IDs, job.Sleep, job.Renews = []string{fmt.Sprint("s", i)}, draws.OneOf(draw, 2*time.Second, 4*time.Second), draws.OneOf(draw, 0, 300)
		}
		clients = append(clients, job)
	}
	return clients
}
