package producers

import (
	"math/rand/v2"
	"time"

	"github.com/moldau/moldau/internal/base/invariant"
	"github.com/moldau/moldau/linearizability/history"
	"github.com/moldau/moldau/sim/internal/actor"
	"github.com/moldau/moldau/sim/internal/actor/unrecorded"
	"github.com/moldau/moldau/sim/internal/draws"
	"github.com/moldau/moldau/sim/internal/harness"
	"github.com/moldau/moldau/sim/internal/workload"
	"github.com/moldau/moldau/sim/internal/world"
)

// Transactions runs group members that consume, transform and produce in transactions. It also runs
// producers that live for only one or two transactions.
func Transactions() harness.Scenario {
	return harness.Scenario{
		Name: "transactions", Weight: 7,
		About: "group members, including zombies, consume, transform and produce in transactions, and other producers vanish, " +
			"while coordinators and leaders fail during commits: each record takes effect exactly once, and no transaction stays open",
		Plan: harness.Preset(func(g *harness.Generator) {
			g.Resettle, g.Topics = Probed(g.Rand, g.Nodes), TransactionTopics(g.Rand, g.Nodes)
			g.Set("leader.imbalance.check.interval.seconds", 1) // leadership can change twice while one marker is in flight
			g.Set("request.timeout.ms", 6000)                   // a marker without a response is retried well within the progress deadline
			g.FewFaults()
			if g.Rand.IntN(2) == 0 { // appends of batches, markers and decisions fail
				g.Faults = g.Faults.With(draws.Faults("disk-full")...)
			}
			if g.Rand.IntN(3) == 0 {
				g.FailDisk()
			}
			Transact(g)
			if last := len(g.Topics) - 1; int(g.Topics[last].Replicas) < len(g.Nodes) {
				g.AddScript("move", func(s *harness.Stage) { moveSlowly(s, s.Topics[last]) })
			}
		}),
	}
}

// Transact adds transactions from the first topic to the others, and faults while they end.
func Transact(g *harness.Generator) {
	endings := make(chan workload.Ending)
	g.AddClients(func(draw *rand.Rand, topics []*actor.Topic) []actor.Actor {
		return TransactionClients(draw, topics, endings)
	})
	g.AddUnrecorded(func(draw *rand.Rand, topics []*actor.Topic) []actor.Actor {
		return probingClients(draw, topics[1:])
	})
	g.AddScript("endings", func(s *harness.Stage) { DisruptEndings(s, endings) })
}

// TransactionTopics draws the input and output topics. In half of the runs, the last output has one
// replica and is leaderless while its node is offline. In half of the runs, the outputs are
// compacted.
func TransactionTopics(draw *rand.Rand, nodes []world.NodeConfig) []actor.TopicSpec {
	topics := draws.ReplicatedTopics(draw, 2+draw.IntN(2), 3, 2)
	for i := range topics {
		topics[i].Transactional, topics[i].Durability, topics[i].AppendTime = i > 0, history.DurabilitySync, false
	}
	if len(topics) > 2 {
		topics[2].Replicas, topics[2].MinInsync, topics[2].Partitions = 1, 1, min(topics[2].Partitions, 2)
	}
	if draw.IntN(2) == 0 {
		draws.Cleaning(draw, nodes)
		outputs := draws.Compacted(draw, topics[1:])
		for i := range outputs {
			// Tombstones and markers expire.
			outputs[i].TombstonesMs, outputs[i].Keys = draws.OneOf[int64](draw, 0, 2000), draws.OneOf(draw, 0, 200)
		}
	}
	return topics
}

// TransactionClients draws an input producer, an output consumer, group members and jobs.
func TransactionClients(draw *rand.Rand, topics []*actor.Topic, endings chan<- workload.Ending) []actor.Actor {
	feed := draws.IdempotentProducer(draw, topics[:1])
	feed.Expires = 0
	verifier := draws.Consumer(draw, topics[1:])
	verifier.Committed = true
	clients := []actor.Actor{feed, verifier}
	// Members that share transactional IDs fence each other constantly. With separate IDs, only the
	// group prevents a zombie from committing.
	ownIDs := draw.IntN(2) == 0
	for range 2 + draw.IntN(2) {
		t := draws.Transformer(draw, topics[:1], topics[1:2])
		t.Endings = endings
		if ownIDs {
			t.IDs, t.Expires, t.Quits = nil, draws.OneOf(draw, 7*time.Second, 12*time.Second), draws.OneOf(draw, 30, 100, 200)
		}
		clients = append(clients, t)
	}
	for range 2 {
		clients = append(clients, workload.Jobs{
			Outputs: topics[1:], Every: draws.Pace(draw), Timeout: draws.ClientTimeout,
			Transactions: workload.Transactions{
				Expires: draws.OneOf(draw, 2*time.Second, 5*time.Second), Codec: draws.AnyCodec(draw), ValueBytes: 1 << (5 + draw.IntN(5)), Endings: endings,
				Aborts: draws.OneOf(draw, 50, 300), Lapses: draws.OneOf(draw, 10, 60), Despairs: draws.OneOf(draw, 200, 800), Shared: draw.IntN(4) == 0,
			},
		})
	}
	return clients
}

// probingClients draws the clients that send requests which a correct producer rarely sends. Like
// an audit, a Prober could fail a run before a checker sees a planted bug, so it runs only with the audits.
func probingClients(draw *rand.Rand, outputs []*actor.Topic) (clients []actor.Actor) {
	if draw.IntN(3) > 0 && invariant.Enabled {
		clients = append(clients, unrecorded.Prober{Every: draws.OneOf(draw, 30*time.Millisecond, 150*time.Millisecond), Timeout: draws.ClientTimeout})
	}
	if draw.IntN(2) == 0 {
		clients = append(clients, unrecorded.RandomTxnClient{ID: "fumbled", Topics: outputs, Timeout: draws.ClientTimeout})
	}
	return clients
}

// Probed is like coordinated, but also permits the transaction timeout of a unrecorded.Prober.
func Probed(draw *rand.Rand, nodes []world.NodeConfig) func(*rand.Rand) world.Settings {
	resettle := draws.Coordinated(draw, nodes)
	draws.Configure(nodes, "transaction.max.timeout.ms", "1800000")
	return resettle
}
