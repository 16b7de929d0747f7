package matrix

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"testing"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/kmsg"
	"github.com/twmb/franz-go/pkg/kversion"

	"github.com/moldau/moldau/internal/testkit/wait"
	"github.com/moldau/moldau/tests/framework"
)

// adminClients is the number of clients that the histories share. A broker serves a connection's requests in turn.
const adminClients = 16

// producerSite is a cluster of Moldau or Apache Kafka on which the histories of producers run. Its requests are
// repeated until their effect is visible, because the histories run while brokers recover.
type producerSite struct {
	cluster framework.Cluster
	isKafka bool
	disks   []string // of the brokers 1, 2 and so on
	proxy   *proxy
	admins  chan *kgo.Client // the idle ones
	runs    int
}

type topicPartition struct {
	topic string
	index int32
}

func startProducerSite(t *testing.T, isKafka bool) *producerSite {
	t.Helper()
	s := &producerSite{isKafka: isKafka, admins: make(chan *kgo.Client, adminClients)}
	for range producerBrokers {
		s.disks = append(s.disks, mountSmallDisk(t))
	}
	start := framework.StartMoldau
	if isKafka {
		start = framework.StartKafka
	}
	s.cluster = start(t, framework.Config{
		Disk: func(id int) string { return s.disks[id-1] },
		Properties: []string{
			"auto.create.topics.enable=false",
			// On a busy host, Moldau's defaults would add failovers that the same history does not have on Kafka.
			"auto.leader.rebalance.enable=false",
			"broker.heartbeat.interval.ms=500",
			"broker.session.timeout.ms=9000",
			"replica.lag.time.max.ms=30000",
			"moldau.demotion.enable=false",
			"moldau.broker.cutoff.enable=false",
			"log.segment.delete.delay.ms=100",
			"log.initial.task.delay.ms=100",
			"producer.id.expiration.check.interval.ms=500",
			"transaction.state.log.num.partitions=3",
			"transaction.state.log.replication.factor=3",
			"transaction.state.log.min.isr=2",
		},
	})
	s.cluster.AddBrokers(producerBrokers - 1)
	var addresses []string
	for id := 1; id <= producerBrokers; id++ {
		addresses = append(addresses, s.cluster.Node(id).Address)
	}
	s.proxy = startProxy(t, addresses...)
	s.proxy.outages.Store(true)
	for range adminClients {
		// These versions of the requests name their topics.
		admin, err := kgo.NewClient(kgo.SeedBrokers(s.cluster.Address()), kgo.MaxVersions(kversion.V3_0_0()),
			kgo.RequestRetries(0), kgo.MetadataMinAge(retryBackoff))
		if err != nil {
			t.Fatal(err)
		}
		t.Cleanup(admin.Close)
		s.admins <- admin
	}
	return s
}

// request sends a request to a broker.
func request[R kmsg.Response](ctx context.Context, s *producerSite, broker int32, req kmsg.Request) (R, error) {
	admin := <-s.admins
	defer func() { s.admins <- admin }()
	resp, err := admin.Broker(int(broker)).Request(ctx, req)
	typed, _ := resp.(R)
	return typed, err
}

func (s *producerSite) describeTopic(ctx context.Context, broker int32, topic string) (partitions, error) {
	req := kmsg.NewPtrMetadataRequest()
	req.Topics = []kmsg.MetadataRequestTopic{{Topic: &topic}}
	resp, err := request[*kmsg.MetadataResponse](ctx, s, broker, req)
	if err != nil {
		return nil, err
	}
	list := resp.Topics[0].Partitions
	slices.SortFunc(list, func(a, b kmsg.MetadataResponseTopicPartition) int { return int(a.Partition - b.Partition) })
	return list, nil
}

type partitions = []kmsg.MetadataResponseTopicPartition

// awaitTopic waits until a topic meets a condition on every broker. A missing topic has no partitions.
func (s *producerSite) awaitTopic(ctx context.Context, topic string, done func(partitions) bool) error {
	for id := int32(1); id <= producerBrokers; id++ {
		err := wait.Until(ctx, func() error {
			list, err := s.describeTopic(ctx, id, topic)
			return errors.Join(err, wait.Expect(done(list), "broker %d describes %s as %+v", id, topic, list))
		})
		if err != nil {
			return err
		}
	}
	return nil
}

