package brokertest

import (
	"context"
	"errors"
	"fmt"
	"maps"
	"slices"
	"time"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/kmsg"
)

// pollInterval is the pause between two checks of a node that is not ready.
const pollInterval = time.Millisecond

// prepare creates the topics, and waits until no client would have to retry its first requests. A retry
// costs most clients at least 100 ms.
func (b *Broker) prepare() error {
	ctx, cancel := context.WithTimeout(context.Background(), startTimeout)
	defer cancel()
	client, err := kgo.NewClient(kgo.SeedBrokers(b.Addrs()...), kgo.ClientID("brokertest"), kgo.DisableClientMetrics())
	if err != nil {
		return err
	}
	defer client.Close()
	nodes := client.SeedBrokers()
	if err := b.createTopics(ctx, nodes[0]); err != nil {
		return err
	}
	for _, check := range []func(context.Context, *kgo.Broker) error{checkCoordinator, b.checkMetadata} {
		for i, n := range nodes {
			if err := await(func() error { return check(ctx, n) }); err != nil {
				return fmt.Errorf("node %d is not ready: %w", i+1, err)
			}
		}
	}
	return nil
}

// await repeats check until it succeeds, or fails permanently.
func await(check func() error) error {
	for {
		if err := check(); !kerr.IsRetriable(err) {
			return err
		}
		time.Sleep(pollInterval)
	}
}

func (b *Broker) createTopics(ctx context.Context, n *kgo.Broker) error {
	if len(b.topics) == 0 {
		return nil
	}
	request := kmsg.NewPtrCreateTopicsRequest()
	for _, name := range slices.Sorted(maps.Keys(b.topics)) {
		request.Topics = append(request.Topics,
			kmsg.CreateTopicsRequestTopic{Topic: name, NumPartitions: int32(b.topics[name]), ReplicationFactor: -1})
	}
	response, err := request.RequestWith(ctx, n)
	if err != nil {
		return fmt.Errorf("cannot create the topics: %w", err)
	}
	for _, topic := range response.Topics {
		err := kerr.ErrorForCode(topic.ErrorCode)
		if err == nil {
			continue
		}
		if topic.ErrorMessage != nil {
			err = errors.New(*topic.ErrorMessage)
		}
		return fmt.Errorf("cannot create topic %q: %w", topic.Topic, err)
	}
	return nil
}

// checkCoordinator looks up a group's coordinator. The first lookup creates __consumer_offsets.
func checkCoordinator(ctx context.Context, n *kgo.Broker) error {
	request := kmsg.NewPtrFindCoordinatorRequest()
	request.CoordinatorKeys = []string{"brokertest"}
	response, err := request.RequestWith(ctx, n)
	if err != nil {
		return err
	}
	return kerr.ErrorForCode(response.Coordinators[0].ErrorCode)
}

// checkMetadata checks that a node reports all nodes and topics, and a leader for each partition.
func (b *Broker) checkMetadata(ctx context.Context, n *kgo.Broker) error {
	response, err := kmsg.NewPtrMetadataRequest().RequestWith(ctx, n)
	if err != nil {
		return err
	}
	if len(response.Brokers) < len(b.nodes) || len(response.Topics) < b.nodes[0].broker.Image().NumTopics() {
		return kerr.UnknownTopicOrPartition
	}
	for _, topic := range response.Topics {
		for _, p := range topic.Partitions {
			if p.Leader < 0 {
				return kerr.LeaderNotAvailable
			}
		}
	}
	return nil
}
