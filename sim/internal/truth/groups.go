package truth

import (
	"maps"
	"regexp"
	"slices"
	"strconv"
	"strings"

	"github.com/twmb/franz-go/pkg/kbin"
	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/moldau/moldau/internal/simhook/probe"
)

// The types of groups.
const (
	classicGroup  = "classic"
	consumerGroup = "consumer"
	shareGroup    = "share"
	streamsGroup  = "streams"
)

// The types of the records in the offsets topic that describe groups and members, as in Kafka.
const (
	recordClassicGroup       = 2
	recordConsumerGroup      = 3
	recordConsumerMember     = 5
	recordConsumerAssignment = 8
	recordShareMember        = 10
	recordShareGroup         = 11
	recordShareAssignment    = 14
	recordStreamsGroup       = 17
	recordStreamsMember      = 19
	recordStreamsAssignment  = 22
	recordStreamsTopology    = 23
)

// traits holds the properties of a group that decide when its offsets expire.
type traits struct {
	protocolType string   // of a classic group
	writtenMs    int64    // the time of a classic group's record
	sinceMs      int64    // the time of the group's last change of state, according to that record
	sources      []string // the topics that a streams group reads
}

// details holds the logged properties of a member that a probe.Member omits.
type details struct {
	pattern     string // its regular expression, or ""
	reconciling bool   // it must revoke partitions, or waits for those that others revoke
	rebalanceMs int32
}

// groupKeyOf decodes the record type and the group of a record. key is positioned after them.
func groupKeyOf(r *record) (kind int16, group string, key kbin.Reader) {
	key.Src = []byte(r.key)
	kind, group = key.Int16(), key.String()
	return kind, group, key
}

// groupTypeOf returns the type of the group that a record type describes as a whole, or "".
func groupTypeOf(kind int16) string {
	switch kind {
	case recordClassicGroup:
		return classicGroup
	case recordConsumerGroup:
		return consumerGroup
	case recordShareGroup:
		return shareGroup
	case recordStreamsGroup:
		return streamsGroup
	}
	return ""
}

// applyMembership applies a record of a group or a member. It ignores other records.
func (c *coordination) applyMembership(b *batch, r *record) {
	kind, id, key := groupKeyOf(r)
	value := kbin.Reader{Src: r.value}
	value.Int16() // the version
	switch typ := groupTypeOf(kind); {
	case typ != "" && r.tombstone:
		if c.Groups[id].Type == typ {
			delete(c.Groups, id)
			delete(c.traits, id)
		}
	case typ == classicGroup:
		c.applyClassic(id, b, r)
	case typ != "":
		g := c.group(id, typ)
		g.Epoch = value.Int32()
		c.Groups[id] = g
	case kind == recordStreamsTopology && !r.tombstone:
		c.group(id, streamsGroup)
		value.Int32() // the topology epoch
		c.traits[id] = traits{sources: readSources(&value)}
	case kind == recordConsumerMember, kind == recordShareMember, kind == recordStreamsMember:
		if r.tombstone {
			delete(c.Groups[id].Members, key.String())
			return
		}
		c.applyMember(kind, id, key.String(), &value)
	case !r.tombstone && (kind == recordConsumerAssignment || kind == recordShareAssignment || kind == recordStreamsAssignment):
		c.applyMember(kind, id, key.String(), &value)
	}
}

// group returns the group with an ID and a type, which it creates if necessary.
func (c *coordination) group(id, typ string) probe.Group {
	if c.Groups[id].Type != typ {
		c.Groups[id] = probe.Group{Type: typ, Epoch: 1, Members: map[string]probe.Member{}}
	}
	return c.Groups[id]
}

func (c *coordination) applyClassic(id string, b *batch, r *record) {
	var v kmsg.GroupMetadataValue
	if v.ReadFrom(r.value) != nil {
		return
	}
	g := probe.Group{Type: classicGroup, Epoch: v.Generation, Members: map[string]probe.Member{}}
	for _, m := range v.Members {
		g.Members[m.MemberID] = probe.Member{Instance: text(m.InstanceID), Subscription: string(m.Subscription), Assignment: string(m.Assignment)}
	}
	c.Groups[id], c.traits[id] = g, traits{protocolType: v.ProtocolType, writtenMs: b.timestamp, sinceMs: v.CurrentStateTimestamp}
}

