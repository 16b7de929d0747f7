package broker_test

import (
	"fmt"
	"strings"

	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/moldau/moldau/broker/kafka"
	"github.com/moldau/moldau/internal/testkit/wait"
)

// Acknowledgement types.
const (
	ackAccept  = 1
	ackRelease = 2
	ackReject  = 3
	ackRenew   = 4
)

type shareAck = kmsg.ShareFetchRequestTopicPartitionAcknowledgementBatch

func acks(first, last int64, types ...int8) shareAck {
	return shareAck{FirstOffset: first, LastOffset: last, AcknowledgeTypes: types}
}

// eventually repeats a request until done returns true.
func (c *client) eventually(what string, done func() bool) {
	c.t.Helper()
	wait.True(c.t, testTimeout, what, done)
}

// sharer is a member of a share group that reads partition 0 of one topic.
type sharer struct {
	*client
	group, id string
	topic     kafka.UUID
	epoch     int32 // of the member
	session   int32 // of the next request
}

func shareBeat(group, member string, epoch int32, topics ...string) *kmsg.ShareGroupHeartbeatRequest {
	return &kmsg.ShareGroupHeartbeatRequest{Version: 1, GroupID: group, MemberID: member, MemberEpoch: epoch, SubscribedTopicNames: topics}
}

// joinShare joins a group and waits for an assignment.
func (c *client) joinShare(group, member, topic string) *sharer {
	c.t.Helper()
	c.findCoordinator(group)
	m := &sharer{client: c, group: group, id: member}
	c.eventually("an assignment", func() bool {
		resp := c.roundTrip(shareBeat(group, member, m.epoch, topic)).(*kmsg.ShareGroupHeartbeatResponse)
		if m.epoch = resp.MemberEpoch; resp.Assignment == nil || len(resp.Assignment.TopicPartitions) == 0 {
			return false
		}
		m.topic = resp.Assignment.TopicPartitions[0].TopicID
		return true
	})
	return m
}

func (m *sharer) leave() { m.roundTrip(shareBeat(m.group, m.id, -1)) }

// fetchRequest returns the session's next ShareFetch request.
func (m *sharer) fetchRequest(list ...shareAck) *kmsg.ShareFetchRequest {
	m.session++
	return &kmsg.ShareFetchRequest{
		Version: 2, GroupID: &m.group, MemberID: &m.id, ShareSessionEpoch: m.session - 1, MaxWaitMillis: 10_000, MaxBytes: 1 << 20, MaxRecords: 500, BatchSize: 500,
		Topics: []kmsg.ShareFetchRequestTopic{{TopicID: m.topic, Partitions: []kmsg.ShareFetchRequestTopicPartition{{AcknowledgementBatches: list}}}},
	}
}

// ackRequest returns the session's next ShareAcknowledge request.
func (m *sharer) ackRequest(list ...shareAck) *kmsg.ShareAcknowledgeRequest {
	m.session++
	var p kmsg.ShareAcknowledgeRequestTopicPartition
	for _, a := range list {
		p.AcknowledgementBatches = append(p.AcknowledgementBatches, kmsg.ShareAcknowledgeRequestTopicPartitionAcknowledgementBatch(a))
	}
	return &kmsg.ShareAcknowledgeRequest{
		Version: 2, GroupID: &m.group, MemberID: &m.id, ShareSessionEpoch: m.session - 1,
		Topics: []kmsg.ShareAcknowledgeRequestTopic{{TopicID: m.topic, Partitions: []kmsg.ShareAcknowledgeRequestTopicPartition{p}}},
	}
}

// acquiredIn returns the acquired ranges of a response as text, such as "0-4#1 5-5#2".
func acquiredIn(resp kmsg.Response) string {
	var out []string
	for _, t := range resp.(*kmsg.ShareFetchResponse).Topics {
		for _, p := range t.Partitions {
			for _, a := range p.AcquiredRecords {
				out = append(out, fmt.Sprintf("%d-%d#%d", a.FirstOffset, a.LastOffset, a.DeliveryCount))
			}
		}
	}
	return strings.Join(out, " ")
}

// expect checks the records that are available now.
func (m *sharer) expect(want string) {
	m.t.Helper()
	if got := acquiredIn(m.roundTrip(m.fetchRequest())); got != want {
		m.t.Fatalf("%s acquired %q, want %q", m.id, got, want)
	}
}

// await waits for records and checks them.
func (m *sharer) await(want string) {
	m.t.Helper()
	got := ""
	m.eventually("records", func() bool {
		req := m.fetchRequest()
		req.MinBytes = 1
		got = acquiredIn(m.roundTrip(req))
		return got != ""
	})
	if got != want {
		m.t.Fatalf("%s acquired %q, want %q", m.id, got, want)
	}
}

// ack sends acknowledgements that must succeed.
func (m *sharer) ack(list ...shareAck) {
	m.t.Helper()
	resp := m.roundTrip(m.ackRequest(list...)).(*kmsg.ShareAcknowledgeResponse)
	if resp.ErrorCode != 0 || resp.Topics[0].Partitions[0].ErrorCode != 0 {
		m.t.Fatalf("acknowledgement of %s: %+v", m.id, resp)
	}
}

// closeSession ends the session, which releases the member's records.
func (m *sharer) closeSession() {
	m.session = -1
	m.roundTrip(m.ackRequest())
}

func describeShareOffsets(group string, topics ...kmsg.DescribeShareGroupOffsetsRequestGroupTopic) *kmsg.DescribeShareGroupOffsetsRequest {
	return &kmsg.DescribeShareGroupOffsetsRequest{Version: 1, Groups: []kmsg.DescribeShareGroupOffsetsRequestGroup{{GroupID: group, Topics: topics}}}
}

// progress returns the start offset and the lag of the member's partition.
func (m *sharer) progress() (start, lag int64) {
	p := m.roundTrip(describeShareOffsets(m.group)).(*kmsg.DescribeShareGroupOffsetsResponse).Groups[0].Topics[0].Partitions[0]
	return p.StartOffset, p.Lag
}

func alterShareOffset(group, topic string, partition int32, start int64) *kmsg.AlterShareGroupOffsetsRequest {
	return &kmsg.AlterShareGroupOffsetsRequest{GroupID: group, Topics: []kmsg.AlterShareGroupOffsetsRequestTopic{{
		Topic: topic, Partitions: []kmsg.AlterShareGroupOffsetsRequestTopicPartition{{Partition: partition, StartOffset: start}},
	}}}
}

// configureGroup sets NAME=VALUE properties of a group.
func (c *client) configureGroup(group string, properties ...string) {
	c.t.Helper()
	c.setConfigs(kmsg.ConfigResourceTypeGroupConfig, group, properties...)
}
