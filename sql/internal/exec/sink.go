package exec

import (
	"errors"
	"fmt"

	"github.com/moldau/moldau/sql/internal/catalog"
	"github.com/moldau/moldau/sql/internal/format"
	"github.com/moldau/moldau/sql/internal/plan"
	"github.com/moldau/moldau/sql/internal/row"
	"github.com/moldau/moldau/streams"
)

// RegisterSchemas registers the key schema and the value schema of a source, if its formats use the
// registry. For a source that no query defines, it keeps a schema that is already registered.
func RegisterSchemas(s *catalog.Source, env Env) error {
	if err := s.KeyTarget(env.Registry).Register(s.Derived()); err != nil {
		return err
	}
	return s.ValueTarget(env.Registry).Register(s.Derived())
}

// Writer encodes rows as the records of a source. It is not for concurrent use.
type Writer struct {
	key, value format.Encoder // key is nil for a source without key columns
	arena      *arena
	buffer     []byte
}

// NewWriter returns a Writer for a source. It writes with the latest registered schemas if they can
// hold the columns, so that its keys have the same bytes as the keys of other producers.
func NewWriter(s *catalog.Source, env Env) (*Writer, error) { return newWriter(s, env, true) }

func newWriter(s *catalog.Source, env Env, shared bool) (*Writer, error) {
	key, value := s.KeyTarget(env.Registry), s.ValueTarget(env.Registry)
	key.PreferLatest, value.PreferLatest = shared, shared
	w := &Writer{arena: &arena{}, buffer: make([]byte, 0, 256)}
	var keyErr, valueErr error
	if len(key.Columns) > 0 {
		w.key, keyErr = key.NewEncoder()
	}
	w.value, valueErr = value.NewEncoder()
	return w, errors.Join(keyErr, valueErr)
}

// Encode returns the key and the value of a record.
func (w *Writer) Encode(r *plan.Row) (key, value []byte, err error) {
	if key, err = w.encode(w.key, "key", r.Key); err == nil {
		value, err = w.encode(w.value, "value", r.Value)
	}
	return key, value, err
}

// encode returns nil for a null key or value.
func (w *Writer) encode(e format.Encoder, part string, r row.Row) ([]byte, error) {
	if e == nil {
		return nil, nil
	}
	b, err := e.Append(w.buffer[:0], r)
	if err != nil {
		return nil, fmt.Errorf("cannot encode the %s: %w", part, err)
	}
	if b == nil {
		return nil, nil
	}
	w.buffer = b
	return w.arena.keep(b), nil
}

// EncodeRow returns the key and the value of the record for one row.
func EncodeRow(r *plan.Row, env Env) (key, value []byte, err error) {
	w, err := NewWriter(r.Source, env)
	if err != nil {
		return nil, nil, err
	}
	return w.Encode(r)
}

func gather(into, from row.Row, positions []int) row.Row {
	for i, position := range positions {
		into[i] = from[position]
	}
	return into
}

// errNullKey reports a row that a compacted topic would reject, and that readers of a table would skip.
var errNullKey = errors.New("the key of the result is NULL, so the table cannot store the row")

func (b *builder) sink(n *plan.Sink) {
	w, err := newWriter(n.Source, b.env, n.Shared)
	b.errs = append(b.errs, err)
	f := b.flow(n.Input)
	if n.Timestamp >= 0 {
		f = f.then(b.retime(n))
	}
	s := f(func(_ streams.Task, emit func(item)) func(record) {
		return func(r record) { emit(item{Value: r.row, Time: r.time, Null: r.null, NoKey: r.nokey}) }
	})
	keys, values := make(row.Row, len(n.Key)), make(row.Row, len(n.Value))
	needsKey := n.Source.Kind == catalog.Table && len(n.Key) > 0
	streams.Transform(s, func(task streams.Task, emit func(streams.Item[[]byte, []byte])) func(item) {
		return func(it item) {
			var key, value []byte
			var err error
			if !it.NoKey {
				key, err = w.encode(w.key, "key", gather(keys, it.Value, n.Key))
				if key != nil && n.Source.Windowed() {
					key = appendWindow(key, n.Source.Window, it.Value[n.KeyLen:])
				}
			}
			if key == nil && err == nil && needsKey {
				if !it.Null {
					b.problem(errNullKey)
				}
				task.Drop()
				return
			}
			if !it.Null && err == nil {
				value, err = w.encode(w.value, "value", gather(values, it.Value, n.Value))
			}
			if err != nil {
				task.Fail("encode", recordError(err))
			}
			emit(streams.Item[[]byte, []byte]{Key: key, Value: value, Time: it.Time, NoKey: key == nil, Null: value == nil})
		}
	}).With(rawCodec{}, rawCodec{}).To(n.Source.Topic)
}

// retime sets the timestamps of the results. A record without a value gets the stream time.
func (b *builder) retime(n *plan.Sink) stage {
	timeOf, err := timestampOf(n.Source.TimestampColumn, n.TimestampFormat)
	b.errs = append(b.errs, err)
	return func(task streams.Task, next func(record)) func(record) {
		return func(r record) {
			var err error
			if r.null {
				r.time = max(r.time, task.StreamTime())
			} else if r.time, err = timeOf(r.row[n.Timestamp]); err != nil {
				b.problem(err)
				task.Drop()
				return
			}
			next(r)
		}
	}
}
