package linearizability

import (
	"cmp"
	"slices"

	"github.com/moldau/moldau/linearizability/history"
)

// shareOrder checks a group with moldau.share.order=key. A record is delivered only after the previous record
// of its key is complete, and that record is not delivered again.
func (r *run) shareOrder(group string, limit int16, lives map[shareKey]*shareLife) {
	for _, p := range r.parts {
		if r.excused(p, p.committed(), 0, r.h.End) {
			continue // the leaders may have had different records
		}
		previous := map[string]history.Record{}
		for _, record := range p.final.records {
			a := r.appends[record.Value]
			if a == nil || a.sent.Key == "" {
				continue
			}
			life := lives[shareKey{group, p, record.Value}]
			if before, ok := previous[a.sent.Key]; ok && life != nil {
				key := shareKey{group, p, before.Value}
				r.shareSuccession(key, before.Offset, cmp.Or(lives[key], &shareLife{}), life.at(record.Offset), limit)
			}
			skipped := life == nil && r.maybeAborted(a)
			if !skipped && r.everyLeaderHad(p, a, record.Offset) {
				previous[a.sent.Key] = record
			}
		}
	}
}

// shareSuccession checks the deliveries of a record against its predecessor, which has the given key and offset.
func (r *run) shareSuccession(key shareKey, offset int64, life *shareLife, next []shareStep, limit int16) {
	for _, f := range next {
		for _, again := range life.at(offset) {
			if again.op == f.op || again.op.Invoke > f.op.Return {
				r.violation("share-out-of-order", []*history.Op{f.op, again.op},
					"group %s received offset %d of %s, and offset %d of the same key with or after it",
					key.group, f.Offset, key.part, offset)
				return
			}
		}
		known := map[shareKey]*shareLife{key: life.until(f.op.Return)}
		if _, complete := r.shareProgress(key, known, limit, f.op.Return); !complete {
			r.violation("share-out-of-order", []*history.Op{f.op},
				"group %s received offset %d of %s before offset %d of the same key was complete",
				key.group, f.Offset, key.part, offset)
			return
		}
	}
}

// at returns the deliveries at one offset. A producer without idempotence may have written the record twice.
func (life *shareLife) at(offset int64) []shareStep {
	return slices.DeleteFunc(slices.Clone(life.fetches), func(f shareStep) bool { return f.Offset != offset })
}

// until returns the steps that had begun at a time.
func (life *shareLife) until(at int64) *shareLife {
	later := func(s shareStep) bool { return s.op.Invoke > at }
	return &shareLife{
		fetches: slices.DeleteFunc(slices.Clone(life.fetches), later),
		acks:    slices.DeleteFunc(slices.Clone(life.acks), later),
	}
}
