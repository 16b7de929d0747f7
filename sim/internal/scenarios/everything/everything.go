package everything

import (
	"fmt"
	"math/rand/v2"
	"slices"
	"strings"

	"github.com/moldau/moldau/linearizability/history"
	"github.com/moldau/moldau/sim/internal/actor"
	"github.com/moldau/moldau/sim/internal/actor/operations"
	"github.com/moldau/moldau/sim/internal/draws"
	"github.com/moldau/moldau/sim/internal/harness"
	"github.com/moldau/moldau/sim/internal/scenarios/objectstore"
	"github.com/moldau/moldau/sim/internal/scenarios/security"
)

// Everything lets the seed combine the features of the other scenarios (ADR 0111).
func Everything() harness.Scenario {
	return harness.Scenario{
		Name: "everything", Libraries: true, Weight: 10,
		About: "the seed combines features and extreme settings, switches them while nodes fail, and tries changes that must be rejected",
		Plan:  combine,
	}
}

// feature is a part of the product that the seed may add to a run.
type feature struct {
	name    string
	percent int // of the runs; lower for the features that need much CPU time
	add     func(*combination)
}

// allFeatures returns the features in the order in which they are added. Those that define topics come first.
func allFeatures() []feature {
	return []feature{
		{"transactions", 35, (*combination).addTransactions},
		{"retention", 40, (*combination).addRetention},
		{"compaction", 35, (*combination).addCompaction},
		{"timestamps", 40, (*combination).addTimestamps},
		{"tiering", 50, (*combination).addTiering},
		{"encryption", 20, (*combination).addEncryption},
		{"backup", 15, (*combination).addBackup},
		{"classic-groups", 25, (*combination).addClassicGroups},
		{"consumer-groups", 15, (*combination).addConsumerGroups},
		{"share-groups", 20, (*combination).addShareGroups},
		{"streams-groups", 12, (*combination).addStreamsGroups},
		{"mirroring", 12, (*combination).addMirroring},
		{"repair", 15, (*combination).addRepair},
		{"moves", 30, (*combination).addMoves},
		{"dir-moves", 15, (*combination).addDirMoves},
		{"unclean-elections", 20, (*combination).addUncleanElections},
		{"quotas", 25, (*combination).addQuotas},
		{"acls", 15, (*combination).addACLs},
		{"cluster-level", 25, (*combination).addClusterLevel},
		{"zones", 20, (*combination).addZones},
		{"settings", 75, (*combination).addSettings},
	}
}

func featureNames() (names []string) {
	for _, f := range allFeatures() {
		names = append(names, f.name)
	}
	return names
}

// The topics of a combination, by index.
const (
	inputTopic   = iota // keeps all records, and has no transactions
	outputTopic         // may be transactional and compacted
	trimmedTopic        // exists with retention or unclean elections, and may be transactional and compacted too
)

// combination is a plan whose features the seed has chosen.
type combination struct {
	*harness.Generator
	*harness.FeatureSet
	// switches turn a feature or a setting on or off. invalid draws changes that must be rejected.
	switches []func(*switcher)
	invalid  []func(*harness.Stage) operations.Change
	keys     *security.KeyOperator // nil without encryption
}

func combine(d *harness.Draw) harness.Plan {
	c := &combination{FeatureSet: &harness.FeatureSet{Offered: featureNames(), Chosen: chooseFeatures(d.Rand, d.Features)}}
	layout := draws.ThreeNodes
	if c.Has("moves") {
		layout = draws.WithSpareNode
	}
	c.Generator = harness.NewGenerator(d, layout)
	c.FewFaults("net-resets", "kill")
	c.addBasics()
	for _, f := range allFeatures() {
		if c.Has(f.name) {
			// Each feature has its own stream, so that removing one does not change the others.
			c.Draw = &harness.Draw{Rand: d.Streams.Stream(f.name), Streams: d.Streams, Duration: d.Duration}
			f.add(c)
		}
	}
	c.Draw = d
	if c.Rand.IntN(4) == 0 {
		c.Faults = c.Faults.With(draws.FrequentFaults(draws.DiskFaultEvery, "disk-full")...)
	}
	if c.Rand.IntN(4) == 0 {
		c.FailDisk()
	}
	for i := range c.Topics {
		c.Topics[i].Limited = draws.HasProperty(c.Nodes[0].Own, "fetch.max.bytes")
	}
	c.addSwitches()
	c.Generated = c.FeatureSet
	return c.Plan
}

// chooseFeatures draws the features, and applies the option features.
func chooseFeatures(draw *rand.Rand, option string) (chosen []string) {
	for _, f := range allFeatures() {
		on := draw.IntN(100) < f.percent
		for change := range strings.SplitSeq(option, ",") {
			switch change {
			case "all", f.name:
				on = true
			case "none", "-" + f.name:
				on = false
			}
		}
		if on {
			chosen = append(chosen, f.name)
		}
	}
	return chosen
}

// CheckFeatures validates the option features.
func CheckFeatures(option string) error {
	for change := range strings.SplitSeq(option, ",") {
		if change != "all" && change != "none" && !slices.Contains(featureNames(), strings.TrimPrefix(change, "-")) {
			return fmt.Errorf("unknown feature %q; valid features are all, none, %s", change, strings.Join(featureNames(), ", "))
		}
	}
	return nil
}

// addBasics adds the topics that all features share, and their producers and consumers.
func (c *combination) addBasics() {
	c.Topics = draws.ReplicatedTopics(c.Rand, trimmedTopic+1, 3, 2)
	for i := range c.Topics {
		t := &c.Topics[i]
		t.Partitions, t.Configs = draws.OneOf[int32](c.Rand, 1, 1, 2), map[string]string{}
		if c.Has("transactions") || c.Has("share-groups") || c.Has("mirroring") { // their guarantees need it
			t.Durability = history.DurabilitySync
		}
	}
	if !c.Has("retention") && !c.Has("unclean-elections") {
		c.Topics = c.Topics[:trimmedTopic]
	}
	c.Set("leader.imbalance.check.interval.seconds", draws.OneOf(c.Rand, 1, 300))
	c.Set("request.timeout.ms", draws.OneOf(c.Rand, 2000, 6000))
	c.Set(draws.RetentionCheck, draws.OneOf(c.Rand, 300, 2000))
	c.AddClients(func(draw *rand.Rand, topics []*actor.Topic) []actor.Actor {
		first, second := draws.IdempotentProducer(draw, topics), draws.PlainProducer(draw, topics)
		first.ValueBytes, second.ValueBytes = min(first.ValueBytes, 256), min(second.ValueBytes, 256) // segments are small
		return []actor.Actor{first, second, objectstore.Rereader(draw, topics), draws.OneOf(draw, draws.Consumer, draws.SessionConsumer)(draw, topics)}
	})
}
