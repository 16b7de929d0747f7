package due

import (
	"maps"
	"slices"
	"time"

	"github.com/moldau/moldau/broker/kafka"
	"github.com/moldau/moldau/linearizability/history"
)

// absentAfter is the time without a fetch after which a client no longer counts as a reader of a partition.
const absentAfter = 5 * time.Second

// Readers follows the consumers and the share groups of each partition. The zero value has none.
type Readers struct {
	partitions map[history.TopicPartition]*audience
}

// audience holds the readers of one partition.
type audience struct {
	consumers map[string]*consumer
	groups    map[string]*queue
}

type consumer struct {
	fetchedAt int64
	position  int64
	committed bool // read_committed
	advances  int
	resetAt   int64 // the offset after the highest position that was out of range
}

// queue is a share group.
type queue struct {
	fetchedAt  int64
	end        int64 // the offset after the highest delivered record
	deliveries int
	unfinished map[int64]delivery
	finished   map[int64]bool
}

// delivery is the state of a record that a share group has received.
type delivery struct {
	left int16 // the deliveries that certainly remain
	op   int64 // the latest operation that has locked the record
}

// Take records a completed operation.
func (r *Readers) Take(op *history.Op) {
	switch op.Kind {
	case history.KindFetch, history.KindPoll:
		a := r.audienceOf(op)
		if a.consumers[op.Client] == nil {
			a.consumers[op.Client] = &consumer{}
		}
		a.consumers[op.Client].take(op)
	case history.KindShareFetch, history.KindShareAck:
		a := r.audienceOf(op)
		if a.groups[op.Share.Group] == nil {
			a.groups[op.Share.Group] = &queue{unfinished: map[int64]delivery{}, finished: map[int64]bool{}}
		}
		a.groups[op.Share.Group].take(op)
	}
}

func (r *Readers) audienceOf(op *history.Op) *audience {
	if r.partitions == nil {
		r.partitions = map[history.TopicPartition]*audience{}
	}
	key := history.TopicPartition{Topic: op.Topic, Partition: op.Partition}
	if r.partitions[key] == nil {
		r.partitions[key] = &audience{consumers: map[string]*consumer{}, groups: map[string]*queue{}}
	}
	return r.partitions[key]
}

func (c *consumer) take(op *history.Op) {
	read := op.Read
	c.fetchedAt, c.committed, c.position = op.Return, read.Committed, max(read.Position, read.Next)
	if n := len(read.Records); n > 0 {
		c.position = max(c.position, read.Records[n-1].Offset+1)
	}
	// Retention can overtake a consumer that waits for room in its responses, or in the cache of tiered records.
	overtaken := op.Code == int16(kafka.ErrOffsetOutOfRange) && read.Position >= c.resetAt
	if overtaken {
		c.resetAt = read.Position + 1
	}
	if overtaken || c.position > read.Position {
		c.advances++
	}
}

func (q *queue) take(op *history.Op) {
	fetch := op.Kind == history.KindShareFetch
	if fetch {
		q.fetchedAt = op.Return
	}
	if fetch && op.Outcome == history.OutcomeMaybe { // a lost response counts toward the delivery limit
		for offset, d := range q.unfinished { //det:ok entries are independent
			q.unfinished[offset] = delivery{d.left - 1, d.op}
		}
	}
	for _, r := range op.Share.Records {
		switch {
		case op.Outcome == history.OutcomeFailed, q.finished[r.Offset]:
		case r.Ack.Completes() || r.Count >= op.Share.Limit:
			q.finished[r.Offset] = true
			delete(q.unfinished, r.Offset)
		case fetch: // a request that the client has already abandoned may take one more delivery
			q.unfinished[r.Offset] = delivery{op.Share.Limit - r.Count - 1, op.ID}
		case r.Ack == history.ShareRenew:
			q.unfinished[r.Offset] = delivery{q.unfinished[r.Offset].left, op.ID}
		}
		if fetch {
			q.end = max(q.end, r.Offset+1)
			q.deliveries++
		}
	}
}

// Readers adds the deliveries that the leader l of a partition owes at a time of the history.
func (t *Tasks) Readers(r *Readers, key history.TopicPartition, l *Log, now int64, groupSettings func(group string) Settings) {
	a := r.partitions[key]
	if a == nil {
		return
	}
	start := l.Start
	if l.Remote != nil {
		start = l.Remote.Start
	}
	for _, name := range slices.Sorted(maps.Keys(a.consumers)) {
		c, end := a.consumers[name], l.HighWatermark
		if c.committed {
			end = l.LastStable
		}
		if now-c.fetchedAt < int64(absentAfter) && max(c.position, start) < end {
			t.add(Delivery, 0, "%s has records for %s, which keeps fetching but has advanced only %d times", l.Name, name, c.advances)
		}
	}
	for _, name := range slices.Sorted(maps.Keys(a.groups)) {
		q, set := a.groups[name], groupSettings(name)
		if now-q.fetchedAt >= int64(absentAfter) {
			continue
		}
		wait := set.Number("share.record.lock.duration.ms")
		if backoff := set.Number("moldau.share.redelivery.backoff.ms"); backoff > 0 {
			wait += max(backoff, set.Number("moldau.share.redelivery.backoff.max.ms"))
		}
		if l.stores(max(q.end, start), l.LastStable) {
			t.add(Delivery, wait, "%s has records for share group %q, which has received only %d", l.Name, name, q.deliveries)
		}
		for _, offset := range slices.Sorted(maps.Keys(q.unfinished)) {
			if d := q.unfinished[offset]; d.left > 0 && offset >= start && l.stores(offset, offset+1) {
				t.add(Redelivery, wait, "%s must deliver offset %d to share group %q again after op %d", l.Name, offset, name, d.op)
			}
		}
	}
}

// stores reports whether a read finds a record with an offset from from to end-1. The objects serve the offsets
// below the start of the local log.
func (l *Log) stores(from, end int64) bool {
	return hasRecord(l.Segments, max(from, l.Start), end) || l.Remote != nil && hasRecord(l.Remote.Objects, from, min(end, l.Start))
}

func hasRecord(segments []Segment, from, end int64) bool {
	return slices.ContainsFunc(segments, func(s Segment) bool {
		return slices.ContainsFunc(s.Records, func(r Record) bool { return from <= r.Offset && r.Offset < end })
	})
}
