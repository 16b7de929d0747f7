package exec

import (
	"encoding/binary"
	"slices"

	"github.com/moldau/moldau/sql/internal/ast"
	"github.com/moldau/moldau/sql/internal/catalog"
	"github.com/moldau/moldau/sql/internal/plan"
	"github.com/moldau/moldau/sql/internal/row"
	"github.com/moldau/moldau/streams"
)

// The joins of tables in streams combine their sides in order of arrival, and skip outdated results. If a
// stream joins the result, it needs every row that the result has had. Both sides then send their updates
// through one topic, where they are matched in timestamp order.
//
//	left, right ── by the right key ──► InOrder, match ── by the left key ──► InOrder, drop outdated ──► table
//
// The messages in both topics have these positions:
const (
	updateKind    = iota
	updateKey     // the encoded key of the left row
	updateVersion // orders the updates of a left row, whose results can come from several tasks
	updateRow     // the encoded row, or NULL for a deletion
	updateWidth
)

// The kinds of updates. The first two are also the prefixes of their keys in the matcher's store.
const (
	leftUpdate  = iota
	rightUpdate // has no updateKey and no updateVersion
	leftMoved   // the left row has another foreign key now
)

// counterKey is the key of the one number in a store.
var counterKey = []byte{0xff}

// raise sets the number in a store to the result of f, and returns it.
func raise(state streams.RawState, f func(int64) int64) int64 {
	n, _ := binary.Varint(state.Get(counterKey))
	n = f(n)
	state.Put(counterKey, binary.AppendVarint(nil, n))
	return n
}

// losesHistory reports whether joinTables is unfit for a join of tables whose history is needed.
func losesHistory(n *plan.Join) bool { return n.Table && repartitions(n) }

func (b *builder) joinWithHistory(n *plan.Join) streams.Table[row.Row, row.Row] {
	messages := b.arena.plainCodec(updateWidth)
	updates := b.leftUpdates(n).Merge(b.rightUpdates(n)).With(b.keyCodec(n.Right.Out()), messages)
	results := b.match(n, b.inOrder(n, n.Name+"-updates", updates.Repartition(n.Name+"-updates", 0))).With(b.partitionCodec(n.LeftLike, &n.Shape), messages)
	store, codec := streams.RawStore{Name: n.Name + "-newest"}, b.arena.codecOf(&n.Shape)
	return streams.Transform(b.inOrder(n, n.Name+"-results", results.Repartition(n.Name+"-results", 0)), func(task streams.Task, emit func(item)) func(item) {
		versions := task.Open(store)
		return func(it item) {
			m := it.Value
			if n.Method == plan.ForeignKey {
				if newest, _ := binary.Varint(versions.Get(m[updateKey].Bytes())); m[updateVersion].Int() < newest {
					return
				}
				versions.Put(m[updateKey].Bytes(), binary.AppendVarint(nil, m[updateVersion].Int()))
			}
			it.Value, it.Null = codec.unpack(m[updateRow]), m[updateRow].IsNull()
			emit(it)
		}
	}, store).With(b.keyCodec(&n.Shape), codec).ToTable(n.Name)
}

// pack returns the encoding of a row as a value, or NULL for nil.
func (c rowCodec) pack(r row.Row) row.Value {
	if r == nil {
		return row.Null
	}
	encoded, _ := c.Encode(r) // never fails
	return row.Bytes(encoded)
}

// unpack is the inverse of pack.
func (c rowCodec) unpack(v row.Value) row.Row {
	if v.IsNull() {
		return nil
	}
	return c.mustDecode(v.Bytes())
}

// sides returns the replaced row and the new row of a record of table.changes. Either may be nil.
func sides(change item) (before, after row.Row) {
	if !change.NoKey {
		before = change.Key
	}
	if !change.Null {
		after = change.Value
	}
	return before, after
}

