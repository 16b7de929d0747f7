package exec

import (
	"bytes"
	"slices"

	"github.com/moldau/moldau/sql/internal/plan"
	"github.com/moldau/moldau/sql/internal/row"
	"github.com/moldau/moldau/streams"
)

// A top-N operator receives one message for each partition that an update of its input affects. The
// key of the message is the partition. Its value has these positions:
const (
	removedSort = iota // the sort key of the row that leaves the partition, or NULL
	addedSort          // the sort key of the row that enters the partition, or NULL
	addedRow           // the encoding of that row
	rankWidth
)

// Its store has two kinds of keys:
const (
	topPrefix = 't' // and the partition: the sort keys and encodings of the first N rows
	rowPrefix = 'r' // and the partition and a sort key: the encoding of a row; only for a table
)

// ranked is a row with its sort key. For a table, the sort key ends with the key of the row.
type ranked struct{ sort, row []byte }

func (b *builder) rank(n *plan.Rank) flow {
	s := b.rankMessages(n).With(b.arena.keyCodec(len(n.PartitionBy)), b.arena.plainCodec(rankWidth))
	if n.Repartition {
		s = b.repartition(s, n.Name)
	}
	s = b.inOrder(n, n.Name, s)
	store, gathers := streams.RawStore{Name: n.Name}, b.mayGather(n, false) && !n.Input.Out().Table
	return func(end ending, stores ...streams.RawStore) stream {
		return gatherIf(gathers, s, streams.Runs{}, func(task streams.Task, emit func(item)) func([]item) {
			r := &ranker{n: n, state: task.Open(store), codec: b.rankCodec(n), next: end(task, emit), out: make(row.Row, len(n.Columns))}
			return r.process
		}, append([]streams.RawStore{store}, stores...)...)
	}
}

// rankCodec returns the codec for the columns of the input that the results use.
func (b *builder) rankCodec(n *plan.Rank) rowCodec {
	return b.arena.codecOf(&plan.Shape{Columns: n.Input.Out().Columns, Used: n.Used[n.Prefix() : len(n.Used)-1]})
}

func (b *builder) rankMessages(n *plan.Rank) stream {
	in, partition, sorter, codec := n.Input.Out(), b.compile(n.PartitionBy), b.sorter(n.OrderBy), b.rankCodec(n)
	fields := [rankWidth][]byte{{}, {}, {}} // never nil; a message is valid until the next one for its position
	message := func(r row.Row, position int) item {
		it := item{Key: b.arena.row(len(partition)), Value: b.arena.row(rankWidth)}
		evaluate(it.Key, partition, r)
		fields[position] = sorter.append(fields[position][:0], r)
		if in.Table {
			fields[position] = appendKey(fields[position], r[:in.Prefix()])
		}
		it.Value[position] = row.Bytes(fields[position])
		if position == addedSort {
			fields[addedRow] = codec.append(fields[addedRow][:0], r)
			it.Value[addedRow] = row.Bytes(fields[addedRow])
		}
		return it
	}
	if !in.Table {
		return b.flow(n.Input)(func(_ streams.Task, emit func(item)) func(record) {
			return func(r record) {
				if !r.null {
					it := message(r.row, addedSort)
					it.Time = r.time
					emit(it)
				}
			}
		})
	}
	return streams.Transform(b.inputTable(n, n.Name).changes(), func(_ streams.Task, emit func(item)) func(item) {
		return func(change item) {
			var list []item
			if !change.NoKey {
				list = append(list, message(change.Key, removedSort))
			}
			if !change.Null {
				list = append(list, message(change.Value, addedSort))
			}
			if len(list) == 2 && list[0].Key.Equal(list[1].Key) {
				list[1].Value[removedSort] = list[0].Value[removedSort]
				list = list[1:]
			}
			for _, it := range list {
				it.Time = change.Time
				emit(it)
			}
		}
	})
}

// ranker maintains the first rows of the partitions of one task.
type ranker struct {
	n             *plan.Rank
	state         streams.RawState
	codec         rowCodec
	next          func(record)
	out           row.Row
	key, value    []byte
	before, after []ranked
	times         []int64 // when each rank last changed in the current run
}

