package linearizability

import (
	"math"
	"slices"

	"github.com/moldau/moldau/linearizability/history"
)

// shareDrainNs is the time after healing, and after its append, within which a share group must
// have completed a record.
const shareDrainNs = 20e9

// shareDrained checks that the group completed every record for which it had enough time. Unlike
// shareLosses, it does not depend on a start offset that the broker reports.
func (r *run) shareDrained(group string, limit int16, lives map[shareKey]*shareLife) {
	healed, end := r.healed(), slices.IndexFunc(r.events, func(e *history.Event) bool { return e.Kind == history.EventClientsEnd })
	if healed == nil || end < 0 || r.events[end].At < healed.At+shareDrainNs {
		r.note("the clients did not run long enough after healing: group %s need not have completed its records", group)
		return
	}
	for _, p := range r.parts {
		backlog := r.shareBacklog(group, p, lives, r.events[end].At)
		for _, a := range p.appends {
			if a.ack == nil || a.acks != -1 || a.returned() > r.events[end].At-shareDrainNs || a.offset >= backlog {
				continue
			}
			record, _ := p.final.at(a.offset)
			if record == nil || record.Value != a.sent.Value || !r.everyLeaderHad(p, a, a.offset) {
				continue // a leader may no longer have had the record
			}
			count, complete := r.shareProgress(shareKey{group, p, a.sent.Value}, lives, limit, healed.At)
			if !complete {
				r.violation("share-lost", []*history.Op{a.ack}, "group %s never completed offset %d of %s, which was delivered %d of %d times", group, a.offset, p, count, limit)
			}
		}
	}
}

// shareBusyNs is the time before the end within which a group that is still busy has received a new record.
const shareBusyNs = 1e9

// shareBacklog returns the first offset that a busy group had no time to complete, or math.MaxInt64.
// Members can be slower than the producers if they fetch one record at a time, or receive new records in
// each second.
func (r *run) shareBacklog(group string, p *partition, lives map[shareKey]*shareLife, end int64) int64 {
	single, last := int64(math.MaxInt64), int64(math.MaxInt64)
	var busy [shareDrainNs / shareBusyNs]bool // by second before the end
	for _, op := range r.ops {
		if op.Kind != history.KindShareFetch || !op.OK() || op.Return <= end-shareDrainNs || !sameQueue(op, group, p) ||
			len(op.Share.Records) == 0 || op.Share.Records[0].Count > 1 {
			continue
		}
		if lives[shareKey{group, p, op.Share.Records[0].Value}].fetches[0].op != op {
			continue // the broker has lost the record's delivery count
		}
		second, first := max(end-op.Return, 0)/shareBusyNs, op.Share.Records[0].Offset
		busy[second] = true
		if second > 0 {
			continue
		}
		last = min(last, first)
		if len(op.Share.Records) == 1 {
			single = min(single, first)
		}
	}
	if slices.Contains(busy[:], false) {
		return single
	}
	return last
}
