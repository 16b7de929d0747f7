package exec

import (
	"encoding/binary"

	"github.com/moldau/moldau/sql/internal/plan"
	"github.com/moldau/moldau/sql/internal/row"
	"github.com/moldau/moldau/streams"
)

// OVER and DISTINCT depend on the order of rows, but repartitions, unions and joins mix partitions in any
// order. With Rules.Ordered, each row therefore has a position, and waits until the watermark passes it.
//
//	row of a source: latest time in its partition so far | number of the scan | partition | offset
//	any other row:   timestamp | columns
//
// The rows of one partition thus keep their order, even if their timestamps do not. The position of the
// current row is in builder.position. Between two Transforms, it is an additional column.

// Mixes reports whether the rows of a stream can arrive in another order in a replay.
func Mixes(n plan.Node) bool {
	switch n := n.(type) {
	case *plan.Scan, *plan.Over: // an Over restores the order
		return false
	case *plan.Project, *plan.Filter, *plan.Expand:
		return Mixes(n.Inputs()[0])
	case *plan.Join:
		return n.Method != plan.StreamTable || Mixes(n.Left)
	}
	return true
}

// ordered returns the input of an Over or a Distinct. If positions is set, its rows have positions in any case.
func (b *builder) ordered(input plan.Node, name string, positions bool) flow {
	switch shape := input.Out(); {
	case b.env.Rules.Ordered && Mixes(input):
		return b.takePositions(b.addPositions(b.positioned(input), shape, false).Sequence(name+"-waiting", func(r row.Row) (int64, []byte) {
			position := r[len(r)-1].Bytes()
			return int64(binary.BigEndian.Uint64(position)), position[8:]
		}), shape)
	case positions:
		return b.positioned(input)
	}
	return b.flow(input)
}

// distinctInput returns the input of a Distinct. Its order determines only the timestamps of the results.
func (b *builder) distinctInput(n *plan.Distinct) flow {
	switch shape := n.Input.Out(); {
	case b.needs[n].times:
		return b.ordered(n.Input, n.Name, false)
	case b.needs[n].history:
		return rows(b, b.inOrder(n, n.Name, b.stream(b.flow(n.Input), shape, false)), len(shape.Columns), same)
	}
	return b.flow(n.Input)
}

// positioned is like flow, but sets the position of each row.
func (b *builder) positioned(n plan.Node) flow {
	if n.Out().Table {
		return b.flow(n).then(b.positionByColumns(n.Out()))
	}
	switch n := n.(type) {
	case *plan.Scan:
		return b.scan(n).then(b.positionByOffset())
	case *plan.Project:
		return b.positioned(n.Input).then(b.project(n))
	case *plan.Filter:
		return b.positioned(n.Input).then(b.filter(n))
	case *plan.Expand:
		return b.positioned(n.Input).then(b.expand(n))
	case *plan.Over:
		return b.over(n, b.ordered(n.Input, n.Name, true))
	case *plan.Distinct:
		return b.distinct(n, b.ordered(n.Input, n.Name, true))
	case *plan.Repartition:
		s := b.addPositions(b.positioned(n.Input), &n.Shape, n.Like != nil)
		return b.takePositions(b.repartition(s.With(b.repartitionCodec(n), b.positionCodec(&n.Shape)), n.Name), &n.Shape)
	case *plan.Union:
		var all []stream
		for _, branch := range n.Branches {
			all = append(all, b.addPositions(b.positioned(branch), &n.Shape, false))
		}
		return b.takePositions(all[0].Merge(all[1:]...), &n.Shape)
	}
	return b.flow(n).then(b.positionByColumns(n.Out()))
}

func (b *builder) positionByOffset() stage {
	b.scans++
	scan := b.scans
	return func(task streams.Task, next func(record)) func(record) {
		var p []byte
		return func(r record) {
			origin := task.Origin()
			p = binary.BigEndian.AppendUint64(p[:0], uint64(max(r.time, task.Reached())))
			p = binary.BigEndian.AppendUint16(p, scan)
			p = binary.BigEndian.AppendUint32(p, uint32(origin.Partition))
			p = binary.BigEndian.AppendUint64(p, uint64(origin.Offset))
			b.position = p
			next(r)
		}
	}
}

func (b *builder) positionByColumns(shape *plan.Shape) stage {
	codec := b.arena.codecOf(shape)
	codec.key = true
	return func(_ streams.Task, next func(record)) func(record) {
		var p []byte
		return func(r record) {
			p = codec.append(binary.BigEndian.AppendUint64(p[:0], uint64(r.time)), r.row)
			b.position = p
			next(r)
		}
	}
}

// positionCodec returns the codec for the rows of addPositions.
func (b *builder) positionCodec(shape *plan.Shape) rowCodec {
	c := b.arena.codecOf(shape)
	c.width, c.positions = c.width+1, append([]int{c.width}, c.positions...)
	return c
}

// addPositions is like builder.stream, but appends the position to each row.
func (b *builder) addPositions(f flow, shape *plan.Shape, joining bool) stream {
	width := len(shape.Columns)
	return b.stream(f.then(func(_ streams.Task, next func(record)) func(record) {
		out := make(row.Row, width+1)
		return func(r record) {
			copy(out, r.row)
			out[width], r.row = row.Bytes(b.position), out
			next(r)
			releaseRow(out)
		}
	}), shape, joining).With(b.keyCodec(shape), b.positionCodec(shape))
}

// takePositions is the inverse of addPositions.
func (b *builder) takePositions(s stream, shape *plan.Shape) flow {
	width := len(shape.Columns)
	return rows(b, s, width+1, same).then(func(_ streams.Task, next func(record)) func(record) {
		return func(r record) {
			b.position, r.row = r.row[width].Bytes(), r.row[:width]
			next(r)
		}
	})
}
