package objectstore

import (
	"math/rand/v2"
	"time"

	"github.com/moldau/moldau/internal/simhook/tune"
	"github.com/moldau/moldau/sim/internal/actor"
	"github.com/moldau/moldau/sim/internal/actor/operations"
	"github.com/moldau/moldau/sim/internal/draws"
	"github.com/moldau/moldau/sim/internal/harness"
	"github.com/moldau/moldau/sim/internal/scenarios/producers"
	"github.com/moldau/moldau/sim/internal/scenarios/replication"
	"github.com/moldau/moldau/sim/internal/workload"
	"github.com/moldau/moldau/sim/internal/world"
)

// AddStore gives the nodes an object store, and makes them write small objects quickly.
func AddStore(g *harness.Generator) {
	draw := g.Rand
	segment, tuning := draws.OneOf[int64](draw, 2<<10, 8<<10), tune.Tier{
		ObjectBytes: draws.OneOf[int64](draw, 3<<10, 64<<10), ChunkBytes: draws.OneOf[int64](draw, 256, 2<<10), PageLen: draws.OneOf(draw, 2, 5, 50),
		Interval: 100 * time.Millisecond, BackoffMax: time.Second, RequestTimeout: time.Second,
		DeleteDelay: draws.OneOf(draw, time.Millisecond, 500*time.Millisecond), SweepInterval: 8 * time.Second, TombstoneTime: 4 * time.Second,
	}
	g.Tune(func(set *world.Settings) { set.Tuning.SegmentBytesMax, set.Tuning.Tier = segment, tuning })
	g.Set(draws.RetentionCheck, draws.OneOf(draw, 300, 2000))
	g.Set("moldau.tier.upload.ms", draws.OneOf(draw, 1500, 3600000))
	g.Set("moldau.tier.cache.bytes", draws.OneOf(draw, 8000, 40000, 1000000))
	g.Set("follower.fetch.last.tiered.offset.enable", draws.OneOf(draw, true, true, false))
	g.Store = &world.Store{}
}

// tiering makes topics tiered. Most keep only a few records on disk.
func tiering(draw *rand.Rand, topics []actor.TopicSpec) []actor.TopicSpec {
	for i := range topics {
		t := &topics[i]
		t.Partitions = min(t.Partitions, 2)
		t.Configs = map[string]string{
			"remote.storage.enable": "true", "file.delete.delay.ms": draws.OneOf(draw, "0", "1000"),
			"local.retention.bytes": draws.OneOf(draw, "0", "0", "6000", "-2"), "local.retention.ms": draws.OneOf(draw, "200", "3000", "-2", "-2"),
		}
	}
	return topics
}

// TierAfterCompaction makes a compacted topic a tiered topic during the run. Its objects then have offsets
// without records, and its replicas have different batches for the same offsets.
func TierAfterCompaction(g *harness.Generator, topic int) {
	g.Topics[topic].Keys = draws.OneOf(g.Rand, 40, 100) // the cleaned log still has several segments
	configs, pause := g.Topics[topic].Configs, g.Duration/2
	configs[TierSwitch], configs["local.retention.bytes"] = "false", "0"
	g.AddScript("tier", func(s *harness.Stage) {
		operator := operations.NewOperator(s.Env("tier"), draws.ClientTimeout)
		defer operator.Close()
		for done := false; s.Next(pause); pause = time.Second {
			done = done || operator.Apply(s.TopicChange(topic, "cleanup.policy", "delete", TierSwitch, "true")) == nil
		}
	})
}

// Rereader draws a consumer that often returns to old records and looks up offsets.
func Rereader(draw *rand.Rand, topics []*actor.Topic) workload.Consumer {
	c := draws.Consumer(draw, topics)
	c.Seeks, c.Lookups = 150, 400
	return c
}

func Tiered() harness.Scenario {
	return harness.Scenario{
		Name: "tiered", Weight: 9,
		About: "tiered topics are written, read from the start, searched, trimmed and deleted while nodes and the object store fail: " +
			"clients cannot tell where a record is stored, and no object is lost or left behind",
		Plan: harness.Preset(func(g *harness.Generator) {
			// The first topic keeps all records, the second has retention limits, and clients delete
			// records of the third. In most runs, a fourth is compacted before it is tiered.
			topics := tiering(g.Rand, draws.ReplicatedTopics(g.Rand, 4, 3, 2))
			topics[1].Partitions, topics[1].RetentionMs, topics[1].RetentionBytes = 1, draws.OneOf[int64](g.Rand, -1, 10_000), draws.OneOf[int64](g.Rand, 20_000, 40_000)
			churn := topics[3]
			churn.Name, churn.Partitions = "brief", 1
			g.Topics = topics[:3]
			if g.Rand.IntN(3) > 0 {
				g.Topics, topics[3].Partitions = topics, 1
				g.CleanAll()
				draws.Compacted(g.Rand, topics[3:])
				TierAfterCompaction(g, 3)
			}
			AddStore(g)
			g.AddClients(func(draw *rand.Rand, topics []*actor.Topic) []actor.Actor {
				return append(draws.WritersAndReader(draw, topics), Rereader(draw, topics),
					workload.Admin{Topics: topics[2:3], Every: 400 * time.Millisecond, Timeout: draws.ClientTimeout, DeleteRecords: true},
					workload.Admin{Every: draws.PaceLeast / 2, Timeout: draws.ClientTimeout, Churn: churn, Steps: 60})
			})
		}),
	}
}

func TieredTransactions() harness.Scenario {
	return harness.Scenario{
		Name: "tiered-transactions", Weight: 7,
		About: "transactions commit and abort across the boundaries of objects and tiers: read_committed consumers that start again see only committed records",
		Plan: harness.Preset(func(g *harness.Generator) {
			g.Resettle = draws.Coordinated(g.Rand, g.Nodes)
			g.Set("request.timeout.ms", 6000) // a marker without a response is retried well within the progress deadline
			topics := tiering(g.Rand, draws.SyncedTopics(g.Rand, 3))
			for i := range topics {
				topics[i].Replicas, topics[i].MinInsync, topics[i].Transactional, topics[i].AppendTime = 3, 2, i > 0, false
			}
			g.Topics, g.Faults = topics, g.Swarm("kill", "power", "pause", "net-delay", "net-lost-replies", "disk-slow", "clock-jump", "clock-drift")
			g.CleanAll()
			draws.Compacted(g.Rand, topics[2:])
			TierAfterCompaction(g, 2)
			AddStore(g)
			g.AddClients(func(draw *rand.Rand, topics []*actor.Topic) []actor.Actor {
				again := Rereader(draw, topics[1:])
				again.Committed = true
				return append(producers.TransactionClients(draw, topics, nil), again)
			})
		}),
	}
}

func TieredUnclean() harness.Scenario {
	return harness.Scenario{
		Name:  "tiered-unclean",
		About: "a replica that is behind the object store is elected uncleanly: it continues at the end of the store, and no uploaded record is lost",
		Plan: func(d *harness.Draw) harness.Plan {
			g := harness.Generator{Draw: d, Plan: replication.UncleanAllowed().Plan(d)}
			g.Topics = tiering(d.Rand, g.Topics)
			g.Clients = func(topics []*actor.Topic) []actor.Actor {
				return []actor.Actor{draws.IdempotentProducer(d.Rand, topics), draws.PlainProducer(d.Rand, topics), Rereader(d.Rand, topics)}
			}
			AddStore(&g)
			return g.Plan
		},
	}
}

const TierSwitch = "remote.storage.enable"
