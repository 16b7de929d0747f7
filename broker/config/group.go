package config

import (
	"slices"
	"strings"
	"time"
)

// Group is the effective configuration of one group, for each type that the group can have. It
// includes the broker properties that a group cannot override. Classic groups use the fields of
// Broker instead.
type Group struct {
	Consumer ConsumerGroup
	Share    ShareGroup
	Streams  StreamsGroup
}

// Membership holds the properties that consumer, share and streams groups have in common.
type Membership struct {
	// Enabled is true if group.coordinator.rebalance.protocols lists the group type. It is always
	// true for share groups, which only share.version enables.
	Enabled            bool
	SessionTimeout     time.Duration
	HeartbeatInterval  time.Duration
	AssignmentInterval time.Duration // minimum time between two target assignments
	MaxSize            int
	Assignors          []string // short names of built-in assignors; the first is the default
}

// ConsumerGroup is the configuration of a consumer group (KIP-848).
type ConsumerGroup struct {
	Membership
	// Upgrade and Downgrade allow the online conversion of a group from and to the classic protocol
	// (group.consumer.migration.policy).
	Upgrade, Downgrade   bool
	RegexRefreshInterval time.Duration
}

// ShareGroup is the configuration of a share group (KIP-932).
type ShareGroup struct {
	Membership
	RecordLockDuration      time.Duration
	DeliveryCountLimit      int
	PartitionMaxRecordLocks int
	AutoOffsetReset         OffsetReset
	ReadCommitted           bool // share.isolation.level
	RenewAcknowledge        bool // share.renew.acknowledge.enable
	MaxShareSessions        int  // per broker

	// RedeliveryBackoff is the delay after a record's first failed delivery. It doubles with each
	// further delivery, up to RedeliveryBackoffMax.
	RedeliveryBackoff, RedeliveryBackoffMax time.Duration
	DelayHeader                             string // empty if records cannot be delayed

	Ordered         bool   // moldau.share.order is key
	OrderHeader     string // empty if the record's key defines the order
	OrderWaitingMax int

	// Pacing limits the records of a fetch by the member's rate of acknowledgements.
	Pacing bool
	// LockIsExplicit is true if a setting names the lock duration or its maximum.
	LockIsExplicit bool

	// DeadLetterDefault is true if the dead letters go to the default topic of their source.
	DeadLetterDefault    bool
	DeadLetterTopic      string // empty if the group names no dead-letter topic
	DeadLetterCopyRecord bool
	DeadLetterAutoCreate bool   // errors.deadletterqueue.auto.create.topics.enable
	DeadLetterPrefix     string // errors.deadletterqueue.topic.name.prefix
	// DeadLetterCopyUndecided is true if the default topic applies, and no setting says whether it gets copies.
	DeadLetterCopyUndecided bool
}

// isExplicit reports whether a group property is set, on the group or through its synonym.
func (r groupReader) isExplicit(name string) bool {
	return r.layers.effective(table.byGroup[name]).origin != OriginDefault
}

// StreamsGroup is the configuration of a streams group (KIP-1071).
type StreamsGroup struct {
	Membership
	InitialRebalanceDelay time.Duration
	StandbyReplicas       int
	WarmupReplicas        int
	AcceptableRecoveryLag int64
	TaskOffsetInterval    time.Duration
	RackAwareTags         []string
}

// ResolveGroup computes a group's effective configuration. An override outside the broker's limits
// is replaced by the nearest limit, because the limits can change after the override was accepted.
func ResolveGroup(l Layers) Group {
	r := groupReader{&l}
	policy := strings.ToLower(r.broker("group.consumer.migration.policy").Text)
	reset, _ := parseOffsetReset(r.value("share.auto.offset.reset").Text)
	// An empty topic name and a disabled creation apply to the default topic only if they are set explicitly.
	named := r.isExplicit(deadLetterTopicName)
	defaultLetters := !named && r.broker("moldau.share.dead.letters.enable").Bool
	create := l.effective(table.byBroker["errors.deadletterqueue.auto.create.topics.enable"])
	const copyRecord = "errors.deadletterqueue.copy.record.enable"
	lockMax := l.effective(table.byBroker["group.share.max.record.lock.duration.ms"])
	return Group{
		Consumer: ConsumerGroup{
			Membership:           r.membership("consumer"),
			Upgrade:              policy == "bidirectional" || policy == "upgrade",
			Downgrade:            policy == "bidirectional" || policy == "downgrade",
			RegexRefreshInterval: millis(r.broker("group.consumer.regex.refresh.interval.ms").Int),
		},
		Share: ShareGroup{
			Membership:              r.membership("share"),
			RecordLockDuration:      r.ms("share.record.lock.duration.ms"),
			DeliveryCountLimit:      r.int("share.delivery.count.limit"),
			PartitionMaxRecordLocks: r.int("share.partition.max.record.locks"),
			AutoOffsetReset:         reset,
			ReadCommitted:           r.value("share.isolation.level").Text == "read_committed",
			RenewAcknowledge:        r.value("share.renew.acknowledge.enable").Bool,
			MaxShareSessions:        int(r.broker("group.share.max.share.sessions").Int),
			RedeliveryBackoff:       r.ms("moldau.share.redelivery.backoff.ms"),
			RedeliveryBackoffMax:    r.ms("moldau.share.redelivery.backoff.max.ms"),
			DelayHeader:             r.value("moldau.share.delay.header").Text,
			Ordered:                 r.value("moldau.share.order").Text == "key",
			OrderHeader:             r.value("moldau.share.order.header").Text,
			OrderWaitingMax:         r.int("moldau.share.order.waiting.max"),
			Pacing:                  r.value("moldau.share.pacing.enable").Bool,
			LockIsExplicit:          r.isExplicit("share.record.lock.duration.ms") || lockMax.origin != OriginDefault,
			DeadLetterDefault:       defaultLetters,
			DeadLetterTopic:         r.value(deadLetterTopicName).Text,
			DeadLetterCopyRecord:    r.value(copyRecord).Bool,
			DeadLetterCopyUndecided: defaultLetters && !r.isExplicit(copyRecord),
			DeadLetterAutoCreate:    create.Bool || (defaultLetters && create.origin == OriginDefault),
			DeadLetterPrefix:        r.broker("errors.deadletterqueue.topic.name.prefix").Text,
		},
		Streams: StreamsGroup{
			Membership:            r.membership("streams"),
			InitialRebalanceDelay: r.ms("streams.initial.rebalance.delay.ms"),
			StandbyReplicas:       r.int("streams.num.standby.replicas"),
			WarmupReplicas:        r.int("streams.num.warmup.replicas"),
			AcceptableRecoveryLag: r.value("streams.acceptable.recovery.lag").Int,
			TaskOffsetInterval:    r.ms("streams.task.offset.interval.ms"),
			RackAwareTags:         r.value(rackAwareTagsName).List,
		},
	}
}

