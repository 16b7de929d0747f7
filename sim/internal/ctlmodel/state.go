package ctlmodel

import (
	"fmt"
	"maps"
	"math/bits"
	"slices"

	"github.com/moldau/moldau/broker/kafka"
	"github.com/moldau/moldau/broker/metadata/metaimage"
	"github.com/moldau/moldau/broker/metadata/metarecord"
)

const (
	brokersMax    = 8              // broker IDs start at 0
	unknownBroker = brokersMax - 1 // never registers
	none          = -1
)

// set is a set of broker IDs or of directory numbers.
type set uint16

func setOf(members ...int32) (s set) {
	for _, m := range members {
		s |= 1 << m
	}
	return s
}

func (s set) has(m int32) bool { return m >= 0 && s&(1<<m) != 0 }
func (s set) len() int         { return bits.OnesCount16(uint16(s)) }

func (s set) list() (members []int32) {
	for ; s != 0; s &= s - 1 {
		members = append(members, int32(bits.TrailingZeros16(uint16(s))))
	}
	return members
}

// The directories of a broker are numbered from 1 to dirsMax.
const (
	dirLost       = -1
	dirUnassigned = 0
	dirsMax       = 3
)

func dirID(broker, dir int32) kafka.UUID {
	if dir == dirLost {
		return kafka.DirLost
	}
	return kafka.UUID{byte(broker + 1), byte(dir)}
}

func dirIDs(broker int32, dirs set) [][16]byte {
	ids := [][16]byte{}
	for _, dir := range dirs.list() {
		ids = append(ids, dirID(broker, dir))
	}
	return ids
}

func dirNumber(id kafka.UUID) int32 {
	if id == kafka.DirLost {
		return dirLost
	}
	return int32(id[1])
}

func dirSet(ids []kafka.UUID) (dirs set) {
	for _, id := range ids {
		dirs |= setOf(dirNumber(id))
	}
	return dirs
}

// broker is the registration of a broker.
type broker struct {
	registered, fenced, stopping bool
	epoch                        int64
	incarnation                  kafka.UUID
	dirs, cordoned               set
	rack                         string
	listeners                    int
	level                        metaimage.Level
	groupVersionMax              int16
}

func (b *broker) live() bool { return b.registered && !b.fenced && !b.stopping }

// logEnd is the end of a replica's log.
type logEnd struct {
	epoch  int32
	offset int64
}

func (e logEnd) after(o logEnd) bool {
	return e.epoch > o.epoch || e.epoch == o.epoch && e.offset > o.offset
}

// roles is the comparable part of a partition's state. The arrays are indexed by broker.
type roles struct {
	leader, lastLeader                 int32
	recovery                           int8
	isr, elr, adding, removing, marked set
	planned                            set
	marks                              [brokersMax]logEnd
	dirs                               [brokersMax]int32
}

// partition is the state of a partition.
type partition struct {
	roles
	replicas []int32
	root     root
	topic    *topic
	id       int32
	was      *metaimage.Partition // nil if the decision creates the partition
	loaded   roles
	newEpoch bool // the decision must start a leader epoch
	written  bool // the decision must start a partition epoch
}

// root is the part of a tiered partition's root that the controller interprets.
type root struct {
	tiered                      bool
	epoch                       int32
	sequence, generation, start int64
	manifest                    string
}

func rootOf(r *metarecord.Root) root {
	return root{r.Tiered, r.LeaderEpoch, r.Sequence, r.Generation, r.Start, r.Manifest}
}

func (p *partition) key() kafka.TopicPartition {
	return kafka.TopicPartition{Topic: p.topic.id, Partition: p.id}
}

func (p *partition) String() string { return fmt.Sprint(p.topic.name, "-", p.id) }
func (p *partition) moving() bool   { return p.adding|p.removing != 0 }
func (p *partition) factor() int    { return len(p.replicas) - p.adding.len() }

// changed reports whether the model has changed the partition since it was loaded.
func (p *partition) changed() bool {
	return p.written || p.newEpoch || p.roles != p.loaded || !slices.Equal(p.replicas, p.was.Replicas)
}

type topic struct {
	name       string
	id         kafka.UUID
	partitions []*partition
}

func (t *topic) partition(id int32) *partition {
	if t == nil || id < 0 || int(id) >= len(t.partitions) {
		return nil
	}
	return t.partitions[id]
}

