package extremes

import (
	"math"
	"path"
	"slices"
	"strconv"
	"strings"

	"github.com/moldau/moldau/broker/config"
)

// limit narrows the values that settings may have for a whole run.
type limit struct {
	// names holds patterns for path.Match, separated by spaces. The limit of a topic setting also applies to
	// the broker settings that provide its default.
	names string
	// least and most are the range. If both are zero, no value is drawn.
	least, most float64
	// brief allows the whole range for a few seconds.
	brief bool
}

const unlimited = math.MaxFloat64

// limits returns the rules. The first match applies.
func limits() []limit {
	return []limit{
		// The history declares these guarantees of a topic, so only the features of the generator set them.
		{names: "cleanup.policy retention.* delete.retention.ms min.compaction.lag.ms message.timestamp.type min.insync.replicas unclean.* *.durability"},
		// A feature of the generator, or another scenario, switches these together with what they require.
		{names: "remote.storage.enable remote.log.copy.disable remote.log.delete.on.disable remote.log.storage.system.enable local.retention.* moldau.store.*"},
		{names: "moldau.backup.enable moldau.drill moldau.mirror.* confluent.* moldau.schema.* moldau.replication.factor.target moldau.leader.racks moldau.replication.path allow.everyone.*"},
		// Only Connect acts on these, and the controller rejects them until the upgrade is finalized.
		{names: "moldau.table*"},
		// These define the cluster and its listeners.
		{names: "node.id broker.id process.roles *.replication.factor *.min.isr moldau.controller.plaintext security.* ssl.* sasl.* *.reauth.ms *.rebalance.protocols"},
		// The clients need these operations, and the checkers need this work.
		{names: "delete.topic.enable log.cleaner.enable group.consumer.migration.policy"},
		// The deadlines of the checkers assume these timeouts for the detection of failures.
		{names: "broker.*.ms moldau.broker.disconnect.* moldau.raft.* controller.quorum.* initial.broker.* moldau.disk.stall.ms moldau.clock.* replica.socket.timeout.ms request.timeout.ms"},
		// The members of groups are configured with the same values.
		{names: "group.*session.timeout.ms group.*heartbeat.interval.ms"},

		// These can stop clients or background work, which must make progress after the faults.
		{names: "max.message.bytes max.decompressed.message.bytes", least: 1 << 20, most: unlimited, brief: true},
		{names: "*.bytes.per.second *.throttled.rate", least: 1 << 20, most: unlimited, brief: true},
		{names: "message.timestamp.*.max.ms remote.copy.lag.* moldau.retention.paused internal.segment.bytes", brief: true},
		{names: "remote.*.ms", least: 500, most: 30_000, brief: true},
		{names: "socket.request.max.bytes", least: 4 << 20, most: unlimited},
		{names: "max.connection* group.*max.size group.share.max.share.sessions offset.metadata.max.bytes", least: 1000, most: unlimited},
		{names: "max.incremental.fetch.session.cache.slots", least: 100, most: unlimited},
		{names: "group.*.delay.ms group.*assignment.interval.ms replica.fetch.backoff.ms", most: 1000},
		{names: "replica.fetch.wait.max.ms", least: 100, most: 1000},
		{names: "replica.lag.time.max.ms offsets.commit.timeout.ms share.coordinator.write.timeout.ms", least: 1000, most: 5000},
		{names: "connections.max.idle.ms", least: 20_000, most: unlimited},
		// The checker of retention learns a topic's codec only from a recorded change.
		{names: "compression.type", brief: true},
		// The checkers cannot tell these expiries from losses. The scenarios id-expiry and group-lifecycles have them.
		{names: "*.id.expiration.ms offsets.retention.minutes transaction.max.timeout.ms delegation.token.*time.ms", least: 1 << 30, most: unlimited},

		// Beyond these ranges, a run takes too much CPU time or memory.
		{names: "*num.partitions moldau.shards", least: 1, most: 3},
		{names: "log.cleaner.threads", least: 1, most: 2},                        // an update may only double it, also when it undoes a change
		{names: "segment.index.bytes", least: 100, most: unlimited, brief: true}, // else each batch of the internal topics has a segment
		{names: "flush.ms", most: unlimited},
		{names: "*.interval.ms log.cleaner.backoff.ms", least: 400, most: unlimited},
	}
}

// limitOf returns the rule for a setting, or nil.
func limitOf(e *config.Entry) *limit {
	name := e.Name
	for _, topic := range config.Entries(config.ScopeTopic) {
		if slices.ContainsFunc(topic.Synonyms, func(s config.Synonym) bool { return s.Name == e.Name }) {
			name = topic.Name
		}
	}
	for _, l := range limits() {
		if slices.ContainsFunc(strings.Fields(l.names), func(pattern string) bool { return matches(pattern, name) }) {
			// The history does not show a change of the default for topics.
			l.brief = l.brief && (e.Scope == config.ScopeTopic || config.Lookup(config.ScopeTopic, name) == nil)
			return &l
		}
	}
	return nil
}

func matches(pattern, name string) bool {
	ok, _ := path.Match(pattern, name) // a test requires that each pattern matches a setting
	return ok
}

// Setting is a setting that takes effect, with the values to draw from.
type Setting struct {
	*config.Entry
	// Lasting values may stay for a whole run. Brief values must be removed after a few seconds.
	Lasting, Brief, Invalid []string
}

// Settings returns the settings of a scope that take effect, sorted by name.
func Settings(scope config.Scope) (list []Setting) {
	for _, e := range config.Entries(scope) {
		if e.Support != config.Served {
			continue
		}
		s := Setting{Entry: e}
		s.Lasting, s.Invalid = Values(e)
		s.Brief = s.Lasting
		if l := limitOf(e); l != nil {
			s.Lasting = l.narrow(e, s.Lasting)
			if !l.brief {
				s.Brief = s.Lasting
			}
		}
		list = append(list, s)
	}
	return list
}

// narrow moves each value into the limit's range.
func (l *limit) narrow(e *config.Entry, values []string) (within []string) {
	if l.most == 0 {
		return nil
	}
	for _, text := range values {
		if n, err := strconv.ParseFloat(text, 64); err == nil && (n < l.least || n > l.most) {
			text = strconv.FormatFloat(min(max(n, l.least), l.most), 'f', -1, 64)
		}
		if _, err := e.Parse(text); err == nil && !slices.Contains(within, text) {
			within = append(within, text)
		}
	}
	return within
}
