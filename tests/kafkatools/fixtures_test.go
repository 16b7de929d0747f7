package kafkatools

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"strings"
	"time"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/moldau/moldau/internal/client/admin/adminclient"
	"github.com/moldau/moldau/internal/testkit/wait"
)

// member is a member of a group, or a producer with an open transaction. Members send their own
// requests instead of using a consumer, so that their IDs and epochs are the same in every pass.
type member struct{ keepAlive, leave func() }

func (p *pass) leave() {
	for _, m := range p.members {
		m.leave()
	}
	p.members = nil
}

func (p *pass) producer(opts ...kgo.Opt) *kgo.Client {
	opts = append(opts, kgo.RecordPartitioner(kgo.ManualPartitioner()), kgo.ProducerBatchCompression(kgo.NoCompression()))
	return must(p.cluster.connector.Open([]string{p.variables["BROKER"]}, opts...))
}

// produce appends records with the keys key-0, key-1 and so on. Their values are value-0, value-1
// and so on, padded to size.
func (p *pass) produce(topic string, partition int32, count, size int) error {
	client := p.producer(kgo.DisableIdempotentWrite())
	defer client.Close()
	ctx, cancel := context.WithTimeout(context.Background(), timeout)
	defer cancel()
	for i := range count { // one batch for each record, so that the size of the log is predictable
		record := &kgo.Record{
			Topic: topic, Partition: partition, Key: fmt.Append(nil, "key-", i), Value: fmt.Appendf(nil, "%-*s", size, fmt.Sprint("value-", i)),
			Timestamp: time.Date(2024, 1, 1, 0, i, 0, 0, time.UTC),
		}
		if err := client.ProduceSync(ctx, record).FirstErr(); err != nil {
			return err
		}
	}
	return nil
}

func (p *pass) beginTransaction(id, topic string) error {
	client := p.producer(kgo.TransactionalID(id), kgo.TransactionTimeout(10*time.Minute))
	ctx, cancel := context.WithTimeout(context.Background(), timeout)
	defer cancel()
	p.members = append(p.members, member{func() {}, func() {
		ctx, cancel := context.WithTimeout(context.Background(), timeout)
		defer cancel()
		_ = client.EndTransaction(ctx, kgo.TryAbort) // a tool may have fenced the producer
		client.Close()
	}})
	if err := client.BeginTransaction(); err != nil {
		return err
	}
	return client.ProduceSync(ctx, &kgo.Record{Topic: topic, Value: []byte("open")}).FirstErr()
}

// join adds a member to a group, and waits until the member has all partitions of the topic.
func (p *pass) join(kind, group, topic string) error {
	var heartbeat func(leave bool) (assigned bool, err error)
	switch kind {
	case "classic", "static", "connect":
		return p.joinClassic(kind, group, topic)
	case "consumer":
		heartbeat = p.consumerHeartbeat(group, topic)
	case "share":
		heartbeat = p.shareHeartbeat(group, topic)
	case "streams":
		heartbeat = p.streamsHeartbeat(group, topic)
	default:
		return fmt.Errorf("unknown type of member %q", kind)
	}
	wait.For(p.t, timeout, func() error {
		assigned, err := heartbeat(false)
		if !assigned {
			return cmp.Or(err, errors.New("no assignment"))
		}
		return nil
	})
	send := func(leave bool) {
		if _, err := heartbeat(leave); err != nil {
			p.t.Errorf("heartbeat in %s: %v", group, err)
		}
	}
	p.members = append(p.members, member{func() { send(false) }, func() { send(true) }})
	return nil
}

