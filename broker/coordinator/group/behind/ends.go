package behind

// endsMax is the maximum number of end offsets remembered per partition.
const endsMax = 16

// ends is the history of a partition's end offset. Offsets and times both increase from one entry
// to the next.
type ends []seenEnd

// seenEnd is an end offset with the first and last times at which it was seen, in wall
// milliseconds.
type seenEnd struct{ end, first, last int64 }

// last returns the latest end offset.
func (e ends) last() (end int64, known bool) {
	if len(e) == 0 {
		return 0, false
	}
	return e[len(e)-1].end, true
}

// idle reports whether the latest end offset has been seen more than once.
func (e ends) idle() bool { return len(e) > 0 && e[len(e)-1].last > e[len(e)-1].first }

// add records an end offset. An offset below the previous offset means that the log was truncated,
// so the history no longer applies.
func (e *ends) add(now, end int64) {
	if n := len(*e); n > 0 && end <= (*e)[n-1].end {
		if end == (*e)[n-1].end {
			(*e)[n-1].last = now
			return
		}
		*e = (*e)[:0]
	}
	*e = append(*e, seenEnd{end, now, now})
	if len(*e) <= endsMax {
		return
	}
	kept := (*e)[:0]
	for i, seen := range *e { // keep older entries at a lower resolution
		if i > endsMax/2 || i%2 == 0 {
			kept = append(kept, seen)
		}
	}
	*e = kept
}

// forget drops the entries that are irrelevant to records at or after below. Of the entries that
// are not past that offset, it keeps only the last.
func (e *ends) forget(below int64) {
	n := 0
	for n+1 < len(*e) && (*e)[n+1].end <= below {
		n++
	}
	*e = (*e)[n:]
}

// passed returns the interval (after, before] in which the end offset passed offset, which must be
// below the latest end offset. after is 0 if it is unknown.
func (e ends) passed(offset int64) (after, before int64) {
	for _, seen := range e {
		if seen.end > offset {
			return after, seen.first
		}
		after = seen.last
	}
	return after, after
}
