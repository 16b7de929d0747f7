package exec

import (
	"errors"
	"fmt"
	"math/bits"
	"slices"

	"github.com/moldau/moldau/sql/internal/catalog"
	"github.com/moldau/moldau/sql/internal/format"
	"github.com/moldau/moldau/streams"
)

// A column has disappeared if the schema of a record lacks it, and an earlier schema in the partition had it. Each task
// commits the fields that it has seen with its offsets, so the check needs no store and no change of the plan.

// columnError is an error of a decoder, with the source that ALTER COLUMN would have to change.
type columnError struct {
	error
	source *catalog.Source
	target format.Target
}

func (e columnError) Unwrap() error { return e.error }

// fieldWatch follows the schemas of the keys or the values in one partition.
type fieldWatch struct {
	fields *format.Fields
	target format.Target
	seen   []*int64 // the words of a format.FieldSet, or -1
	// sampled holds the fields of each catalog.Sample. They also count as seen for all later records, because a
	// partition can have had no record until then, or can have lost it to compaction.
	sampled []format.FieldSet
}

// fieldWatches holds the watches of a source's key and value, if their records have schemas.
type fieldWatches []fieldWatch

// numberName returns the name of a number that a task commits for a source. A replacement keeps the order of the
// sources.
func (b *builder) numberName(kind string, s *catalog.Source) string {
	return fmt.Sprintf("%s:%d", kind, slices.Index(b.q.Sources, s))
}

func (b *builder) watchFields(r *reader, task streams.Task) (watches fieldWatches) {
	s := r.n.Source
	if !b.q.ReadsPrecisely(s) || s.Derived() || s.Key.Sampled {
		return nil
	}
	for part, target := range r.targets {
		w := fieldWatch{fields: r.fields[part], target: target}
		if w.fields == nil {
			continue
		}
		for _, sample := range s.Samples {
			w.sampled = append(w.sampled, w.fields.InEvents(sample.Schema))
		}
		for i := range w.fields.Needed {
			w.seen = append(w.seen, task.Number(fmt.Sprintf("%s:%d:%d", b.numberName("fields", s), part, i)))
		}
		watches = append(watches, w)
	}
	return watches
}

// check stops a task at a column that has disappeared.
func (watches fieldWatches) check(task streams.Task, o *streams.Origin, s *catalog.Source) {
	for i := range watches {
		watches[i].check(task, o, s)
	}
}

func (w *fieldWatch) check(task streams.Task, o *streams.Origin, s *catalog.Source) {
	data := o.Value
	if w.target.Key {
		data = o.Key
	}
	if data == nil {
		return
	}
	present, err := w.fields.Of(data)
	if errors.Is(err, format.ErrUnavailable) { // the decoder reports the other errors
		task.Fail("decode", recordError(err))
	}
	for i, word := range present {
		expected := max(*w.seen[i], 0)
		*w.seen[i] = expected | word
		expected |= w.fields.Renamed(i)
		for j, sampled := range w.sampled {
			if o.Time > s.Samples[j].TimeMs {
				expected |= sampled[i]
			}
		}
		if lost := expected & w.fields.Needed[i] &^ word; lost != 0 {
			missing := w.fields.Missing(i*format.FieldBits + bits.TrailingZeros64(uint64(lost)))
			task.Fail("decode", recordError(columnError{missing, s, w.target}))
		}
	}
}

// unseen returns the needed fields that neither a sample nor a record of the partition has had, or nil.
func (w *fieldWatch) unseen() format.FieldSet {
	set := slices.Clone(w.fields.Needed)
	for i := range set {
		set[i] &^= max(*w.seen[i], 0)
		for _, sampled := range w.sampled {
			set[i] &^= sampled[i]
		}
	}
	if slices.Max(set) == 0 {
		return nil
	}
	return set
}

// checkUnseen stops the scan of a captured table at a column that was declared before any event had it, if compaction
// can since have removed all its events, and the latest event has a new field instead of it.
func (w *fieldWatch) checkUnseen(topic topicReader, s *catalog.Source) {
	unseen := w.unseen()
	if unseen == nil {
		return
	}
	state := topic.state()
	for _, sample := range s.Samples {
		if !state.Compacted || topic.task.Wall()-sample.WallMs <= state.LagMs {
			continue
		}
		for _, missing := range w.fields.Replaced(unseen, sample.Columns, sample.Schema, topic.events().Value) {
			if len(newNames(s, missing)) > 0 {
				topic.task.Fail("decode", recordError(columnError{missing, s, w.target}))
			}
		}
	}
}
