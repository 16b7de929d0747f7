package replica

import (
	"github.com/moldau/moldau/broker/kafka"
	"github.com/moldau/moldau/broker/storage/seglog"
	"github.com/moldau/moldau/clock"
	"github.com/moldau/moldau/internal/base/ring"
)

// With durability `os`, requests do not wait for a sync unless the topic configures one.
// flush.messages syncs the log after that many records, and the batches that trigger the sync count
// as stored only when it completes. As in Kafka, flush.messages=1 therefore makes each
// acknowledgement mean stable storage on every in-sync replica that was counted. flush.ms syncs the
// log at that interval, and no request waits for it.

// flushState holds the syncs that the topic's configuration has requested.
type flushState struct {
	points ring.Ring[flushPoint]
	end    int64      // one past the last offset that the latest requested sync covers
	at     clock.Mono // when that sync was requested
	owed   int64      // the end of the log when its durability changed to `sync`, or 0
}

// flushPoint is a sync that flush.messages triggered.
type flushPoint struct {
	from int64 // offsets from here do not count as stored until the log is durable up to upTo
	upTo int64
}

// flushAppended requests a sync if the batches from base reach flush.messages.
func (r *Replica) flushAppended(now Times, base int64, ready *Ready) {
	if n := r.cfg.FlushMessages; n > 0 && r.cfg.Durability == kafka.DurabilityOS && r.unflushed() >= n {
		*r.flushes.points.Push() = flushPoint{from: base, upTo: r.log.Next()}
		r.flush(now, ready)
	}
}

// flushDue requests a sync if flush.ms has elapsed.
func (r *Replica) flushDue(now Times, ready *Ready) {
	if ms := r.cfg.FlushMs; ms > 0 && r.cfg.Durability == kafka.DurabilityOS && r.writable() &&
		r.unflushed() > 0 && now.Mono.Sub(r.flushes.at).Milliseconds() >= ms {
		r.flush(now, ready)
	}
}

// flushOwed requests a sync of the records that were written before the durability changed to `sync` (rule K6).
func (r *Replica) flushOwed(now Times, ready *Ready) {
	if r.owesSync() && r.writable() && r.flushes.end < r.flushes.owed {
		r.flush(now, ready)
	}
}

func (r *Replica) owesSync() bool { return r.durable < r.flushes.owed }

// unflushed returns the number of records that no completed or requested sync covers.
func (r *Replica) unflushed() int64 { return r.log.Next() - max(r.flushes.end, r.durable) }

func (r *Replica) flush(now Times, ready *Ready) {
	r.flushes.end, r.flushes.at = r.log.Next(), now.Mono
	ready.Ops = append(ready.Ops, seglog.Op{Kind: seglog.OpSync})
}

// flushesDone removes the flush points that D has passed.
func (r *Replica) flushesDone() {
	for r.flushes.points.Len() > 0 && r.flushes.points.Front().upTo <= r.durable {
		r.flushes.points.PopFront()
	}
}

// discardFlushes removes the flush points of records that are no longer in the log. Their sync
// operations may have been dropped with the records.
func (r *Replica) discardFlushes(end int64) {
	r.flushes.end = 0
	r.flushes.owed = min(r.flushes.owed, end)
	for r.flushes.points.Len() > 0 && r.flushes.points.Back().upTo > end {
		r.flushes.points.PopBack()
	}
}
