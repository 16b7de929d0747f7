package engine

import "encoding/binary"

// Stages is what Flush returns, for a commit without a transaction. Such a commit may end at any point, and
// the records since the last one are then processed again, with its clocks. So that this loses nothing,
// each stage must be durable before the next one is written.
type Stages struct {
	// Before is written before the offsets are committed. Effects come before their causes, since a store that
	// has a change may not pass it on again: first the output, then the stores by their Depth. Of
	// each depth, new values come before deletions: what one store forgets may have gone into another.
	Before [][]Message
	// After is written when the offsets are committed. It deletes what has expired, which the
	// old clocks would need: a window would open again, and count from nothing.
	After []Message
}

func (s *Stages) add(stage int, messages ...Message) {
	for len(s.Before) <= stage {
		s.Before = append(s.Before, nil)
	}
	s.Before[stage] = append(s.Before[stage], messages...)
}

// Stage adds the messages of a Flush to stages. They are valid as Output's are.
func (t *Task) Stage(to *Stages) {
	to.add(0, t.Output()...)
	for _, spec := range t.Sub.Stores {
		s, values, deletions := t.stores[spec.Name], 1+2*spec.Depth, 2+2*spec.Depth
		for _, w := range s.closed {
			if !w.cell.expired { // the record that closed it has failed
				continue
			}
			m := Message{Topic: spec.Topic, Partition: t.Partition, Key: w.cell.key(), Time: t.StreamTime, cause: w.cause}
			if !w.cell.stored { // changes leaves it out
				to.After = append(to.After, m)
			}
			m.Time, m.Value = int64(binary.BigEndian.Uint64(w.value)), w.value[8:]
			to.add(values, m)
		}
		for _, m := range s.changes(nil, t.Partition) {
			switch {
			case m.Value != nil || spec.Kind == Versioned: // there, a deletion is one more version
				to.add(values, m)
			case s.cells[string(m.Key)].expired:
				to.After = append(to.After, m)
			default:
				to.add(deletions, m)
			}
		}
	}
}

// Expire deletes a key that is needed if the work since the last commit is done again.
func (s *Store) Expire(key []byte) {
	s.Put(key, nil)
	s.last.expired = true
}

// closedWindow is the last value of a window that has changed and expired since the last commit.
type closedWindow struct {
	cell  *cell
	value []byte
	cause Cause
}

// ExpireWindow is Expire for an aggregate. Its last value is written, too. Behind a join whose stores
// were written, results come in another order the second time, and some of them are then too late.
func (s *Store) ExpireWindow(key []byte) {
	if c := s.cell(key); c.changed && c.value != nil {
		s.closed = append(s.closed, closedWindow{c, c.value, c.cause})
	}
	s.Expire(key)
}