// fact identifies an item of the metadata other than a broker, a topic or a config.
type fact struct{ kind, name, detail string }

// state is the metadata in a form that is easy to change and compare.
type state struct {
	level      metaimage.Level
	brokers    [brokersMax]broker
	ends       [brokersMax][]metarecord.PartitionEnd
	topics     []*topic
	partitions []*partition
	configs    map[metaimage.Resource]settings
	facts      map[fact]any
}

func (s *state) topic(name string) *topic {
	if i := slices.IndexFunc(s.topics, func(t *topic) bool { return t.name == name }); i >= 0 {
		return s.topics[i]
	}
	return nil
}

func (s *state) topicByID(id kafka.UUID) *topic {
	if i := slices.IndexFunc(s.topics, func(t *topic) bool { return t.id == id }); i >= 0 {
		return s.topics[i]
	}
	return nil
}

// brokersWith returns the registered brokers that satisfy a condition.
func (s *state) brokersWith(holds func(*broker) bool) (found set) {
	for id := range s.brokers {
		if b := &s.brokers[id]; b.registered && holds(b) {
			found |= setOf(int32(id))
		}
	}
	return found
}

func (s *state) registered() set { return s.brokersWith(func(*broker) bool { return true }) }
func (s *state) unfenced() set   { return s.brokersWith(func(b *broker) bool { return !b.fenced }) }

func load(img *metaimage.Image) *state {
	s := &state{level: img.Level(), configs: map[metaimage.Resource]settings{}, facts: loadFacts(img)}
	for id, b := range img.Brokers() {
		s.brokers[id], s.ends[id] = loadBroker(b), b.ReplicaEnds
	}
	for name, from := range img.Topics() {
		t := &topic{name: name, id: from.ID}
		for _, p := range from.Partitions() {
			t.partitions = append(t.partitions, loadPartition(t, p))
		}
		s.topics, s.partitions = append(s.topics, t), append(s.partitions, t.partitions...)
	}
	for key, value := range img.Configs() {
		if s.configs[key.Resource] == nil {
			s.configs[key.Resource] = settings{}
		}
		s.configs[key.Resource][key.Key] = value
	}
	return s
}

func loadBroker(from *metaimage.Broker) broker {
	b := broker{
		registered: true, fenced: from.Fenced, stopping: from.InControlledShutdown, epoch: from.BrokerEpoch, incarnation: from.IncarnationID,
		dirs: dirSet(from.LogDirs), cordoned: dirSet(from.CordonedLogDirs), rack: text(from.Rack), listeners: len(from.EndPoints),
	}
	for _, f := range from.Features {
		switch f.Name {
		case metaimage.FeatureLevels:
			b.level = metaimage.Level(f.MaxSupportedVersion)
		case metaimage.FeatureGroupVersion:
			b.groupVersionMax = f.MaxSupportedVersion
		}
	}
	return b
}

// loadPartition also checks the rules that hold in every state.
func loadPartition(t *topic, from *metaimage.Partition) *partition {
	p := &partition{topic: t, id: from.ID, was: from, replicas: from.Replicas, roles: roles{
		leader: from.Leader, lastLeader: none, recovery: from.Recovery, planned: setOf(from.PlannedLeader...),
		isr: setOf(from.ISR...), elr: setOf(from.ELR...), adding: setOf(from.Adding...), removing: setOf(from.Removing...),
	}}
	for _, b := range from.LastKnownELR {
		p.lastLeader = b
	}
	for _, d := range from.Doubtful {
		p.marked, p.marks[d.BrokerID] = p.marked|setOf(d.BrokerID), logEnd{d.LastEpoch, d.End}
	}
	all := setOf(from.Replicas...)
	distinct := all.len() + p.isr.len() + p.elr.len() + p.adding.len() + p.removing.len() + p.marked.len()
	switch {
	case distinct != len(from.Replicas)+len(from.ISR)+len(from.ELR)+len(from.Adding)+len(from.Removing)+len(from.Doubtful):
		failf("%s lists a broker twice: %+v", p, *from)
	case (p.isr|p.elr|p.adding|p.removing)&^all != 0 || p.isr&p.elr != 0 || p.marked&^(p.isr|p.elr) != 0 || len(from.Directories) != len(from.Replicas):
		failf("the lists of %s are inconsistent: %+v", p, *from)
	case p.leader != none && !p.isr.has(p.leader):
		failf("the leader of %s is not in the ISR: %+v", p, *from)
	}
	for i, b := range from.Replicas {
		p.dirs[b] = dirNumber(from.Directories[i])
	}
	if from.Root != nil {
		p.root = rootOf(from.Root)
	}
	p.loaded = p.roles
	return p
}

