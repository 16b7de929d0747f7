package exec

import (
	"encoding/binary"
	"fmt"

	"github.com/moldau/moldau/sql/internal/plan"
	"github.com/moldau/moldau/sql/internal/setting"
	"github.com/moldau/moldau/streams"
)

// findRelied records the scans whose records must be in the partitions of their keys, because a join or
// a pull query looks for them there. relied reports whether an operator above n does that.
func (b *builder) findRelied(n plan.Node, relied bool) {
	relied = relied || b.q.State != nil && b.q.State.Node == n
	switch n := n.(type) {
	case *plan.Scan:
		b.relied[n] = relied && n.KeyLen > 0 && !n.Source.Windowed()
	case *plan.Join:
		relied = true
	case *plan.Repartition:
		relied = false
	case *plan.Aggregate:
		relied = relied && !n.Repartition
	case *plan.Rank:
		relied = relied && !n.Repartition
	}
	for _, input := range n.Inputs() {
		b.findRelied(input, relied)
	}
}

// placementCheck returns a function that reports the first record of a scan that another partitioner
// has placed.
func (b *builder) placementCheck(n *plan.Scan) func(streams.Task, *streams.Origin) {
	relied, reported := b.relied[n], false
	return func(task streams.Task, o *streams.Origin) {
		if !relied || o.Key == nil || task.Placed(o.Key) || reported {
			return
		}
		reported = true
		err := fmt.Errorf("the keys of the topic %s are not in the partitions that Kafka's default partitioner chooses, so joins and lookups can miss rows: "+
			"SET '%s'='true' before the query, or fill a new topic with that partitioner (in librdkafka, partitioner=murmur2_random)", o.Topic, setting.Repartition)
		b.report(Problem{Kind: Misplaced, Query: b.query, Offset: -1, Err: err})
	}
}

// newestOnly drops the updates of a table that are older than an earlier update of their key. The updates
// of one key may come from several partitions, so their order of arrival means nothing.
func newestOnly(f flow, n *plan.Repartition) flow {
	store := streams.RawStore{Name: n.Name + "-times"}
	return f.then(func(task streams.Task, next func(record)) func(record) {
		times := task.Open(store)
		var key, value []byte
		return func(r record) {
			key = appendKey(key[:0], r.row[:n.Prefix()])
			if newest, _ := binary.Varint(times.Get(key)); !r.nokey && r.time >= newest {
				value = binary.AppendVarint(value[:0], r.time)
				times.Put(key, value)
				next(r)
			}
		}
	}, store)
}
