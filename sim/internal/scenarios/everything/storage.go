package everything

import (
	"fmt"
	"math"
	"math/rand/v2"
	"time"

	"github.com/moldau/moldau/broker/config"
	"github.com/moldau/moldau/broker/kafka"
	"github.com/moldau/moldau/internal/protocol/zones"
	"github.com/moldau/moldau/sim/internal/actor"
	"github.com/moldau/moldau/sim/internal/actor/operations"
	"github.com/moldau/moldau/sim/internal/draws"
	"github.com/moldau/moldau/sim/internal/extremes"
	"github.com/moldau/moldau/sim/internal/harness"
	"github.com/moldau/moldau/sim/internal/scenarios/general"
	"github.com/moldau/moldau/sim/internal/scenarios/objectstore"
	"github.com/moldau/moldau/sim/internal/scenarios/storage"
	"github.com/moldau/moldau/sim/internal/workload"
	"github.com/moldau/moldau/sim/internal/world"
)

// This file has the features of the scenario everything that store, copy and delete records.

// edgeOf draws a short value of a numeric topic setting, or an edge of its definition.
func (c *combination) edgeOf(name string, short ...int64) int64 {
	entry := config.Lookup(config.ScopeTopic, name)
	valid, _ := extremes.Values(entry)
	edge, _ := entry.Parse(draws.OneOf(c.Rand, valid...)) // the value is valid
	return draws.OneOf(c.Rand, append(short, edge.Int)...)
}

func (c *combination) addRetention() {
	t := &c.Topics[trimmedTopic]
	c.ProvenBy("retention", "log-start-moved topic="+t.Name+" ")
	t.RetentionMs, t.RetentionBytes = c.edgeOf("retention.ms", 3000, 10_000), c.edgeOf("retention.bytes", -1, 10_000)
	c.Tune(func(s *world.Settings) { s.Tuning.SegmentBytesMax = 4 << 10 })
	c.AddClients(func(draw *rand.Rand, topics []*actor.Topic) []actor.Actor {
		admin := workload.Admin{Topics: topics[trimmedTopic:], Every: draws.OneOf(draw, 400*time.Millisecond, 3*time.Second), Timeout: draws.ClientTimeout, DeleteRecords: true}
		if c.Has("share-groups") || draw.IntN(2) == 0 { // a share group must read all recorded topics
			return []actor.Actor{admin}
		}
		brief := topics[trimmedTopic].Spec
		brief.Name, brief.Partitions, brief.Transactional = "brief", 1, false
		return []actor.Actor{admin, workload.Admin{Every: draws.PaceLeast / 2, Timeout: draws.ClientTimeout, Churn: brief, Steps: 60}}
	})
	lasts := c.Rand.IntN(5) == 0 // the checker accepts the old limits for longer than a brief change lasts
	c.switches = append(c.switches, func(s *switcher) {
		unlimited := s.TopicChange(trimmedTopic, "retention.ms", "-1", "retention.bytes", "-1")
		if lasts {
			_ = s.operator.Apply(unlimited) // the history has the outcome
			return
		}
		s.briefly(unlimited, s.TopicChange(trimmedTopic, "retention.ms", fmt.Sprint(t.RetentionMs), "retention.bytes", fmt.Sprint(t.RetentionBytes)))
	})
}

func (c *combination) addCompaction() {
	c.CleanAll()
	t := &draws.Compacted(c.Rand, c.Topics[outputTopic:trimmedTopic])[0]
	c.ProvenBy("compaction", "log-cleaned topic="+t.Name+" ")
	t.Keys, t.TombstonesMs = draws.OneOf(c.Rand, 0, 0, 200), draws.TombstonesLast
	if !c.Has("mirroring") { // a mirror must not lag by more than delete.retention.ms
		t.TombstonesMs = c.edgeOf("delete.retention.ms", 0, 2000)
	}
	if c.Has("retention") && c.Rand.IntN(3) == 0 {
		both := &c.Topics[trimmedTopic]
		both.Compacted, both.Tombstones, both.TombstonesMs = true, t.Tombstones, t.TombstonesMs
		both.Configs["cleanup.policy"] = "compact,delete"
	}
	c.rejects(outputTopic, "min.compaction.lag.ms", "2", "max.compaction.lag.ms", "1")
	if c.Has("tiering") && c.Rand.IntN(2) == 0 {
		objectstore.TierAfterCompaction(c.Generator, outputTopic)
		return
	}
	c.switches = append(c.switches, func(s *switcher) {
		s.briefly(s.TopicChange(outputTopic, "cleanup.policy", "delete"), s.TopicChange(outputTopic, "cleanup.policy", "compact"))
	})
}

func (c *combination) addTimestamps() {
	const tenYears = 10 * 365 * 24 * time.Hour
	for i := range c.Topics {
		c.Topics[i].TimeSpread = draws.OneOf(c.Rand, 10*time.Second, time.Hour, tenYears)
		c.Topics[i].Configs["message.timestamp.after.max.ms"] = fmt.Sprint(int64(math.MaxInt64))
	}
}