func loadFacts(img *metaimage.Image) map[fact]any {
	facts := map[fact]any{nextProducerID: img.NextProducerID()}
	for name, level := range img.Features() {
		facts[featureFact(name)] = level
	}
	for id, c := range img.Controllers() {
		facts[controllerFact(id)] = controllerOf(c)
	}
	for _, e := range img.AccessControlEntries() {
		key := aclFact(metaimage.RuleOf(e))
		if facts[key] != nil {
			failf("two ACLs are equal: %v", key)
		}
		facts[key] = true
	}
	for c := range img.Scrams() {
		facts[scramFact(c.Name, c.Mechanism)] = credential{c.Iterations, string(c.Salt), string(c.StoredKey), string(c.ServerKey)}
	}
	for q := range img.Quotas() {
		facts[quotaFact(q.Entity, q.Key)] = q.Value
	}
	for id, t := range img.Tokens() {
		facts[tokenFact(id)] = tokenOf(t)
	}
	for e := range img.Entries("") {
		if slices.Contains(entryKeys, e.Key) { // the image adds its own entries for deleted topics
			facts[entryFact(e.Key)] = entry{e.Version, string(e.Value)}
		}
	}
	return facts
}

// compare reports the first difference between the model and the metadata.
func (s *state) compare(got *state) {
	if s.level != got.level {
		failf("the cluster level is %d instead of %d", got.level, s.level)
	}
	for id := range s.brokers {
		if s.brokers[id] != got.brokers[id] {
			failf("broker %d is %+v instead of %+v", id, got.brokers[id], s.brokers[id])
		}
		if !slices.EqualFunc(s.ends[id], got.ends[id], sameEnd) {
			failf("broker %d has the log ends %v instead of %v", id, got.ends[id], s.ends[id])
		}
	}
	if len(s.topics) != len(got.topics) {
		failf("there are %d topics instead of %d", len(got.topics), len(s.topics))
	}
	for _, t := range s.topics {
		found := got.topic(t.name)
		if found == nil || found.id != t.id || len(found.partitions) != len(t.partitions) {
			failf("topic %s is %+v instead of %+v", t.name, found, t)
		}
		for i, p := range t.partitions {
			p.compare(found.partitions[i])
		}
	}
	if !maps.EqualFunc(s.configs, got.configs, maps.Equal) {
		failf("the configs are %v instead of %v", got.configs, s.configs)
	}
	if !maps.Equal(s.facts, got.facts) {
		failf("the metadata has %v instead of %v", difference(got.facts, s.facts), difference(s.facts, got.facts))
	}
}

func sameEnd(a, b metarecord.PartitionEnd) bool {
	return a.TopicID == b.TopicID && a.PartitionID == b.PartitionID && a.LastEpoch == b.LastEpoch && a.End == b.End
}

func difference(facts, others map[fact]any) map[fact]any {
	facts = maps.Clone(facts)
	maps.DeleteFunc(facts, func(key fact, value any) bool { return others[key] == value })
	return facts
}

func (p *partition) compare(got *partition) {
	if p.roles != got.roles || !slices.Equal(p.replicas, got.replicas) || p.root != got.root {
		failf("%s is\n%v %+v %+v instead of\n%v %+v %+v, and was\n%+v", p, got.replicas, got.roles, got.root, p.replicas, p.roles, p.root, p.was)
	}
	if p.was == nil {
		if got.was.LeaderEpoch < 0 || got.was.PartitionEpoch < 0 {
			failf("%s starts with a negative epoch", p)
		}
		return
	}
	if p.newEpoch != (got.was.LeaderEpoch > p.was.LeaderEpoch) || p.changed() != (got.was.PartitionEpoch > p.was.PartitionEpoch) {
		failf("%s has wrong epochs: it is\n%+v, and was\n%+v", p, got.was, p.was)
	}
}