// ListsProtocol reports whether group.coordinator.rebalance.protocols includes a group type.
func ListsProtocol(l Layers, groupType string) bool {
	return slices.Contains(groupReader{&l}.broker("group.coordinator.rebalance.protocols").List, groupType)
}

// groupReader reads group properties by name. Each name must be in the table.
type groupReader struct{ layers *Layers }

func (r groupReader) broker(name string) Value { return r.layers.effective(table.byBroker[name]).Value }
func (r groupReader) int(name string) int      { return int(r.value(name).Int) }
func (r groupReader) ms(name string) time.Duration {
	return millis(r.value(name).Int)
}

// value returns the effective value of a group property, within the broker's limits.
func (r groupReader) value(name string) Value {
	e := table.byGroup[name]
	v := r.layers.effective(e).Value
	if e.Min != "" {
		v.Int = max(v.Int, r.broker(e.Min).Int)
	}
	if e.Max != "" {
		v.Int = min(v.Int, r.broker(e.Max).Int)
	}
	return v
}

func (r groupReader) membership(kind string) Membership {
	return Membership{
		Enabled:            kind == "share" || ListsProtocol(*r.layers, kind),
		SessionTimeout:     r.ms(kind + ".session.timeout.ms"),
		HeartbeatInterval:  r.ms(kind + ".heartbeat.interval.ms"),
		AssignmentInterval: r.ms(kind + ".assignment.interval.ms"),
		MaxSize:            int(r.broker("group." + kind + ".max.size").Int),
		Assignors:          r.assignors(kind),
	}
}

// assignors returns the configured built-in assignors of a group type. If the configuration lists
// only Java classes that Moldau does not have, it returns the default list.
func (r groupReader) assignors(kind string) (names []string) {
	e := table.byBroker["group."+kind+".assignors"]
	for _, configured := range r.layers.effective(e).List {
		if name := builtinAssignor(kind, configured); name != "" && !slices.Contains(names, name) {
			names = append(names, name)
		}
	}
	if len(names) == 0 {
		return e.resolvedDefault().List
	}
	return names
}

// builtinAssignor returns the short name of the built-in assignor with the given name or Java class,
// or "".
func builtinAssignor(kind, name string) string {
	switch kind + " " + strings.TrimPrefix(name, "org.apache.kafka.coordinator.group.") {
	case "consumer uniform", "consumer assignor.UniformAssignor":
		return "uniform"
	case "consumer range", "consumer assignor.RangeAssignor":
		return "range"
	case "share simple", "share assignor.SimpleAssignor":
		return "simple"
	case "streams sticky", "streams streams.assignor.StickyTaskAssignor":
		return "sticky"
	}
	return ""
}

// groupTypes returns the group types that have properties of their own.
func groupTypes() []string { return []string{"consumer", "share", "streams"} }

// groupEffective returns the value of a group property before the broker's limits are applied.
func (l *Layers) groupEffective(e *Entry) resolved {
	if f, ok := parsed(e, l.Group, e.Name, OriginGroup); ok {
		return f
	}
	if e.Name == streamsAssignorName {
		return resolved{Value: Value{Text: groupReader{l}.assignors("streams")[0]}, set: true, origin: OriginDefault}
	}
	for _, s := range e.Synonyms {
		if f, ok := l.brokerSet(s); ok {
			return f
		}
	}
	return e.resolvedDefault()
}

// ShareCoordinator holds the share.coordinator.* properties.
type ShareCoordinator struct {
	Partitions        int32
	ReplicationFactor int // 0 means min(3, registered brokers)
	MinISR            int // 0 means a majority of the replicas
	SegmentBytes      int
	Compression       Compression
	LoadBytes         int
	WriteTimeout      time.Duration
}

func resolveShareCoordinator(l *Layers) ShareCoordinator {
	num := func(name string) int64 { return l.effective(table.byBroker["share.coordinator."+name]).Int }
	return ShareCoordinator{
		Partitions:        int32(num("state.topic.num.partitions")),
		ReplicationFactor: int(num("state.topic.replication.factor")),
		MinISR:            int(num("state.topic.min.isr")),
		SegmentBytes:      int(num("state.topic.segment.bytes")),
		Compression:       Compression(num("state.topic.compression.codec")),
		LoadBytes:         int(num("load.buffer.size")),
		WriteTimeout:      millis(num("write.timeout.ms")),
	}
}
