package admin

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"slices"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"
)

// transactionsTopic is the internal topic that holds the state of transactions.
const transactionsTopic = "__transaction_state"

// Coordinator is the leader of a partition of __transaction_state. It
// coordinates the transactional IDs that hash to that partition.
type Coordinator struct {
	Partition   int32
	LeaderEpoch int32
	Node        int32 // -1 if the partition has no leader
}

// TransactionCoordinators returns the coordinators, sorted by partition. The
// result is empty if the cluster has never had a transaction.
func (c *Client) TransactionCoordinators(ctx context.Context) ([]Coordinator, error) {
	req, topic := kmsg.NewPtrMetadataRequest(), kmsg.NewMetadataRequestTopic()
	topic.Topic = kmsg.StringPtr(transactionsTopic)
	req.Topics = append(req.Topics, topic)
	resp, err := req.RequestWith(ctx, c.raw)
	if err != nil {
		return nil, RequestError(err, "")
	}
	var coordinators []Coordinator
	for _, t := range resp.Topics {
		if err := codeError(t.ErrorCode, nil); err != nil && !errors.Is(err, kerr.UnknownTopicOrPartition) {
			return nil, err
		}
		for _, p := range t.Partitions {
			coordinators = append(coordinators, Coordinator{Partition: p.Partition, LeaderEpoch: p.LeaderEpoch, Node: p.Leader})
		}
	}
	slices.SortFunc(coordinators, func(a, b Coordinator) int { return cmp.Compare(a.Partition, b.Partition) })
	return coordinators, nil
}

// CheckCoordinators verifies that a listing of transactions was complete. The
// argument is the result of TransactionCoordinators from before the listing.
// Every partition must still have the same leader, and that leader must respond
// as a coordinator. A partition that is offline, damaged or moving may hold a
// transaction that the listing missed.
func (c *Client) CheckCoordinators(ctx context.Context, before []Coordinator) error {
	const incomplete = "cannot determine which transactions are hanging, because not all coordinators are available: "
	probes := make(map[int32][]string) // transactional IDs by node
	for _, l := range before {
		if l.Node < 0 {
			return fmt.Errorf(incomplete+"partition %d of %s has no leader", l.Partition, transactionsTopic)
		}
		// An ID maps to a partition by its hash, and the hash of a single character is its code point.
		probes[l.Node] = append(probes[l.Node], string(rune(int(l.Partition)+len(before))))
	}
	for node, ids := range probes {
		req := kmsg.NewPtrDescribeTransactionsRequest()
		req.TransactionalIDs = ids
		resp, err := req.RequestWith(ctx, c.broker(node))
		if err != nil {
			return RequestError(err, "")
		}
		for _, t := range resp.TransactionStates {
			if t.ErrorCode != 0 && t.ErrorCode != kerr.TransactionalIDNotFound.Code {
				return fmt.Errorf(incomplete+"broker %d returned %s for a partition of %s", node, kerr.TypedErrorForCode(t.ErrorCode).Message, transactionsTopic)
			}
		}
	}
	after, err := c.TransactionCoordinators(ctx)
	if err == nil && !slices.Equal(before, after) {
		err = fmt.Errorf(incomplete+"the leaders of %s have just changed", transactionsTopic)
	}
	return err
}
