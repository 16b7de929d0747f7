package transactions

import (
	"fmt"

	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/moldau/moldau/broker/kafka"
	"github.com/moldau/moldau/broker/partition/coord"
)

// client is a producer that behaves like a client with transaction.version 2. It writes to each
// partition and then commits or aborts.
type client struct {
	number    int
	stage     stage
	by        coord.Producer
	count     int // number of transactions, including the open one
	next      int // the partition that it writes to next
	decided   bool
	commit    bool
	waits     bool
	attempt   int // responses to earlier attempts are ignored
	since     int // value of world.fenced when the client started
	responses []string
}

type stage uint8

const (
	begins stage = iota
	writes
	ends
	over
	renews // continues after an error with its ID and epoch (KIP-360)
)

// txn returns the identifier of the client's open transaction.
func (c *client) txn() int { return 10*(c.number+1) + c.count }

// request is a client request or a delayed WriteTxnMarkers request.
type request struct {
	stage     stage
	by        coord.Producer
	txn       int
	partition int
	commit    bool
	markers   *kmsg.WriteTxnMarkersRequest
}

func (r *request) String() string {
	if r.markers != nil {
		return describe(r.markers)
	}
	return fmt.Sprintf("%d of %d/%d txn %d to %d commit %t", r.stage, r.by.ID, r.by.Epoch, r.txn, r.partition, r.commit)
}

// describe formats a WriteTxnMarkers request.
func describe(req *kmsg.WriteTxnMarkersRequest) string {
	m := &req.Markers[0]
	return fmt.Sprintf("marker of %d/%d commit %t by %d for %v", m.ProducerID, m.ProducerEpoch, m.Committed, m.CoordinatorEpoch, m.Topics[0].Partitions)
}

// nextRequest returns the client's next request.
func (c *client) nextRequest(commit bool) *request {
	if c.stage == ends && !c.decided {
		c.decided, c.commit = true, commit
	}
	return &request{stage: c.stage, by: c.by, txn: c.txn(), partition: c.next, commit: c.stage == ends && c.commit}
}

// deliver delivers a request to its destination. It calls respond at most once.
func (x *world) deliver(r *request, respond func(coord.Producer, kafka.ErrorCode)) {
	switch {
	case r.markers != nil:
		x.mark(r.markers)
	case r.stage == begins || r.stage == renews:
		req := kmsg.NewPtrInitProducerIDRequest()
		req.Version, req.TransactionalID, req.TransactionTimeoutMillis = 5, kmsg.StringPtr(transactionalID), int32(timeout.Milliseconds())
		if r.stage == renews {
			req.ProducerID, req.ProducerEpoch = r.by.ID, r.by.Epoch
		} else {
			x.fenced++
		}
		x.send(r.String(), req, func(resp kmsg.Response) {
			a := resp.(*kmsg.InitProducerIDResponse)
			respond(coord.Producer{ID: a.ProducerID, Epoch: a.ProducerEpoch}, kafka.ErrorCode(a.ErrorCode))
		})
	case r.stage == writes:
		x.produce(r, func(code kafka.ErrorCode) { respond(r.by, code) })
	case r.stage == ends:
		req := kmsg.NewPtrEndTxnRequest()
		req.Version, req.TransactionalID, req.ProducerID, req.ProducerEpoch, req.Commit = 5, transactionalID, r.by.ID, r.by.Epoch, r.commit
		x.send(r.String(), req, func(resp kmsg.Response) {
			a := resp.(*kmsg.EndTxnResponse)
			respond(coord.Producer{ID: a.ProducerID, Epoch: a.ProducerEpoch}, kafka.ErrorCode(a.ErrorCode))
		})
	}
}

// act sends the client's next request and handles the response.
func (x *world) act(c *client, commit bool) {
	c.attempt++
	c.waits = true
	attempt, r := c.attempt, c.nextRequest(commit)
	if c.stage == begins {
		c.since = x.fenced + 1
	}
	x.deliver(r, func(by coord.Producer, code kafka.ErrorCode) {
		if c.attempt == attempt && c.waits {
			c.waits = false
			x.handleResponse(c, by, code)
		}
	})
}

func (x *world) handleResponse(c *client, by coord.Producer, code kafka.ErrorCode) {
	switch code {
	case kafka.ErrNone:
	case kafka.ErrConcurrentTransactions, kafka.ErrCoordinatorNotAvailable, kafka.ErrNotCoordinator, kafka.ErrCoordinatorLoadInProgress:
		return // the client retries
	default:
		if c.since == x.fenced {
			x.violate("producer %d is rejected with %s, although it was not fenced and did not time out", c.number+1, code.Name())
		}
		c.stage = over
		return
	}
	if last := x.EpochLast; last > 0 && by.Epoch > last {
		x.violate("producer %d received epoch %d, which is reserved for fencing it", c.number+1, by.Epoch)
	}
	switch c.stage {
	case begins:
		c.by, c.stage, c.count = by, writes, 1
	case renews:
		c.by, c.stage = by, writes
	case writes:
		if c.next++; c.next == len(x.parts) {
			c.stage = ends
		}
	case ends:
		c.responses = append(c.responses, fmt.Sprint(c.txn(), " ", c.commit))
		c.by, c.stage, c.next, c.decided = by, writes, 0, false
		if c.count++; c.count > x.Transactions {
			c.stage = over
		}
	}
}

// renew makes a client abandon its transaction, whatever its outcome, and request a new epoch.
func (x *world) renew(c *client) {
	c.waits, c.stage, c.next, c.decided = false, renews, 0, false
	c.count++
}
