package engine

// Stages is what Flush returns, for a commit without a transaction. Such a commit may end at any point, and
// the records since the last one are then processed again, with its clocks. So that this loses nothing,
// each stage must be durable before the next one is written.
type Stages struct {
	// Before is written before the offsets are committed. First comes the output, which the state may
	// say was sent. Then come new values, and then deletions: what one store forgets may have gone into another.
	Before [3][]Message
	// After is written when the offsets are committed. It deletes windows that have closed, and sessions
	// that were merged. With the old clocks they would open again, and count from nothing.
	After []Message
}

// Stage adds the messages of a Flush to stages. They are valid as Output's are.
func (t *Task) Stage(to *Stages) {
	to.Before[0] = append(to.Before[0], t.Output()...)
	for _, spec := range t.Sub.Stores {
		s := t.stores[spec.Name]
		for _, m := range s.changes(nil, t.Partition) {
			switch {
			case m.Value != nil || spec.Kind == Versioned: // there, a deletion is one more version
				to.Before[1] = append(to.Before[1], m)
			case s.cells[string(m.Key)].expired:
				to.After = append(to.After, m)
			default:
				to.Before[2] = append(to.Before[2], m)
			}
		}
	}
}
