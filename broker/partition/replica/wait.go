package replica

import (
	"github.com/moldau/moldau/broker/kafka"
	"github.com/moldau/moldau/internal/base/ring"
)

// wait is a produce request that is appended but not yet acknowledged.
type wait struct {
	base, end  int64 // the batch has offsets base to end-1; base is -1 if the batch is only known to be below end
	token      uint64
	appendTime int64 // returned in the Ack
}

// waitQueue holds waits in ascending order of end. Only a duplicate of a batch that is still in
// flight arrives out of order.
type waitQueue struct {
	ring ring.Ring[wait]
}

func (q *waitQueue) add(w wait) {
	*q.ring.Push() = w
	for i := q.ring.Len() - 1; i > 0 && q.ring.At(i-1).end > w.end; i-- {
		*q.ring.At(i) = *q.ring.At(i - 1)
		*q.ring.At(i - 1) = w
	}
}

// The queues in which requests wait for an ack.
const (
	leaderQueue = iota // acks=1: until the batch is on this leader's disk (rule P5)
	allQueue           // acks=all: until the high watermark passes it
)

// queueOf returns the queue for a request with the given acks, which must not be 0.
func queueOf(acks int8) int {
	if acks == AcksAll {
		return allQueue
	}
	return leaderQueue
}

// reached returns the offset up to which the queue's requests may be acknowledged.
func (r *Replica) reached(queue int) int64 {
	if queue == allQueue {
		return r.hw
	}
	if r.mayBeReplaced() {
		return min(r.committable(), max(r.hw, r.handOver.successorsEnd))
	}
	return r.committable()
}

// release acknowledges the requests that are complete.
func (r *Replica) release(ready *Ready) {
	for i := range r.waits {
		q, end := &r.waits[i].ring, r.reached(i)
		for q.Len() > 0 && q.Front().end <= end {
			r.acknowledge(*q.Front(), ready)
			q.PopFront()
		}
	}
	r.releaseDeletes(ready)
}

func (r *Replica) acknowledge(w wait, ready *Ready) {
	r.handOver.acknowledged = max(r.handOver.acknowledged, w.end)
	if w.base < 0 {
		r.reject(w.token, kafka.ErrDuplicateSequenceNumber, "the batch is already in the log, but its offset is no longer known", ready)
		return
	}
	ready.Acks = append(ready.Acks, Ack{
		Token: w.token, BaseOffset: w.base, LastOffset: w.end - 1, LogAppendTime: w.appendTime, LogStart: r.logStart(),
	})
}

// failWaits fails the requests that wait for offsets at or above from.
func (r *Replica) failWaits(from int64, code kafka.ErrorCode, message string, ready *Ready) {
	for i := range r.waits {
		q := &r.waits[i].ring
		keep := q.Len()
		for keep > 0 && q.At(keep-1).end > from {
			keep--
		}
		for j := keep; j < q.Len(); j++ {
			r.reject(q.At(j).token, code, message, ready)
		}
		for q.Len() > keep {
			q.PopBack()
		}
	}
}

// failAll fails all waiting requests.
func (r *Replica) failAll(code kafka.ErrorCode, message string, ready *Ready) {
	r.failWaits(-1, code, message, ready)
	for r.deletes.Len() > 0 {
		r.reject(r.deletes.Front().token, code, message, ready)
		r.deletes.PopFront()
	}
}

// reject adds an Ack with an error.
func (r *Replica) reject(token uint64, code kafka.ErrorCode, message string, ready *Ready) {
	ready.Acks = append(ready.Acks, Ack{
		Token: token, Code: code, Message: message, BaseOffset: -1, LastOffset: -1, LogAppendTime: -1, LogStart: -1,
	})
}

// waiting returns the number of waiting requests.
func (r *Replica) waiting() int {
	return r.waits[leaderQueue].ring.Len() + r.waits[allQueue].ring.Len() + r.deletes.Len()
}