func (b *builder) leftUpdates(n *plan.Join) stream {
	keys, codec, foreign := b.keyCodec(&n.Shape), b.arena.codecOf(n.Left.Out()), b.compile(n.Foreign)
	partner := func(r row.Row) row.Row {
		if n.Method != plan.ForeignKey {
			return r[:n.Prefix()]
		}
		key := b.arena.row(len(foreign))
		evaluate(key, foreign, r)
		return key
	}
	store := streams.RawStore{Name: n.Name + "-version"}
	return streams.Transform(b.table(n.Left).ascending(n.Name+"-left-ascending").changes(), func(task streams.Task, emit func(item)) func(item) {
		state := task.Open(store)
		return func(change item) {
			before, after := sides(change)
			version := row.Int(raise(state, func(v int64) int64 { return v + 1 }))
			send := func(kind int64, of row.Row, packed row.Value) {
				emit(item{Key: partner(of), Value: row.Row{row.Int(kind), keys.pack(of), version, packed}, Time: change.Time})
			}
			if before != nil && after != nil && !partner(before).Equal(partner(after)) {
				send(leftMoved, before, row.Null)
			}
			if after != nil {
				send(leftUpdate, after, codec.pack(after))
			} else if before != nil {
				send(leftUpdate, before, row.Null)
			}
		}
	}, store)
}

func (b *builder) rightUpdates(n *plan.Join) stream {
	codec, width := b.arena.codecOf(n.Right.Out()), n.Right.Out().Prefix()
	return streams.Transform(b.table(n.Right).ascending(n.Name+"-right-ascending").changes(), func(_ streams.Task, emit func(item)) func(item) {
		return func(change item) {
			of, after := sides(change)
			if after != nil {
				of = after
			}
			if of == nil || n.Method == plan.ForeignKey && slices.ContainsFunc(of[:width], row.Value.IsNull) { // NULL equals nothing
				return
			}
			emit(item{Key: of[:width], Value: row.Row{row.Int(rightUpdate), row.Null, row.Null, codec.pack(after)}, Time: change.Time})
		}
	})
}

// match keeps the latest update of each row, and emits the results that an update affects.
func (b *builder) match(n *plan.Join, updates stream) stream {
	p, store, messages, keys := b.pairing(n), streams.RawStore{Name: n.Name + "-rows"}, b.arena.plainCodec(updateWidth), b.keyCodec(&n.Shape)
	lefts, rights, results := b.arena.codecOf(n.Left.Out()), b.arena.codecOf(n.Right.Out()), b.arena.codecOf(&n.Shape)
	return streams.Transform(updates, func(task streams.Task, emit func(item)) func(item) {
		state := task.Open(store)
		keep := func(key []byte, m row.Row) {
			if m[updateRow].IsNull() {
				state.Delete(key)
			} else {
				state.Put(key, messages.pack(m).Bytes())
			}
		}
		return func(it item) {
			m, leftPrefix, rightKey := it.Value, appendKey([]byte{leftUpdate}, it.Key), appendKey([]byte{rightUpdate}, it.Key)
			at := raise(state, func(newest int64) int64 { return max(newest, it.Time) }) // InOrder must keep the order of the results
			send := func(left, right row.Row) {
				joined := results.pack(p.result(lefts.unpack(left[updateRow]), rights.unpack(right[updateRow])))
				emit(item{Key: keys.unpack(left[updateKey]), Value: row.Row{row.Null, left[updateKey], left[updateVersion], joined}, Time: at})
			}
			if m[updateKind].Int() != rightUpdate {
				keep(append(leftPrefix, m[updateKey].Bytes()...), m)
				if m[updateKind].Int() == leftUpdate {
					send(m, messages.mustDecode(state.Get(rightKey)))
				}
				return
			}
			keep(rightKey, m)
			alone := n.Kind == ast.RightJoin || n.Kind == ast.FullJoin
			for _, left := range state.Prefixed(leftPrefix) {
				alone = false
				send(messages.mustDecode(left), m)
			}
			if alone {
				send(row.Row{row.Null, keys.pack(it.Key), row.Null, row.Null}, m)
			}
		}
	}, store)
}

// result returns the row of a join of tables, or nil. A missing side is nil.
func (p pairing) result(left, right row.Row) row.Row {
	full := p.n.Kind == ast.FullJoin
	switch {
	case left != nil && right != nil && (full || p.matches(left, right)):
		return p.row(left, right)
	case left != nil && (full || p.n.Kind == ast.LeftJoin):
		return p.row(left, nil)
	case right != nil && (full || p.n.Kind == ast.RightJoin):
		return p.row(nil, right)
	}
	return nil
}

// keepsHistory reports whether joinWithHistory must and can compute a join. It cannot partition windowed
// keys like those of a source.
func keepsHistory(n *plan.Join, needed need) bool {
	return needed.history && losesHistory(n) && n.Window.Type == catalog.NoWindow
}
