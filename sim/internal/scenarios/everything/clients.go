package everything

import (
	"fmt"
	"math/rand/v2"

	"github.com/moldau/moldau/broker/metadata/metaimage"
	"github.com/moldau/moldau/internal/protocol/clusterlevel"
	"github.com/moldau/moldau/sim/internal/actor"
	"github.com/moldau/moldau/sim/internal/actor/operations"
	"github.com/moldau/moldau/sim/internal/draws"
	"github.com/moldau/moldau/sim/internal/harness"
	"github.com/moldau/moldau/sim/internal/scenarios/groups"
	"github.com/moldau/moldau/sim/internal/scenarios/producers"
	"github.com/moldau/moldau/sim/internal/workload"
	"github.com/moldau/moldau/sim/internal/world"
)

// This file has the features of the scenario everything that coordinate and restrict clients.

func (c *combination) addTransactions() {
	c.Resettle = producers.Probed(c.Rand, c.Nodes)
	used := len(c.Topics)
	if c.Has("unclean-elections") { // a lost marker needs the operator and the clients of unclean-transactions
		used = trimmedTopic
	}
	for i := range used {
		c.Topics[i].Transactional = i != inputTopic
	}
	c.CountIf("transactions", func(e harness.Effects) bool { return e.Completed })
	c.switchVersion(metaimage.FeatureTransactionVersion, 2)
	endings := make(chan workload.Ending)
	c.AddClients(func(draw *rand.Rand, topics []*actor.Topic) []actor.Actor {
		all := producers.TransactionClients(draw, topics[:used], endings)
		return []actor.Actor{all[1], all[2], all[len(all)-1]} // the consumer, a member and a job
	})
	if !c.Has("repair") && c.Rand.IntN(2) == 0 {
		c.AddScript("endings", func(s *harness.Stage) { producers.DisruptEndings(s, endings) })
	}
}

func (c *combination) addClassicGroups() {
	c.ProvenBy("classic-groups", "group-stable group=classic ")
	c.AddClients(func(draw *rand.Rand, topics []*actor.Topic) []actor.Actor {
		return []actor.Actor{draws.Member(draw, "classic", topics), draws.Member(draw, "classic", topics)}
	})
}

func (c *combination) addConsumerGroups() {
	c.ProvenBy("consumer-groups", "group-stable group=rebalancing ")
	groups.Rebalance(c.Generator, draws.OneOf(c.Rand, 0, 0.5), 3)
	c.switchVersion(metaimage.FeatureGroupVersion, 1)
}

func (c *combination) addShareGroups() {
	c.ProvenBy("share-groups", "group-stable group=q ")
	ordered := !c.Has("cluster-level") && c.Rand.IntN(2) == 0 // the order needs the newest level
	groups.Share(c.Generator, 2, ordered)
	if ordered && c.Has("tiering") {
		// An ordered group often reads from the store. A cache of a few blocks, which other consumers hold for
		// seconds, would make it slower than the producers.
		c.Set("moldau.tier.cache.bytes", 1_000_000)
	}
	c.switchVersion(metaimage.FeatureShareVersion, 2)
}

func (c *combination) addStreamsGroups() {
	c.ProvenBy("streams-groups", "group-stable group=app ")
	groups.RunTasks(c.Generator, 2+c.Rand.IntN(2))
	c.switchVersion(metaimage.FeatureStreamsVersion, 1)
}

// switchVersion adds a switch that lowers one of Kafka's features from its newest level for a few seconds.
func (c *combination) switchVersion(name string, newest int) {
	level := func(to int) operations.Change {
		return operations.Change{Features: true, Values: harness.Values(name, fmt.Sprint(to)), Downgrade: to < newest}
	}
	c.switches = append(c.switches, func(s *switcher) { s.briefly(level(s.Rand.IntN(newest)), level(newest)) })
	c.invalid = append(c.invalid, func(*harness.Stage) operations.Change { return level(newest + 1) })
}

func (c *combination) addQuotas() {
	quota := func(s *harness.Stage, limits ...string) operations.Change {
		name := draws.OneOf(s.Rand, "producer_byte_rate", "consumer_byte_rate", "request_percentage")
		return operations.Change{Client: draws.OneOf(s.Rand, s.Clients...), Values: harness.Values(name, draws.OneOf(s.Rand, limits...))}
	}
	applied := false
	throttle := func(s *switcher) {
		limit := draws.OneOf(s.Rand, "1", "500", "5000", "9e18")
		on := operations.Change{Client: draws.OneOf(s.Rand, s.Clients...), Values: harness.Values("producer_byte_rate", limit, "consumer_byte_rate", limit, "request_percentage", limit)}
		c.Throttled.Store(on.Client, true)
		applied = s.briefly(on, removal(on)) || applied
	}
	c.switches = append(c.switches, throttle, throttle)
	c.invalid = append(c.invalid, func(s *harness.Stage) operations.Change { return quota(s, "0", "-1") })
	c.CountIf("quotas", func(harness.Effects) bool { return applied })
}

// addClusterLevel starts the cluster at an old level, which first rises automatically and is then finalized.
func (c *combination) addClusterLevel() {
	c.Tune(func(s *world.Settings) { s.Tuning.FirstLevel = int16(metaimage.LevelEntries) })
	level := func(to metaimage.Level) operations.Change {
		return operations.Change{Features: true, Values: harness.Values(clusterlevel.Feature, fmt.Sprint(to)), Downgrade: to < metaimage.LevelNewest}
	}
	finalized := false
	c.CountIf("cluster-level", func(harness.Effects) bool { return finalized })
	c.switches = append(c.switches, func(s *switcher) {
		if s.operator.Apply(level(metaimage.LevelNewest)) == nil {
			finalized = true
			s.Expect("the upgrade is finalized", func(img *metaimage.Image) bool { return img.Level() == metaimage.LevelNewest })
			s.mustReject(level(clusterlevel.AutomaticMax))
		}
	})
	c.invalid = append(c.invalid, func(s *harness.Stage) operations.Change {
		return level(draws.OneOf(s.Rand, 1, metaimage.LevelNewest+1))
	})
}
