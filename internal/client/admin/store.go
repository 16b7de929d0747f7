package admin

import (
	"context"
	"fmt"
	"maps"
	"math/rand/v2"
	"slices"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kerr"

	"github.com/moldau/moldau/internal/protocol/operation"
	"github.com/moldau/moldau/internal/protocol/storeapi"
)

// storeRequest sends a request of package storeapi to a broker. The client's timeout limits it.
func (c *Client) storeRequest(ctx context.Context, broker int32, op operation.Op, body, result any) error {
	ctx, cancel := context.WithTimeout(ctx, c.timeout)
	defer cancel()
	resp, err := operation.NewRequest(op, body).RequestWith(ctx, c.raw.Broker(int(broker)))
	switch {
	case err != nil:
		err = RequestError(err, "")
	case resp.ErrorCode != 0 && resp.ErrorCode != kerr.UnknownServerError.Code:
		err = codeError(resp.ErrorCode, resp.ErrorMessage)
	default:
		err = operation.ParseResponse(resp, result)
	}
	if err != nil {
		return fmt.Errorf("broker %d: %w", broker, err)
	}
	return nil
}

// ReplaceStore makes the store that the brokers are configured with the cluster's store, and returns
// the state before that. It changes nothing unless execute is set. All running brokers must agree,
// because one that still finds the cluster's store proves that the store is not lost.
func (c *Client) ReplaceStore(ctx context.Context, execute bool) (plan storeapi.Replacement, err error) {
	bounded, cancel := c.Bound(ctx)
	defer cancel()
	metadata, err := c.adm.BrokerMetadata(bounded)
	if err != nil {
		return plan, RequestError(err, "")
	}
	brokers := metadata.Brokers.NodeIDs()
	for i, id := range brokers {
		var own storeapi.Replacement
		if err := c.storeRequest(ctx, id, storeapi.OpReplace, storeapi.Replace{}, &own); err != nil {
			return plan, err
		}
		if i > 0 && (own.Current != plan.Current || !own.Current && own.Store != plan.Store) {
			return plan, fmt.Errorf("broker %d uses %s, but broker %d uses %s: give all brokers the same moldau.store.url",
				brokers[i-1], describeStore(plan), id, describeStore(own))
		}
		plan = own
	}
	if execute && !plan.Current && len(brokers) > 0 {
		err = c.storeRequest(ctx, brokers[0], storeapi.OpReplace, storeapi.Replace{Execute: true}, &plan)
	}
	return plan, err
}

func describeStore(r storeapi.Replacement) string {
	if r.Current {
		return r.Store + ", which is the cluster's store and is not lost"
	}
	return r.Store
}

// Rebuilder rebuilds the manifests of tiered partitions.
type Rebuilder struct {
	client  *Client
	request storeapi.Rebuild
	topics  map[string]kadm.PartitionDetails
}

// NewRebuilder returns a Rebuilder. See storeapi.Rebuild for quick.
func (c *Client) NewRebuilder(quick bool) *Rebuilder {
	return &Rebuilder{client: c, request: storeapi.Rebuild{ID: rand.Uint64(), Quick: quick}, topics: map[string]kadm.PartitionDetails{}}
}

// Partitions returns the partitions of a topic in ascending order.
func (r *Rebuilder) Partitions(ctx context.Context, topic string) ([]int32, error) {
	if r.topics[topic] == nil {
		ctx, cancel := r.client.Bound(ctx)
		defer cancel()
		metadata, err := r.client.adm.Metadata(ctx, topic)
		if err == nil {
			err = metadata.Topics[topic].Err
		}
		if err != nil {
			return nil, fmt.Errorf("topic %s: %w", topic, err)
		}
		r.topics[topic] = metadata.Topics[topic].Partitions
	}
	return slices.Sorted(maps.Keys(r.topics[topic])), nil
}

// Followers returns the replicas other than the leader, for a partition that was passed to Rebuild.
func (r *Rebuilder) Followers(p storeapi.TopicPartition) []int32 {
	detail := r.topics[p.Topic][p.Partition]
	return slices.DeleteFunc(slices.Clone(detail.Replicas), func(id int32) bool { return id == detail.Leader })
}

// Rebuild plans or executes the rebuild of one partition, and waits for its leader to finish.
func (r *Rebuilder) Rebuild(ctx context.Context, p storeapi.TopicPartition, execute bool) (result storeapi.Rebuilt, err error) {
	if _, err := r.Partitions(ctx, p.Topic); err != nil {
		return result, err
	}
	detail, exists := r.topics[p.Topic][p.Partition]
	switch {
	case !exists:
		return result, fmt.Errorf("partition %s-%d does not exist", p.Topic, p.Partition)
	case detail.Leader < 0:
		return result, fmt.Errorf("partition %s-%d has no leader", p.Topic, p.Partition)
	}
	request := r.request
	request.TopicPartition, request.Execute = p, execute
	for !result.Done {
		if err := r.client.storeRequest(ctx, detail.Leader, storeapi.OpRebuild, request, &result); err != nil {
			return result, fmt.Errorf("partition %s-%d: %w", p.Topic, p.Partition, err)
		}
	}
	return result, nil
}
