package admin

import (
	"context"
	"maps"
	"slices"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/moldau/moldau/internal/client/balance/moves"
)

// Placement returns the brokers in service and the replicas of all partitions,
// including the reassignments in progress. It never uses cached metadata.
func (c *Client) Placement(ctx context.Context) (brokers []int32, partitions map[moves.Key]moves.Partition, err error) {
	ctx, cancel := context.WithTimeout(ctx, c.timeout)
	defer cancel()
	if brokers, partitions, err = c.metadata(ctx); err != nil {
		return nil, nil, err
	}
	req := kmsg.NewPtrListPartitionReassignmentsRequest()
	req.TimeoutMillis = int32(c.timeout.Milliseconds())
	resp, err := req.RequestWith(ctx, c.raw)
	if err != nil {
		return nil, nil, RequestError(err, "")
	}
	for _, t := range resp.Topics {
		for _, r := range t.Partitions {
			key := moves.Key{Topic: t.Topic, Partition: r.Partition}
			p := partitions[key]
			p.Replicas, p.Adding, p.Removing = r.Replicas, r.AddingReplicas, r.RemovingReplicas
			partitions[key] = p
		}
	}
	return brokers, partitions, codeError(resp.ErrorCode, resp.ErrorMessage)
}

// metadata is like Placement but does not list reassignments.
func (c *Client) metadata(ctx context.Context) (brokers []int32, partitions map[moves.Key]moves.Partition, err error) {
	resp, err := kmsg.NewPtrMetadataRequest().RequestWith(ctx, c.raw)
	if err != nil {
		return nil, nil, RequestError(err, "")
	}
	for _, b := range resp.Brokers {
		brokers = append(brokers, b.NodeID)
	}
	slices.Sort(brokers)
	partitions = map[moves.Key]moves.Partition{}
	for _, t := range resp.Topics {
		for _, p := range t.Partitions {
			partitions[moves.Key{Topic: orEmpty(t.Topic), Partition: p.Partition}] = moves.Partition{Leader: p.Leader, Replicas: p.Replicas, ISR: p.ISR}
		}
	}
	return brokers, partitions, nil
}

// Reassign starts reassignments and returns the result for each partition. A nil
// replica list cancels the partition's reassignment.
func (c *Client) Reassign(ctx context.Context, targets map[moves.Key][]int32) (map[moves.Key]error, error) {
	ctx, cancel := context.WithTimeout(ctx, c.timeout)
	defer cancel()
	req := kmsg.NewPtrAlterPartitionAssignmentsRequest()
	req.TimeoutMillis = int32(c.timeout.Milliseconds())
	for _, key := range slices.SortedFunc(maps.Keys(targets), moves.Key.Compare) {
		if n := len(req.Topics); n == 0 || req.Topics[n-1].Topic != key.Topic {
			req.Topics = append(req.Topics, kmsg.AlterPartitionAssignmentsRequestTopic{Topic: key.Topic})
		}
		t := &req.Topics[len(req.Topics)-1]
		t.Partitions = append(t.Partitions, kmsg.AlterPartitionAssignmentsRequestTopicPartition{Partition: key.Partition, Replicas: targets[key]})
	}
	resp, err := req.RequestWith(ctx, c.raw)
	if err != nil {
		return nil, changeError(err)
	}
	results := map[moves.Key]error{}
	for _, t := range resp.Topics {
		for _, p := range t.Partitions {
			if p.ErrorCode == kerr.NoReassignmentInProgress.Code {
				p.ErrorCode = 0
			}
			results[moves.Key{Topic: t.Topic, Partition: p.Partition}] = codeError(p.ErrorCode, p.ErrorMessage)
		}
	}
	return results, codeError(resp.ErrorCode, resp.ErrorMessage)
}

// TopicConfigs returns the named configs of many topics in one request. It
// omits topics that no longer exist.
func (c *Client) TopicConfigs(ctx context.Context, topics []string, names ...string) (map[string][]ConfigEntry, error) {
	configs := map[string][]ConfigEntry{}
	if len(topics) == 0 {
		return configs, nil
	}
	ctx, cancel := context.WithTimeout(ctx, c.timeout)
	defer cancel()
	req := kmsg.NewPtrDescribeConfigsRequest()
	for _, topic := range topics {
		req.Resources = append(req.Resources, kmsg.DescribeConfigsRequestResource{ResourceType: kmsg.ConfigResourceTypeTopic, ResourceName: topic, ConfigNames: names})
	}
	resp, err := req.RequestWith(ctx, c.raw)
	if err != nil {
		return nil, RequestError(err, "")
	}
	var failed PartialError
	for _, r := range resp.Resources {
		if r.ErrorCode != 0 && r.ErrorCode != kerr.UnknownTopicOrPartition.Code {
			failed.Add("describe topic "+r.ResourceName, kerr.ErrorForCode(r.ErrorCode), orEmpty(r.ErrorMessage))
		}
		for _, e := range r.Configs {
			configs[r.ResourceName] = append(configs[r.ResourceName], ConfigEntry{Name: e.Name, Value: e.Value, Source: e.Source.String(), Sensitive: e.IsSensitive})
		}
	}
	return configs, failed.Err()
}

// Bound returns a context that ends after the client's timeout. Long operations
// use it for each of their requests.
func (c *Client) Bound(ctx context.Context) (context.Context, context.CancelFunc) {
	return context.WithTimeout(ctx, c.timeout)
}