// applyMember applies the metadata or the assignment of a member.
func (c *coordination) applyMember(kind int16, group, id string, value *kbin.Reader) {
	typ, m := consumerGroup, probe.Member{PreviousEpoch: -1}
	switch kind {
	case recordShareMember, recordShareAssignment:
		typ = shareGroup
	case recordStreamsMember, recordStreamsAssignment:
		typ, m.PreviousEpoch = streamsGroup, 0
	}
	members := c.group(group, typ).Members
	if old, known := members[id]; known {
		m = old
	}
	more := c.details[named{group, id}]
	switch kind {
	case recordStreamsMember:
		m.Instance = text(value.CompactNullableString())
		skipClient(value)
		more.rebalanceMs = value.Int32()
	case recordConsumerMember:
		m.Instance = text(value.CompactNullableString())
		skipClient(value)
		m.Subscription = strings.Join(readStrings(value), ",")
		more.pattern, more.rebalanceMs = text(value.CompactNullableString()), value.Int32()
	case recordShareMember:
		skipClient(value)
		m.Subscription = strings.Join(readStrings(value), ",")
	default:
		m.Epoch, m.PreviousEpoch = value.Int32(), value.Int32()
		more.reconciling = value.Int8() != 0
		switch typ {
		case consumerGroup:
			m.Assigned, m.Revoking = readPartitions(value), readPartitions(value)
		case shareGroup:
			m.Assigned = readPartitions(value)
		default:
			m.Assigned, m.Revoking = readTasks(value), readTasks(value)
		}
	}
	members[id], c.details[named{group, id}] = m, more
}

// skipClient skips the rack, the client ID and the host of a member.
func skipClient(value *kbin.Reader) {
	value.CompactNullableString()
	value.CompactString()
	value.CompactString()
}

func text(s *string) string {
	if s == nil {
		return ""
	}
	return *s
}

func readStrings(r *kbin.Reader) (list []string) {
	for range r.CompactArrayLen() {
		list = append(list, r.CompactString())
	}
	return list
}

// readSources decodes an array of subtopologies, and returns the topics that they read.
func readSources(r *kbin.Reader) (topics []string) {
	for range r.CompactArrayLen() {
		r.CompactString() // the ID
		topics = append(topics, readStrings(r)...)
		readStrings(r)        // the patterns
		readInternalTopics(r) // the changelogs
		readStrings(r)        // the sinks
		topics = append(topics, readInternalTopics(r)...)
		for range r.CompactArrayLen() { // each group of copartitioned topics has three arrays of 16-bit indexes
			for range 3 {
				r.Span(2 * int(r.CompactArrayLen()))
			}
			kmsg.SkipTags(r)
		}
		kmsg.SkipTags(r)
	}
	return topics
}

// readInternalTopics decodes an array of topics that a streams group creates, and returns their names.
func readInternalTopics(r *kbin.Reader) (names []string) {
	for range r.CompactArrayLen() {
		names = append(names, r.CompactString())
		r.Int32()                       // the partitions
		r.Int16()                       // the replicas
		for range r.CompactArrayLen() { // the properties
			r.CompactString()
			r.CompactString()
			kmsg.SkipTags(r)
		}
		kmsg.SkipTags(r)
	}
	return names
}

// readPartitions decodes an array of topic IDs with partitions.
func readPartitions(r *kbin.Reader) (list []probe.Partition) {
	for range r.CompactArrayLen() {
		id := r.Uuid()
		for range r.CompactArrayLen() {
			list = append(list, probe.Partition{TopicID: id, Index: r.Int32()})
		}
		kmsg.SkipTags(r)
	}
	return list
}

// readTasks decodes the arrays of active, standby and warm-up tasks.
func readTasks(r *kbin.Reader) (list []probe.Partition) {
	for role := range 3 {
		for range r.CompactArrayLen() {
			name := strconv.Itoa(role) + "/" + r.CompactString()
			for range r.CompactArrayLen() {
				list = append(list, probe.Partition{Topic: name, Index: r.Int32()})
			}
			kmsg.SkipTags(r)
		}
	}
	return list
}

// subscribes reports whether the metadata of a member of a classic or consumer group names a topic.
func subscribes(g probe.Group, topic string) bool {
	for _, m := range g.Members { //det:ok any member decides
		v := kmsg.ConsumerMemberMetadata{Topics: strings.Split(m.Subscription, ",")}
		if g.Type == classicGroup && v.ReadFrom([]byte(m.Subscription)) != nil || slices.Contains(v.Topics, topic) {
			return true
		}
	}
	return false
}

// patterns holds compiled regular expressions.
type patterns map[string]*regexp.Regexp

// match reports whether a member's regular expression matches the whole name of a topic (KIP-848).
func (p patterns) match(pattern, topic string) bool {
	if p[pattern] == nil {
		p[pattern] = regexp.MustCompile(`^(?:` + pattern + `)$`) // the clients send only valid expressions
	}
	return p[pattern].MatchString(topic)
}

// comparableGroups returns the groups in the log that the coordinator's groups must match. A classic
// group leaves its logged generation during a rebalance, but a load must restore all members, unless the
// group is larger than sizeMax.
func (c *coordination) comparableGroups(got map[string]probe.Group, loaded bool, sizeMax int) map[string]probe.Group {
	want := maps.Clone(c.Groups)
	maps.DeleteFunc(want, func(id string, g probe.Group) bool {
		_, described := got[id]
		return !described && g.Type == classicGroup && (!loaded || len(g.Members) == 0 || sizeMax > 0 && len(g.Members) > sizeMax)
	})
	return want
}
