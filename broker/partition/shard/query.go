package shard

import (
	"time"

	"github.com/moldau/moldau/broker/kafka"
	"github.com/moldau/moldau/broker/partition/replica"
	"github.com/moldau/moldau/broker/storage/seglog"
	"github.com/moldau/moldau/internal/base/life"
)

// QueryKind is the type of a Query.
type QueryKind uint8

const (
	// QueryOffset performs ListOffset.
	QueryOffset QueryKind = iota + 1
	// QueryEpochEnd performs OffsetForLeaderEpoch.
	QueryEpochEnd
	// QueryDelete performs DeleteRecords below Offset. It is the only query that may wait for long,
	// because it needs enough in-sync replicas and their acknowledgement.
	QueryDelete
	// QueryStatus requests a snapshot.
	QueryStatus
	// QueryProducers requests the producer state. Only the leader serves it.
	QueryProducers
)

// Query is a request to one replica.
type Query struct {
	Handle *Handle
	Kind   QueryKind

	ListOffset         replica.ListOffset // QueryOffset
	CurrentLeaderEpoch int32              // QueryEpochEnd
	Epoch              int32              // QueryEpochEnd
	Offset             int64              // QueryDelete
	Timeout            time.Duration      // QueryDelete: time after which it fails with REQUEST_TIMED_OUT

	// The results.
	Code     kafka.ErrorCode
	Listed   replica.ListOffsetAnswer
	EpochEnd replica.EpochEnd
	LogStart int64 // QueryDelete: the low watermark
	Status   replica.Status
	// Producers and Epochs are the result of QueryProducers.
	Producers seglog.ProducerCopy
	Epochs    []seglog.EpochStart

	done  chan struct{}
	token uint64 // QueryDelete: the token of its Ack; 0 once it is complete
}

// Do sends the query and waits for the result. It returns false if the shard has stopped.
func (q *Query) Do() bool {
	q.Start()
	return q.Finish()
}

// Start sends the query without waiting. The caller must call Finish.
func (q *Query) Start() {
	q.done = make(chan struct{})
	q.Code = kafka.ErrNone
	if !q.Handle.shard.in.Put(q) {
		q.Code = kafka.ErrNotLeaderOrFollower
		close(q.done)
	}
}

// Finish waits for the result. It returns false if the replica is no longer on this broker.
func (q *Query) Finish() bool {
	life.Receive(q.Handle.shard.life, q.done)
	return q.Code != kafka.ErrNotLeaderOrFollower
}

func (q *Query) on(s *Shard) {
	h := q.Handle
	if h.closed {
		q.Code = kafka.ErrNotLeaderOrFollower
		close(q.done)
		return
	}
	switch q.Kind {
	case QueryOffset:
		q.Listed = h.machine.ListOffset(q.ListOffset)
	case QueryEpochEnd:
		q.EpochEnd = h.machine.EpochEnd(q.CurrentLeaderEpoch, q.Epoch)
	case QueryStatus:
		q.Status = h.machine.Status()
	case QueryProducers:
		if q.Producers, q.Epochs = h.machine.Producers(), h.machine.Epochs(); !h.machine.Status().Leader {
			q.Code = kafka.ErrNotLeaderOrFollower
		}
	case QueryDelete:
		q.token = s.tokens.add(ref{query: q})
		h.machine.DeleteRecords(q.Offset, q.token, &s.ready)
		s.execute(h)
		if !q.over() {
			s.waitAtMost(q.Timeout, q, new(deadline))
		}
		return
	}
	close(q.done)
}

func (q *Query) acked(a replica.Ack) {
	q.Code, q.LogStart, q.token = a.Code, a.LogStart, 0
	close(q.done)
}

func (q *Query) over() bool { return q.token == 0 }

// timeOut fails a deletion. The log start offset is not rolled back.
func (q *Query) timeOut(s *Shard) {
	s.tokens.take(q.token)
	q.Handle.machine.ForgetDelete(q.token)
	q.acked(replica.Ack{Code: kafka.ErrRequestTimedOut, LogStart: -1})
}
