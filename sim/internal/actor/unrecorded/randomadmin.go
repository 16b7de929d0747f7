package unrecorded

import (
	"fmt"
	"math"
	"slices"
	"strings"
	"time"

	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/moldau/moldau/sim/internal/actor"
)

// RandomAdmin changes the topics, the configuration and the offsets of the groups of RandomMembers, and describes and
// deletes the groups. The audits of the coordinator check each response.
type RandomAdmin struct {
	SharedGroups
	// Names lists the topics that the client creates and extends. It deletes all but the first of them.
	Names []string
	Every time.Duration // mean time between requests
}

// Run implements Actor.
func (r RandomAdmin) Run(env *actor.Env) {
	c := &randomClient{groupClient: r.attend(env), member: RandomMember{Names: r.Names}}
	defer c.Close()
	for _, name := range r.Names {
		c.createAny(name)
	}
	for ; c.active(); c.Pause(c.upTo(2 * r.Every)) {
		group := actor.Pick(env.Rand, r.Groups...)
		if c.oneIn(12) {
			group = actor.Pick(env.Rand, "", "offsets-only")
		}
		switch draw := env.Rand.IntN(40); {
		case draw < 1:
			c.changeTopic(actor.Pick(env.Rand, r.Names...))
			c.learnTopics()
		case draw < 2:
			c.configureAny(group)
		case draw < 3:
			c.commitAnyInTransaction(c.anyCommit(group, "", nil, -1, r.Names))
		case draw < 5: // the group probably has nothing but the pending offsets
			c.commitAnyInTransaction(c.anyCommit(fmt.Sprint("pending", env.Rand.IntN(6)), "", nil, -1, r.Names))
		case draw < 10:
			c.commitAny(group)
		case draw < 16:
			c.fetchAny(group, nil, -1)
		case draw < 28:
			c.deleteAny(group)
		default:
			c.describeAny(group)
		}
		if c.oneIn(16) {
			clear(c.coordinators) // most responses are not examined for a moved coordinator
		}
	}
}

func (c *randomClient) createAny(name string) {
	c.ask(actor.GroupKind, c.Groups[0], &kmsg.CreateTopicsRequest{TimeoutMillis: 1000, Topics: []kmsg.CreateTopicsRequestTopic{
		{Topic: name, NumPartitions: 1 + c.Env.Rand.Int32N(4), ReplicationFactor: actor.Pick[int16](c.Env.Rand, 1, 1, 2)},
	}}, actor.CreateTopicDefaults, actor.CreateTopicID)
}

// changeTopic creates, extends or deletes a topic. A deleted topic often returns immediately.
func (c *randomClient) changeTopic(name string) {
	switch n := int32(len(c.known[name].Partitions)); {
	case n == 0:
		c.createAny(name)
	case n < 5 && c.oneIn(2):
		c.ask(actor.GroupKind, c.Groups[0], &kmsg.CreatePartitionsRequest{TimeoutMillis: 1000, Topics: []kmsg.CreatePartitionsRequestTopic{{Topic: name, Count: n + 1}}}, 0, 3)
	case name != c.member.Names[0]:
		c.ask(actor.GroupKind, c.Groups[0], &kmsg.DeleteTopicsRequest{TopicNames: []string{name}, TimeoutMillis: 1000}, 1, actor.DeleteTopicByID-1)
		if !c.oneIn(3) {
			c.createAny(name)
		}
	}
}

func (c *randomClient) configureAny(group string) {
	draw := c.Env.Rand
	resource := kmsg.IncrementalAlterConfigsRequestResource{ResourceType: kmsg.ConfigResourceTypeGroupConfig, ResourceName: group}
	for _, choice := range [][]string{
		{"streams.num.standby.replicas", "0", "1", "1", "2"}, {"streams.num.warmup.replicas", "0", "1", "2", "2"}, {"streams.rack.aware.assignment.tags", "", "zone", "zone,cell"},
		{"streams.assignment.interval.ms", "0", "150"}, {"consumer.assignment.interval.ms", "0", "150"}, {"share.assignment.interval.ms", "0", "150"},
	} {
		resource.Configs = append(resource.Configs, kmsg.IncrementalAlterConfigsRequestResourceConfig{Name: choice[0], Value: new(actor.Pick(draw, choice[1:]...))})
	}
	c.ask(actor.GroupKind, group, &kmsg.IncrementalAlterConfigsRequest{Resources: []kmsg.IncrementalAlterConfigsRequestResource{resource}}, 1, 1)
}

