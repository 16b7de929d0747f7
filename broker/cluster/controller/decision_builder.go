package controller

import (
	"bytes"
	"cmp"
	"slices"

	"github.com/moldau/moldau/broker/kafka"
	"github.com/moldau/moldau/broker/metadata/leaderracks"
	"github.com/moldau/moldau/broker/metadata/metaimage"
	"github.com/moldau/moldau/broker/metadata/metarecord"
)

// The names of the settings that the state machine itself reads and writes.
const (
	configMinInsync = "min.insync.replicas"
	configUnclean   = "unclean.leader.election.enable"
)

// decisionBuilder collects the records of one decision. It holds the image that the decision is
// based on, and tracks which brokers are live after it.
type decisionBuilder struct {
	// tenantPartitions counts the partitions of the tenants that have gained some, including those.
	tenantPartitions map[string]int

	m       *Machine
	img     *metaimage.Image
	records []metarecord.Record

	// These fields override the liveness of brokers in the image.
	changedID   int32
	changedLive bool
	hasChanged  bool
	gone        []int32 // brokers that the decision fences together
	// onlineDirs holds the directories of changedID after the decision, if hasDirs is set.
	onlineDirs []kafka.UUID
	hasDirs    bool
	// factors is shared by the decisions of one batch that complete reassignments. It is nil
	// otherwise.
	factors factors
	// newEnds holds the log ends from the registration being processed.
	newEnds []metarecord.PartitionEnd
}

func (m *Machine) newBuilder() *decisionBuilder { return m.newBuilderOn(m.img) }

// newBuilderOn starts a decision based on img instead of the state machine's image. img is the
// result of a decision in progress.
func (m *Machine) newBuilderOn(img *metaimage.Image) *decisionBuilder {
	if m.policyImage == nil || !img.SameConfigs(m.policyImage) {
		m.policies = make(map[kafka.UUID]policy)
	}
	m.policyImage = img
	return &decisionBuilder{m: m, img: img}
}

// setLive records whether the broker is live after the decision.
func (x *decisionBuilder) setLive(broker int32, live bool) {
	x.changedID, x.changedLive, x.hasChanged = broker, live, true
}

func (x *decisionBuilder) live(broker int32) bool {
	if slices.Contains(x.gone, broker) {
		return false
	}
	if x.hasChanged && broker == x.changedID {
		return x.changedLive
	}
	return x.img.Broker(broker).Available()
}

// setDirs records a broker's online directories after the decision.
func (x *decisionBuilder) setDirs(broker int32, online []kafka.UUID) {
	x.changedID, x.onlineDirs, x.hasDirs = broker, online, true
}

// dirsOf returns a broker's online directories and whether the broker is registered.
func (x *decisionBuilder) dirsOf(broker int32) (online []kafka.UUID, known bool) {
	if x.hasDirs && broker == x.changedID {
		return x.onlineDirs, true
	}
	b := x.img.Broker(broker)
	if b == nil {
		return nil, false
	}
	return b.LogDirs, true
}

func (x *decisionBuilder) endOf(broker int32, topic kafka.UUID, partition int32) (metarecord.PartitionEnd, bool) {
	var ends []metarecord.PartitionEnd
	if b := x.img.Broker(broker); b != nil {
		ends = b.ReplicaEnds
	}
	if x.hasChanged && broker == x.changedID && x.newEnds != nil {
		ends = x.newEnds
	}
	i, ok := slices.BinarySearchFunc(ends, metarecord.PartitionEnd{TopicID: topic, PartitionID: partition}, comparePartitions)
	if !ok {
		return metarecord.PartitionEnd{}, false
	}
	return ends[i], true
}

// comparePartitions orders log ends by topic id and partition.
func comparePartitions(a, b metarecord.PartitionEnd) int {
	return cmp.Or(bytes.Compare(a.TopicID[:], b.TopicID[:]), cmp.Compare(a.PartitionID, b.PartitionID))
}

// policyOf resolves the settings of a partition's topic.
func (x *decisionBuilder) policyOf(t *metaimage.Topic, p *metaimage.Partition) policy {
	pol, ok := x.m.policies[t.ID]
	if !ok {
		r := x.m.cfg.Configs.TopicPolicy(topicSettings(x.img, t.Name))
		pol = policy{minInsync: r.MinInsync, unclean: r.Unclean, durability: r.Durability, leaderRacks: leaderracks.Of(x.img, t.Name)}
		x.m.policies[t.ID] = pol
	}
	pol.minInsync = effectiveMinInsync(pol.minInsync, p)
	return pol
}

// defaultMinInsync returns the default min.insync.replicas for a replication factor. It is a
// majority, except that it is 1 for two replicas, because any restart would otherwise stop all
// writes.
func defaultMinInsync(replicas int) int {
	if replicas == 2 {
		return 1
	}
	return replicas/2 + 1
}

// settle settles a change and adds its record, if any.
func (x *decisionBuilder) settle(c *change) {
	c.settle()
	x.addRecord(c)
}

// addRecord adds the records of a settled change, if any.
func (x *decisionBuilder) addRecord(c *change) { x.records = append(x.records, c.records()...) }

// eachPartition visits all partitions that have a replica on the broker.
func (x *decisionBuilder) eachPartition(broker int32, visit func(*metaimage.Topic, *metaimage.Partition)) {
	for _, t := range x.img.Topics() {
		for _, p := range t.Partitions() {
			if slices.Contains(p.Replicas, broker) {
				visit(t, p)
			}
		}
	}
}

// withdraw removes brokers that are no longer live from all their roles. Brokers that leave an ISR
// together all have the committed records, so they all join the ELR if the ISR falls below
// min.insync.replicas.
func (x *decisionBuilder) withdraw(brokers ...int32) {
	for _, t := range x.img.Topics() {
		for _, p := range t.Partitions() {
			if !slices.ContainsFunc(brokers, func(b int32) bool { return p.Leader == b || p.InISR(b) }) {
				continue
			}
			c := x.newChange(t, p)
			for _, b := range brokers {
				c.leave(b)
			}
			x.settle(c)
		}
	}
}

// electLeaderless runs elections for the leaderless partitions of a broker that has become live.
func (x *decisionBuilder) electLeaderless(broker int32) {
	x.eachPartition(broker, func(t *metaimage.Topic, p *metaimage.Partition) {
		if p.Leader == metaimage.NoLeader {
			x.settle(x.newChange(t, p))
		}
	})
}

func topicSettings(img *metaimage.Image, topic string) TopicSettings {
	r := metaimage.Resource{Type: metaimage.ResourceTopic, Name: topic}
	return TopicSettings{
		Topic:         img.ExplicitConfigs(r),
		Derived:       img.DerivedConfigs(r),
		DefaultBroker: img.ExplicitConfigs(metaimage.Resource{Type: metaimage.ResourceBroker}),
	}
}
