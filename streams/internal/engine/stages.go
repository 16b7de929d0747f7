package engine

import "encoding/binary"

// Stages is the result of a Flush, ordered for a commit without a transaction. Such a commit can be
// interrupted at any point. The records since the previous commit are then processed again, with
// the clocks of that commit. To lose no data, each stage must be durable before the next stage is
// written.
type Stages struct {
	// Before is written before the offsets are committed. Effects precede their causes, because a
	// store that already has a change may not forward it again. The output comes first, followed by
	// the stores in order of Depth. Within a depth, new values precede deletions, because an entry
	// that one store deletes may have moved to another store.
	Before [][]Message
	// After is written after the offsets are committed. It deletes expired entries, which the old
	// clocks would still need. Without them, a window would reopen and count from zero.
	After []Message
}

func (s *Stages) add(stage int, messages ...Message) {
	for len(s.Before) <= stage {
		s.Before = append(s.Before, nil)
	}
	s.Before[stage] = append(s.Before[stage], messages...)
}

// Stage adds the messages of a Flush to the stages. The messages are valid as long as the result of
// Output is.
func (t *Task) Stage(to *Stages) {
	t.checkDrained()
	to.add(0, t.Output()...)
	for _, spec := range t.Sub.Stores {
		s, values, deletions := t.stores[spec.Name], 1+2*spec.Depth, 2+2*spec.Depth
		for _, w := range s.closed {
			if !w.cell.expired { // the record that closed it failed
				continue
			}
			m := Message{Topic: spec.Topic, Partition: t.Partition, Key: w.cell.key(), Time: t.StreamTime, cause: w.cause}
			if !w.cell.stored { // changes omits it
				to.After = append(to.After, m)
			}
			m.Time, m.Value, m.Headers = int64(binary.BigEndian.Uint64(w.value)), w.value[8:], w.headers
			to.add(values, m)
		}
		for _, m := range s.changes(nil, t.Partition) {
			switch {
			case m.Value != nil || spec.Kind == Versioned: // in a versioned store, a deletion is a version
				to.add(values, m)
			case s.cell(m.Key).expired:
				to.After = append(to.After, m)
			default:
				to.add(deletions, m)
			}
		}
	}
}

// Expire deletes a key that would be needed if the work since the last commit were repeated.
func (s *Store) Expire(key []byte) {
	s.Put(key, nil)
	s.last.expired = true
}

// closedWindow is the last value of a window that both changed and expired since the last commit.
type closedWindow struct {
	cell    *cell
	value   []byte
	cause   Cause
	headers []Header
}

// ExpireWindow is Expire for an aggregate, and also writes the aggregate's last value. If the
// stores of an upstream join were already written, its results arrive in a different order on
// reprocessing, and some of them are then late.
func (s *Store) ExpireWindow(key []byte) {
	if c := s.cell(key); c.changed && c.value != nil {
		s.closed = append(s.closed, closedWindow{c, c.value, c.cause, c.headers})
	}
	s.Expire(key)
}