func allLed(list partitions) bool {
	leaderless := func(p kmsg.MetadataResponseTopicPartition) bool { return p.Leader < 0 }
	return len(list) > 0 && !slices.ContainsFunc(list, leaderless)
}

// errorUnless returns the error for a code, unless it shows that an earlier attempt has succeeded.
func errorUnless(code int16, done *kerr.Error) error {
	if code == done.Code {
		return nil
	}
	return kerr.ErrorForCode(code)
}

// createTopic returns when the leaders serve the partitions.
func (s *producerSite) createTopic(ctx context.Context, name string, replicas [][]int32) error {
	topic := kmsg.CreateTopicsRequestTopic{Topic: name, NumPartitions: -1, ReplicationFactor: -1}
	for i, list := range replicas {
		assignment := kmsg.CreateTopicsRequestTopicReplicaAssignment{Partition: int32(i), Replicas: list}
		topic.ReplicaAssignment = append(topic.ReplicaAssignment, assignment)
	}
	err := wait.Until(ctx, func() error {
		req := kmsg.NewPtrCreateTopicsRequest()
		req.Topics = append(req.Topics, topic)
		resp, err := request[*kmsg.CreateTopicsResponse](ctx, s, 1, req)
		if err != nil {
			return err
		}
		return errorUnless(resp.Topics[0].ErrorCode, kerr.TopicAlreadyExists)
	})
	if err != nil {
		return err
	}
	err = s.awaitTopic(ctx, name, allLed)
	if err != nil {
		return err
	}
	// A leader that is still opening its log would add an error that the history does not have.
	for i := range replicas {
		err = s.awaitStable(ctx, topicPartition{name, int32(i)})
		if err != nil {
			return err
		}
	}
	return nil
}

// deleteTopics returns when no broker has the last of the topics.
func (s *producerSite) deleteTopics(ctx context.Context, names ...string) error {
	err := wait.Until(ctx, func() error {
		req := kmsg.NewPtrDeleteTopicsRequest()
		for _, name := range names {
			req.Topics = append(req.Topics, kmsg.DeleteTopicsRequestTopic{Topic: &name})
		}
		resp, err := request[*kmsg.DeleteTopicsResponse](ctx, s, 1, req)
		if err != nil {
			return err
		}
		for _, topic := range resp.Topics {
			err = errors.Join(err, errorUnless(topic.ErrorCode, kerr.UnknownTopicOrPartition))
		}
		return err
	})
	if err != nil {
		return err
	}
	return s.awaitTopic(ctx, names[len(names)-1], func(list partitions) bool { return len(list) == 0 })
}

func (s *producerSite) reassign(ctx context.Context, p topicPartition, replicas []int32) error {
	err := wait.Until(ctx, func() error {
		admin := <-s.admins
		defer func() { s.admins <- admin }()
		var req kadm.AlterPartitionAssignmentsReq
		req.Assign(p.topic, p.index, replicas)
		resp, err := kadm.NewClient(admin).AlterPartitionAssignments(ctx, req)
		return errors.Join(err, resp.Error())
	})
	if err != nil {
		return err
	}
	return s.awaitTopic(ctx, p.topic, func(list partitions) bool {
		return allLed(list) && slices.Equal(list[p.index].Replicas, replicas)
	})
}

// onLeader repeats an action with the leader of a partition until it succeeds.
func (s *producerSite) onLeader(ctx context.Context, p topicPartition, action func(leader int32) error) error {
	return wait.Until(ctx, func() error {
		list, err := s.describeTopic(ctx, 1, p.topic)
		if err != nil || !allLed(list) {
			return errors.Join(err, fmt.Errorf("%s has the partitions %+v", p.topic, list))
		}
		return action(list[p.index].Leader)
	})
}

func (s *producerSite) deleteRecords(ctx context.Context, p topicPartition, before int64) error {
	return s.onLeader(ctx, p, func(leader int32) error {
		req := kmsg.NewPtrDeleteRecordsRequest()
		list := []kmsg.DeleteRecordsRequestTopicPartition{{Partition: p.index, Offset: before}}
		req.Topics = []kmsg.DeleteRecordsRequestTopic{{Topic: p.topic, Partitions: list}}
		resp, err := request[*kmsg.DeleteRecordsResponse](ctx, s, leader, req)
		if err != nil {
			return err
		}
		return kerr.ErrorForCode(resp.Topics[0].Partitions[0].ErrorCode)
	})
}