// anyPartitions draws one or two partitions of a topic, which rarely do not exist.
func (c *randomClient) anyPartitions(name string) (list []int32) {
	n := int32(len(c.known[name].Partitions))
	for range 1 + c.Env.Rand.IntN(2) {
		if list = append(list, c.Env.Rand.Int32N(max(n, 1))); c.oneIn(12) {
			list[0] = actor.Pick(c.Env.Rand, -1, n)
		}
	}
	return list
}

// MetadataMax is the value of offset.metadata.max.bytes around which RandomMembers and RandomAdmins draw metadata.
const MetadataMax = 8

// MessageMax is the value of message.max.bytes, which a few requests of RandomMembers and RandomAdmins exceed.
const MessageMax = 128 << 10

func (c *randomClient) anyCommit(group, member string, instance *string, epoch int32, names []string) *kmsg.OffsetCommitRequest {
	draw := c.Env.Rand
	req := &kmsg.OffsetCommitRequest{Group: group, MemberID: member, InstanceID: instance, Generation: epoch, RetentionTimeMillis: actor.Pick[int64](draw, -1, -1, 0, 500, 3000, 1<<32, math.MaxInt64)}
	for _, name := range c.someOf(names) {
		t := kmsg.OffsetCommitRequestTopic{Topic: name, TopicID: c.known[name].TopicID}
		for _, p := range c.anyPartitions(name) {
			metadata := actor.Pick(draw, nil, new(""), new("m"), new(strings.Repeat("é", MetadataMax)), new(strings.Repeat("m", MetadataMax-1)+"𝄞"))
			offset := draw.Int64N(1 << 40)
			if c.oneIn(12) {
				offset = actor.Pick[int64](draw, -1, 0)
			}
			t.Partitions = append(t.Partitions, kmsg.OffsetCommitRequestTopicPartition{Partition: p, Offset: offset, LeaderEpoch: draw.Int32N(4) - 1, Metadata: metadata})
		}
		req.Topics = append(req.Topics, t)
	}
	return req
}

// commitAny commits offsets without being a member. A few commits do not fit into a batch.
func (c *randomClient) commitAny(group string) {
	req := c.anyCommit(group, "", nil, actor.Pick[int32](c.Env.Rand, -1, -1, -1, 0), c.member.Names)
	if c.oneIn(12) {
		req.Topics[0].Partitions = slices.Repeat(req.Topics[0].Partitions[:1], MessageMax/40)
	}
	c.ask(actor.GroupKind, group, req, 2, actor.CommitByID)
}

// withOther returns a list with group, and sometimes with another group, which may have another coordinator.
func (c *randomClient) withOther(group string) []string {
	if c.oneIn(4) {
		return slices.Compact([]string{group, actor.Pick(c.Env.Rand, c.Groups...)})
	}
	return []string{group}
}

