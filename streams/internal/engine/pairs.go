package engine

import (
	"bytes"
	"slices"
)

// A row that changes within its group is two records in the repartition topic of a grouped table:
// the removal of the old value, and the addition of the new value. Every release reads that format.
// A task processes such a pair in one step, so that the aggregate always includes the row.
//
// The addition is the next record of the same producer. Batches of other producers can be stored
// between the two records. The task then processes those batches too before Work returns, so a
// commit never separates a pair that was processed in one step. Processing the two records
// separately gives the same aggregate, with one more update. In a Packed source, the addition is the next row of
// the same pack.

// The last byte of each value in a Signed source.
const (
	Removal  = 0
	Addition = 1
)

func hasSign(m *Message, sign byte) bool {
	return !m.Skip && len(m.Value) > 0 && m.Value[len(m.Value)-1] == sign
}

// partner returns the addition that forms a pair with the first record of a source, or nil. wait
// reports that the addition may still arrive.
func (t *Task) partner(in *input) (addition *Message, wait bool) {
	m := in.first()
	if !in.signed || t.Traced || !hasSign(m, Removal) { // a rejection must be traced to one record
		return nil, false
	}
	if in.packed {
		in.peeked = in.pack
		in.peeked.next()
		if in.peeked.err == nil && completes(&in.peeked.row, m) {
			return &in.peeked.row, false
		}
		return nil, false
	}
	rest := in.queue[in.head+1:]
	for i := range rest {
		if next := &rest[i]; next.Producer == m.Producer {
			if completes(next, m) {
				return next, false
			}
			return nil, false
		}
	}
	if t.unfinished() != nil { // the task must not stop here
		return nil, false
	}
	if in.waitingSince == 0 {
		in.waitingSince = t.Wall
	}
	return nil, t.Wall-in.waitingSince < t.PairWaitMs
}

// completes reports whether next is the addition for a removal.
func completes(next, removal *Message) bool {
	return hasSign(next, Addition) && next.Time == removal.Time && bytes.Equal(next.Key, removal.Key) && slices.EqualFunc(next.Headers, removal.Headers, sameHeader)
}

func sameHeader(a, b Header) bool { return a.Key == b.Key && bytes.Equal(a.Value, b.Value) }

// stepPair processes the first record of a source together with its addition. If that fails, it
// leaves both records queued and returns false, so that the failure is attributed to one of them.
func (t *Task) stepPair(in *input, addition *Message) (done bool, err error) {
	removal := in.first()
	if !ValidTime(removal.Time) {
		return false, nil
	}
	t.begin(in, addition)
	t.Replaced = removal.Value
	failure, err := t.process(in)
	t.Replaced = nil
	if failure != nil && Blameless(failure.Err) {
		failure.Message = *addition
		return false, *failure
	}
	if failure != nil || err != nil {
		return false, err
	}
	if in.packed {
		in.pack = in.peeked
	} else {
		addition.Skip, in.paired = true, max(in.paired, addition.Offset)
	}
	t.Stats.Processed++
	return true, t.finish(in, in.first())
}

// unfinished returns a source whose offset is between the records of a processed pair, or nil.
func (t *Task) unfinished() *input {
	for _, in := range t.inputs {
		if in.paired > 0 && in.next <= in.paired {
			return in
		}
	}
	return nil
}