// endOffset returns the high watermark. A new leader returns an error until that includes all acknowledged records.
func (s *producerSite) endOffset(ctx context.Context, leader int32, p topicPartition) (int64, error) {
	partition := kmsg.NewListOffsetsRequestTopicPartition()
	partition.Partition = p.index
	partition.Timestamp = latestOffset
	req := kmsg.NewPtrListOffsetsRequest()
	req.Topics = []kmsg.ListOffsetsRequestTopic{{Topic: p.topic}}
	req.Topics[0].Partitions = append(req.Topics[0].Partitions, partition)
	resp, err := request[*kmsg.ListOffsetsResponse](ctx, s, leader, req)
	if err != nil {
		return 0, err
	}
	result := resp.Topics[0].Partitions[0]
	return result.Offset, kerr.ErrorForCode(result.ErrorCode)
}

// awaitProducers waits until no producer of a partition meets a condition.
func (s *producerSite) awaitProducers(ctx context.Context, p topicPartition, remains func(activeProducer) bool) error {
	return s.onLeader(ctx, p, func(leader int32) error {
		req := kmsg.NewPtrDescribeProducersRequest()
		req.Topics = []kmsg.DescribeProducersRequestTopic{{Topic: p.topic, Partitions: []int32{p.index}}}
		resp, err := request[*kmsg.DescribeProducersResponse](ctx, s, leader, req)
		if err != nil {
			return err
		}
		result := resp.Topics[0].Partitions[0]
		if slices.ContainsFunc(result.ActiveProducers, remains) {
			return fmt.Errorf("%v has the producers %+v", p, result.ActiveProducers)
		}
		return kerr.ErrorForCode(result.ErrorCode)
	})
}

type activeProducer = kmsg.DescribeProducersResponseTopicPartitionActiveProducer

// awaitStable waits until a partition has the markers of all its transactions.
func (s *producerSite) awaitStable(ctx context.Context, p topicPartition) error {
	return s.onLeader(ctx, p, func(leader int32) error {
		end, err := s.endOffset(ctx, leader, p)
		if err != nil {
			return err
		}
		result, err := s.fetch(ctx, leader, p, end)
		if err != nil {
			return err
		}
		stable := result.LastStableOffset
		return wait.Expect(stable >= end, "%v has an open transaction at offset %d", p, stable)
	})
}

type fetchResult = kmsg.FetchResponseTopicPartition

func (s *producerSite) fetch(ctx context.Context, leader int32, p topicPartition, offset int64) (*fetchResult, error) {
	partition := kmsg.NewFetchRequestTopicPartition()
	partition.Partition = p.index
	partition.FetchOffset = offset
	partition.PartitionMaxBytes = segmentBytes
	req := kmsg.NewPtrFetchRequest()
	req.Topics = []kmsg.FetchRequestTopic{{Topic: p.topic, Partitions: []kmsg.FetchRequestTopicPartition{partition}}}
	resp, err := request[*kmsg.FetchResponse](ctx, s, leader, req)
	if err != nil {
		return nil, err
	}
	if len(resp.Topics) == 0 {
		return nil, fmt.Errorf("the fetch returned error %d and no topic", resp.ErrorCode)
	}
	result := &resp.Topics[0].Partitions[0]
	return result, kerr.ErrorForCode(result.ErrorCode)
}

// readLog adds the new records and markers of a partition to log.
func (s *producerSite) readLog(ctx context.Context, p topicPartition, log *storedLog) error {
	return s.onLeader(ctx, p, func(leader int32) error {
		end, err := s.endOffset(ctx, leader, p)
		if err != nil || log.next >= end {
			return err
		}
		result, err := s.fetch(ctx, leader, p, log.next)
		if err != nil {
			return err
		}
		options := kgo.ProcessFetchPartitionOpts{Offset: log.next, KeepControlRecords: true}
		fetched, next := kgo.ProcessFetchPartition(options, result, kgo.DefaultDecompressor(), nil)
		for _, r := range fetched.Records {
			fetched.Err = errors.Join(fetched.Err, log.add(r))
		}
		if fetched.Err != nil {
			return wait.Abort(fetched.Err)
		}
		log.next = next
		return wait.Expect(next >= end, "%v is read up to offset %d of %d", p, next, end)
	})
}