// commitAnyInTransaction commits the offsets of plain in a transaction. It fetches and deletes offsets while they are pending.
func (c *randomClient) commitAnyInTransaction(plain *kmsg.OffsetCommitRequest) {
	id, group := c.Env.Name, plain.Group
	p, ok := c.ask(actor.TxnKind, id, &kmsg.InitProducerIDRequest{TransactionalID: &id, TransactionTimeoutMillis: 1000, ProducerID: -1, ProducerEpoch: -1}, 0, 4).(*kmsg.InitProducerIDResponse)
	if !ok || c.retriable(p.ErrorCode) || p.ErrorCode != 0 {
		return
	}
	commits, ends := [2]int16{actor.Pick[int16](c.Env.Rand, 0, 3), actor.OffsetsAdd - 1}, [2]int16{0, actor.EndBumps - 1}
	if c.oneIn(3) { // the commit adds its partition to the transaction (KIP-890)
		commits, ends = [2]int16{actor.OffsetsAdd, actor.OffsetsAdd + 1}, [2]int16{actor.EndBumps, actor.EndBumps}
	} else if !c.oneIn(8) {
		c.ask(actor.TxnKind, id, &kmsg.AddOffsetsToTxnRequest{TransactionalID: id, ProducerID: p.ProducerID, ProducerEpoch: p.ProducerEpoch, Group: group}, 0, 3)
	}
	req := &kmsg.TxnOffsetCommitRequest{
		TransactionalID: id, Group: group, ProducerID: p.ProducerID, ProducerEpoch: p.ProducerEpoch, Generation: plain.Generation, MemberID: plain.MemberID, InstanceID: plain.InstanceID,
	}
	for _, t := range plain.Topics {
		one := kmsg.TxnOffsetCommitRequestTopic{Topic: t.Topic, TopicID: t.TopicID}
		for _, o := range t.Partitions {
			one.Partitions = append(one.Partitions, kmsg.TxnOffsetCommitRequestTopicPartition{Partition: o.Partition, Offset: o.Offset, LeaderEpoch: o.LeaderEpoch, Metadata: o.Metadata})
		}
		req.Topics = append(req.Topics, one)
	}
	if c.oneIn(3) {
		c.ask(actor.GroupKind, group, plain, 9, 9)
	}
	c.ask(actor.GroupKind, group, req, commits[0], commits[1])
	for range 2 {
		c.fetchAny(group, nil, -1)
	}
	switch c.Env.Rand.IntN(6) {
	case 0, 1:
		c.deletePending(plain)
	case 2:
		c.Pause(c.upTo(c.Session))
	case 3:
		c.ask(actor.GroupKind, group, plain, 9, 9)
	}
	if !c.oneIn(5) {
		c.ask(actor.TxnKind, id, &kmsg.EndTxnRequest{TransactionalID: id, ProducerID: p.ProducerID, ProducerEpoch: p.ProducerEpoch, Commit: !c.oneIn(4)}, ends[0], ends[1])
	}
}

// deletePending deletes the first offset of a commit, its group or its topic.
func (c *randomClient) deletePending(commit *kmsg.OffsetCommitRequest) {
	switch group, t := commit.Group, commit.Topics[0]; {
	case commit.MemberID == "" && c.oneIn(2):
		c.ask(actor.GroupKind, group, &kmsg.DeleteGroupsRequest{Groups: []string{group}}, 0, 2)
	case c.oneIn(3) && slices.Contains(c.member.Names, t.Topic):
		c.changeTopic(t.Topic)
	default:
		c.ask(actor.GroupKind, group, &kmsg.OffsetDeleteRequest{Group: group, Topics: []kmsg.OffsetDeleteRequestTopic{
			{Topic: t.Topic, Partitions: []kmsg.OffsetDeleteRequestTopicPartition{{Partition: t.Partitions[0].Partition}}},
		}}, 0, 0)
	}
}

func (c *randomClient) fetchAny(group string, member *string, epoch int32) {
	req := &kmsg.OffsetFetchRequest{Group: group, RequireStable: !c.oneIn(3), Groups: []kmsg.OffsetFetchRequestGroup{{Group: group, MemberID: member, MemberEpoch: epoch}}}
	least := int16(2)
	if c.oneIn(2) {
		least = 1
		for _, name := range c.someOf(c.member.Names) {
			partitions := []int32{0, 1, 2, 3}
			req.Topics = append(req.Topics, kmsg.OffsetFetchRequestTopic{Topic: name, Partitions: partitions})
			req.Groups[0].Topics = append(req.Groups[0].Topics, kmsg.OffsetFetchRequestGroupTopic{Topic: name, TopicID: c.known[name].TopicID, Partitions: partitions})
		}
	}
	if c.oneIn(12) { // unlike null, an empty list selects no offsets
		req.Topics, req.Groups[0].Topics = []kmsg.OffsetFetchRequestTopic{}, []kmsg.OffsetFetchRequestGroupTopic{}
	}
	for _, other := range c.withOther(group)[1:] {
		req.Groups = append(req.Groups, kmsg.OffsetFetchRequestGroup{Group: other, MemberEpoch: -1})
	}
	if member != nil || c.oneIn(2) {
		least = 7
	}
	c.ask(actor.GroupKind, group, req, least, actor.OffsetFetchByID)
}

