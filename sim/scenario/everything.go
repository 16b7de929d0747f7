package scenario

import (
	"fmt"
	"math/rand/v2"
	"slices"
	"strings"
	"sync"
	"sync/atomic"

	"github.com/moldau/moldau/linearizability/history"
	"github.com/moldau/moldau/sim/workload"
)

// everything lets the seed combine the features of the other scenarios (ADR 0111).
func everything() Scenario {
	return Scenario{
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
	*generator
	chosen []string
	// evidence reports whether a feature took effect, if a run can end before it does.
	evidence map[string]func(*run) bool
	proofs   []*proof
	// throttled holds the clients for which a quota was requested.
	throttled sync.Map
	// switches turn a feature or a setting on or off. invalid draws changes that must be rejected.
	switches []func(*switcher)
	invalid  []func(*Stage) workload.Change
	// settings describes the drawn settings.
	settings []string
	keys     *keyOperator // nil without encryption
}

func combine(d *Draw) Plan {
	c := &combination{chosen: chooseFeatures(d.Rand, d.features), evidence: map[string]func(*run) bool{}}
	layout := three
	if c.has("moves") {
		layout = spare
	}
	c.generator = newGenerator(d, layout)
	c.fewFaults("net-resets", "kill")
	c.addBasics()
	for _, f := range allFeatures() {
		if c.has(f.name) {
			// Each feature has its own stream, so that removing one does not change the others.
			c.Draw = &Draw{Rand: d.Streams.Stream(f.name), Streams: d.Streams, Duration: d.Duration}
			f.add(c)
		}
	}
	c.Draw = d
	if c.Rand.IntN(4) == 0 {
		c.Faults = c.Faults.With(often(diskFaultEvery, "disk-full")...)
	}
	if c.Rand.IntN(4) == 0 && !c.has("repair") { // see addRepair
		c.failDisk()
	}
	for i := range c.Topics {
		c.Topics[i].Limited = hasProperty(c.Nodes[0].Own, "fetch.max.bytes")
	}
	c.addSwitches()
	c.generated = c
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

// checkFeatures validates the option features.
func checkFeatures(option string) error {
	for change := range strings.SplitSeq(option, ",") {
		if change != "all" && change != "none" && !slices.Contains(featureNames(), strings.TrimPrefix(change, "-")) {
			return fmt.Errorf("unknown feature %q; valid features are all, none, %s", change, strings.Join(featureNames(), ", "))
		}
	}
	return nil
}

func (c *combination) has(feature string) bool { return slices.Contains(c.chosen, feature) }

// proof is the start of a trace line that shows the effect of a feature.
type proof struct {
	prefix string
	seen   atomic.Bool
}

// provenBy makes a feature count only if a trace line starts with prefix.
func (c *combination) provenBy(feature, prefix string) {
	p := &proof{prefix: prefix}
	c.proofs = append(c.proofs, p)
	c.evidence[feature] = func(*run) bool { return p.seen.Load() }
}

// observe looks for proofs in a trace line.
func (c *combination) observe(line string) {
	for _, p := range c.proofs {
		if strings.HasPrefix(line, p.prefix) {
			p.seen.Store(true)
		}
	}
}

// effective returns the features that took effect in a run.
func (c *combination) effective(r *run) []string {
	return slices.DeleteFunc(slices.Clone(c.chosen), func(name string) bool { return c.evidence[name] != nil && !c.evidence[name](r) })
}

// addBasics adds the topics that all features share, and their producers and consumers.
func (c *combination) addBasics() {
	c.Topics = replicated(c.Rand, trimmedTopic+1, 3, 2)
	for i := range c.Topics {
		t := &c.Topics[i]
		t.Partitions, t.Configs = OneOf[int32](c.Rand, 1, 1, 2), map[string]string{}
		if c.has("transactions") || c.has("share-groups") || c.has("mirroring") { // their guarantees need it
			t.Durability = history.DurabilitySync
		}
	}
	if !c.has("retention") && !c.has("unclean-elections") {
		c.Topics = c.Topics[:trimmedTopic]
	}
	c.set("leader.imbalance.check.interval.seconds", OneOf(c.Rand, 1, 300))
	c.set("request.timeout.ms", OneOf(c.Rand, 2000, 6000))
	c.set(retentionCheck, OneOf(c.Rand, 300, 2000))
	c.addClients(func(draw *rand.Rand, topics []*workload.Topic) []workload.Actor {
		first, second := idempotent(draw, topics), plain(draw, topics)
		first.ValueBytes, second.ValueBytes = min(first.ValueBytes, 256), min(second.ValueBytes, 256) // segments are small
		return []workload.Actor{first, second, rereader(draw, topics), OneOf(draw, reader, sessions)(draw, topics)}
	})
}