func (c *combination) addTiering() {
	objectstore.AddStore(c.Generator)
	c.CountIf("tiering", func(e harness.Effects) bool { return e.Uploaded })
	for i := range c.Topics {
		c.rejects(i, objectstore.TierSwitch, "true", "cleanup.policy", "compact")
		c.rejects(i, objectstore.TierSwitch, "true", "retention.ms", "1000", "local.retention.ms", "1001")
		if !c.Topics[i].Compacted {
			c.tier(i)
		}
	}
}

// tier makes a topic tiered, from its creation or from a later switch.
func (c *combination) tier(i int) {
	t := &c.Topics[i]
	local := func(name string, total int64, short ...int64) string {
		limit := c.edgeOf(name, short...)
		if total >= 0 && (limit > total || limit == -1) {
			limit = total
		}
		t.Configs[name] = fmt.Sprint(limit)
		return t.Configs[name]
	}
	const localMs, localBytes, readOnly = "local.retention.ms", "local.retention.bytes", "remote.log.copy.disable"
	ms, bytes := local(localMs, t.RetentionMs, 200, 3000, -2), local(localBytes, t.RetentionBytes, 0, 6000, -2)
	t.Configs[objectstore.TierSwitch], t.Configs["file.delete.delay.ms"] = draws.OneOf(c.Rand, "true", "true", "false"), draws.OneOf(c.Rand, "0", "1000")
	alwaysTiered := t.Configs[objectstore.TierSwitch] == "true" && i != trimmedTopic
	if alwaysTiered {
		c.rejects(i, objectstore.TierSwitch, "false")
		c.rejects(i, "cleanup.policy", "compact,delete")
		c.invalid = append(c.invalid, func(*harness.Stage) operations.Change {
			return operations.Change{Values: harness.Values("log.cleanup.policy", "compact")}
		})
	}
	c.switches = append(c.switches, func(s *switcher) {
		off := s.TopicChange(i, readOnly, "true", localMs, "-2", localBytes, "-2")
		if i == trimmedTopic && s.Rand.IntN(2) == 0 {
			off = s.TopicChange(i, objectstore.TierSwitch, "false", "remote.log.delete.on.disable", "true")
		}
		on := s.TopicChange(i, readOnly, "false", localMs, ms, localBytes, bytes)
		if !alwaysTiered {
			on.Values[objectstore.TierSwitch] = "true"
		}
		s.briefly(off, on)
	})
}

// addRepair has the same limits as SelfRepair.
func (c *combination) addRepair() {
	c.Faults = c.Faults.Without(draws.ProcessFaults[:]...)
	storage.Scrub(c.Generator)
	rotted := false
	c.AddScript("rot", func(s *harness.Stage) {
		own := *s
		own.Topics = s.Topics[:trimmedTopic]
		own.Rotted = func(b harness.RottenBatch) {
			rotted = true
			s.Rotted(b)
		}
		storage.RotAndCrash(&own, c.Has("transactions") || c.Has("mirroring")) // their clients accept gaps
	})
	c.CountIf("repair", func(harness.Effects) bool { return rotted })
}

func (c *combination) addMoves() {
	c.Evicts = true
	internal := []string{kafka.OffsetsTopicName}
	if c.Has("transactions") {
		internal = append(internal, kafka.TransactionsTopicName)
	}
	if c.Has("share-groups") {
		internal = append(internal, "__share_group_state")
	}
	accepted := 0
	c.AddScript("move", func(s *harness.Stage) { accepted = general.ReplaceReplicas(s, s.Topics, internal...) })
	c.CountIf("moves", func(harness.Effects) bool { return accepted > 0 })
}

func (c *combination) addDirMoves() {
	m := storage.NewDirMover(c.Draw, c.Nodes)
	m.PauseMax = 2 * time.Second
	c.AddScript("dirs", m.Run)
	c.AddCheck(m.Violations)
	c.CountIf("dir-moves", func(harness.Effects) bool { return m.Started.Load() > 0 })
}

// addZones draws the replication path and the leader racks of the topics, and changes them during the run.
func (c *combination) addZones() {
	if c.Store == nil {
		objectstore.AddStore(c.Generator)
	}
	racks := draws.OneOf(c.Rand, 2, 3, 3)
	objectstore.AddRacks(c.Generator, racks)
	c.ProvenBy("zones", "store-path-used ")
	for i := range c.Topics {
		if !c.Has("cluster-level") && c.Rand.IntN(4) > 0 {
			c.Topics[i].Configs[zones.PathProperty] = zones.PathStore
		}
		c.rejects(i, zones.LeaderRacksProperty, draws.Rack(racks))
		c.switches = append(c.switches, func(s *switcher) { objectstore.ChangeZones(s.Stage, s.operator, i, racks) })
	}
}