// deleteAny deletes a group or some of its offsets, or sets the offsets of a share group.
func (c *randomClient) deleteAny(group string) {
	draw, name := c.Env.Rand, actor.Pick(c.Env.Rand, c.member.Names...)
	switch share := strings.HasPrefix(group, "share") || c.oneIn(30); {
	case c.oneIn(4):
		c.ask(actor.GroupKind, group, &kmsg.DeleteGroupsRequest{Groups: c.withOther(group)}, 0, 2)
	case share && c.oneIn(2):
		c.ask(actor.GroupKind, group, &kmsg.DeleteShareGroupOffsetsRequest{GroupID: group, Topics: []kmsg.DeleteShareGroupOffsetsRequestTopic{{Topic: name}}}, 0, 0)
	case share && strings.HasPrefix(group, "share"):
		t := kmsg.AlterShareGroupOffsetsRequestTopic{Topic: name}
		for _, p := range c.anyPartitions(name) {
			t.Partitions = append(t.Partitions, kmsg.AlterShareGroupOffsetsRequestTopicPartition{Partition: p, StartOffset: draw.Int64N(6) - 2})
		}
		c.ask(actor.GroupKind, group, &kmsg.AlterShareGroupOffsetsRequest{GroupID: group, Topics: []kmsg.AlterShareGroupOffsetsRequestTopic{t}}, 0, 0)
	default:
		t := kmsg.OffsetDeleteRequestTopic{Topic: name}
		for _, p := range c.anyPartitions(name) {
			t.Partitions = append(t.Partitions, kmsg.OffsetDeleteRequestTopicPartition{Partition: p})
		}
		c.ask(actor.GroupKind, group, &kmsg.OffsetDeleteRequest{Group: group, Topics: []kmsg.OffsetDeleteRequestTopic{t}}, 0, 0)
	}
}

// describeAny describes a group with the requests of all group types, or lists groups.
func (c *randomClient) describeAny(group string) {
	groups := c.withOther(group)
	if c.oneIn(3) {
		states := []string{"stable", "Empty", "NotReady", "not_ready", " Reconciling", "Assigning", "PreparingRebalance"}
		c.ask(actor.GroupKind, group, &kmsg.ListGroupsRequest{
			StatesFilter: actor.Pick(c.Env.Rand, nil, c.someOf(states)), TypesFilter: actor.Pick(c.Env.Rand, nil, c.someOf([]string{"Classic", "consumer", "share", "streams"})),
		}, 4, 5)
		return
	}
	c.ask(actor.GroupKind, group, &kmsg.DescribeGroupsRequest{Groups: groups}, actor.Pick[int16](c.Env.Rand, 0, 5), 6)
	c.ask(actor.GroupKind, group, &kmsg.ConsumerGroupDescribeRequest{Groups: groups}, 0, 1)
	c.ask(actor.GroupKind, group, &kmsg.StreamsGroupDescribeRequest{Groups: groups, IncludeTopologyDescription: c.oneIn(2)}, 0, 1)
	if strings.HasPrefix(group, "share") || c.oneIn(4) {
		c.ask(actor.GroupKind, group, &kmsg.ShareGroupDescribeRequest{GroupIDs: groups}, 1, 1)
		c.ask(actor.GroupKind, group, &kmsg.DescribeShareGroupOffsetsRequest{Groups: []kmsg.DescribeShareGroupOffsetsRequestGroup{{GroupID: group}}}, 0, 1)
	}
}