func (p *pass) joinClassic(kind, group, topic string) error {
	client, to := p.cluster.client, adminclient.GroupCoordinator(group)
	subscription := kmsg.ConsumerMemberMetadata{Topics: []string{topic}}
	join := &kmsg.JoinGroupRequest{
		Group: group, SessionTimeoutMillis: 600_000, RebalanceTimeoutMillis: 60_000, ProtocolType: "consumer",
		Protocols: []kmsg.JoinGroupRequestProtocol{{Name: "range", Metadata: subscription.AppendTo(nil)}},
	}
	if kind == "static" {
		join.InstanceID = kmsg.StringPtr("instance-1")
	} else if kind == "connect" {
		join.ProtocolType = kind
	}
	joined, err := adminclient.Do[*kmsg.JoinGroupResponse](client, to, join)
	if errors.Is(err, kerr.MemberIDRequired) {
		join.MemberID = joined.MemberID
		joined, err = adminclient.Do[*kmsg.JoinGroupResponse](client, to, join)
	}
	if err != nil {
		return err
	}
	p.members = append(p.members, member{func() {}, func() {
		if err := client.RemoveMembers(group, []adminclient.Member{{ID: joined.MemberID}}); err != nil {
			p.t.Errorf("leave %s: %v", group, err)
		}
	}})
	assignment := kmsg.ConsumerMemberAssignment{Topics: []kmsg.ConsumerMemberAssignmentTopic{{Topic: topic}}}
	for i := range must(client.Topics([]string{topic}))[0].Partitions {
		assignment.Topics[0].Partitions = append(assignment.Topics[0].Partitions, int32(i))
	}
	return client.Change(to, &kmsg.SyncGroupRequest{
		Group: group, Generation: joined.Generation, MemberID: joined.MemberID, InstanceID: join.InstanceID, ProtocolType: &join.ProtocolType, Protocol: joined.Protocol,
		GroupAssignment: []kmsg.SyncGroupRequestGroupAssignment{{MemberID: joined.MemberID, MemberAssignment: assignment.AppendTo(nil)}},
	})
}

// leaveEpoch is the member epoch with which a member leaves its group.
const leaveEpoch = -1

func (p *pass) consumerHeartbeat(group, topic string) func(bool) (bool, error) {
	req := kmsg.NewPtrConsumerGroupHeartbeatRequest()
	req.Group, req.MemberID, req.RebalanceTimeoutMillis = group, "member-of-"+group, 60_000
	req.SubscribedTopicNames, req.Topics = []string{topic}, []kmsg.ConsumerGroupHeartbeatRequestTopic{}
	return func(leave bool) (bool, error) {
		if leave {
			req.MemberEpoch = leaveEpoch
		}
		resp, err := adminclient.Do[*kmsg.ConsumerGroupHeartbeatResponse](p.cluster.client, adminclient.GroupCoordinator(group), req)
		if err != nil {
			return false, err
		}
		req.MemberEpoch, req.Topics = resp.MemberEpoch, nil
		return resp.Assignment != nil && len(resp.Assignment.Topics) > 0, nil
	}
}

func (p *pass) shareHeartbeat(group, topic string) func(bool) (bool, error) {
	req := &kmsg.ShareGroupHeartbeatRequest{GroupID: group, MemberID: "member-of-" + group, SubscribedTopicNames: []string{topic}}
	return func(leave bool) (bool, error) {
		if leave {
			req.MemberEpoch = leaveEpoch
		}
		resp, err := adminclient.Do[*kmsg.ShareGroupHeartbeatResponse](p.cluster.client, adminclient.GroupCoordinator(group), req)
		if err != nil {
			return false, err
		}
		req.MemberEpoch = resp.MemberEpoch
		return resp.Assignment != nil && len(resp.Assignment.TopicPartitions) > 0, nil
	}
}

// streamsHeartbeat describes a topology that reads the topic and has the store GROUP-store.
func (p *pass) streamsHeartbeat(group, topic string) func(bool) (bool, error) {
	req := kmsg.NewPtrStreamsGroupHeartbeatRequest()
	req.Group, req.MemberID, req.ProcessID, req.RebalanceTimeoutMillis = group, "member-of-"+group, kmsg.StringPtr(strings.ToUpper(group)), 60_000
	req.ActiveTasks, req.StandbyTasks, req.WarmupTasks = []kmsg.TaskIDs{}, []kmsg.TaskIDs{}, []kmsg.TaskIDs{}
	req.Topology = &kmsg.StreamsGroupHeartbeatRequestTopology{Subtopologies: []kmsg.StreamsGroupHeartbeatRequestTopologySubtopology{
		{SubtopologyID: "0", SourceTopics: []string{topic}, StateChangelogTopics: []kmsg.TopicInfo{{Topic: group + "-store-changelog"}}},
	}}
	return func(leave bool) (bool, error) {
		if leave {
			req.MemberEpoch = leaveEpoch
		}
		resp, err := adminclient.Do[*kmsg.StreamsGroupHeartbeatResponse](p.cluster.client, adminclient.GroupCoordinator(group), req)
		if err != nil {
			return false, err
		}
		req.MemberEpoch, req.Topology, req.ActiveTasks, req.StandbyTasks, req.WarmupTasks = resp.MemberEpoch, nil, nil, nil, nil
		return len(resp.ActiveTasks) > 0, nil
	}
}