// process applies messages for one partition. For a table, there is only one.
func (r *ranker) process(run []item) {
	r.key = appendKey(append(r.key[:0], topPrefix), run[0].Key)
	r.before = decodeRanked(r.before[:0], r.state.Get(r.key))
	r.after = append(r.after[:0], r.before...)
	r.times = r.times[:0]
	for range min(r.n.N, len(r.before)+len(run)) {
		r.times = append(r.times, run[0].Time)
	}
	for _, it := range run {
		r.apply(it)
	}
	if slices.EqualFunc(r.before, r.after, func(a, b ranked) bool { return bytes.Equal(a.sort, b.sort) && bytes.Equal(a.row, b.row) }) {
		return
	}
	r.value = r.value[:0]
	for _, e := range r.after {
		r.value = row.AppendValue(row.AppendValue(r.value, row.Bytes(e.sort)), row.Bytes(e.row))
	}
	if len(r.after) == 0 {
		r.state.Delete(r.key)
	} else {
		r.state.Put(r.key, r.value)
	}
	r.emit(run[0].Key)
}

// apply updates the list of the first rows.
func (r *ranker) apply(it item) {
	added := ranked{it.Value[addedSort].Bytes(), it.Value[addedRow].Bytes()}
	if !it.Value[removedSort].IsNull() {
		r.after = slices.DeleteFunc(r.after, func(e ranked) bool { return bytes.Equal(e.sort, it.Value[removedSort].Bytes()) })
	}
	// A row outside the list may belong before the added row if the list was full and has lost a row.
	refill := len(r.after) < len(r.before) && len(r.before) == r.n.N && (added.sort == nil || bytes.Compare(added.sort, r.before[r.n.N-1].sort) > 0)
	if added.sort != nil {
		i := len(r.after)
		for i > 0 && bytes.Compare(added.sort, r.after[i-1].sort) < 0 { // among equal rows, the earliest is first
			i--
		}
		r.after = slices.Insert(r.after, i, added)
		r.after = r.after[:min(len(r.after), r.n.N)]
		for ; i < len(r.after); i++ {
			r.times[i] = it.Time
		}
	}
	if r.n.Input.Out().Table {
		r.updateRows(it.Value[removedSort].Bytes(), added, refill)
	}
}

// updateRows applies an update to the stored rows of a partition. If refill is set, it reads the
// first rows again.
func (r *ranker) updateRows(removed []byte, added ranked, refill bool) {
	prefix := slices.Clip(append([]byte{rowPrefix}, r.key[1:]...))
	if removed != nil {
		r.state.Delete(append(prefix, removed...))
	}
	if added.sort != nil {
		r.state.Put(append(prefix, added.sort...), append([]byte{0}, added.row...))
	}
	if !refill {
		return
	}
	r.after = r.after[:0]
	for key, value := range r.state.Prefixed(prefix) {
		if r.after = append(r.after, ranked{key[len(prefix):], value[1:]}); len(r.after) == r.n.N {
			break
		}
	}
}

// emit sends the ranks whose rows have changed.
func (r *ranker) emit(partition row.Row) {
	prefix := r.n.Prefix()
	for i := range max(len(r.before), len(r.after)) {
		deleted := i >= len(r.after)
		if !deleted && i < len(r.before) && bytes.Equal(r.before[i].row, r.after[i].row) {
			continue
		}
		clear(r.out)
		number := row.Int(int64(i + 1))
		r.out[prefix-1] = number // overwritten by the partition if N is 1
		copy(r.out, partition)
		if !deleted {
			copy(r.out[prefix:], r.codec.mustDecode(r.after[i].row))
			r.out[len(r.out)-1] = number
		}
		r.next(record{row: r.out, time: r.times[i], null: deleted})
	}
}

func decodeRanked(list []ranked, b []byte) []ranked {
	for len(b) > 0 {
		var pair [2]row.Value
		for i := range pair {
			var err error
			if pair[i], b, err = row.DecodeValue(b); err != nil {
				panic(stopError{err})
			}
		}
		list = append(list, ranked{pair[0].Bytes(), pair[1].Bytes()})
	}
	return list
}
