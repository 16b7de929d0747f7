package linearizability

import (
	"sort"

	"github.com/moldau/moldau/linearizability/history"
)

// logEnd is an upper bound on the log end offset of any replica of a partition, from a given time.
// The bound is the end of the surviving records that were sent by then, plus the number of records
// that may have been appended to a lost log tail.
type logEnd struct {
	at     int64
	stayed int64 // highest surviving offset plus one
	lost   int64
}

// logEnds holds the bounds of a partition, sorted by time.
type logEnds []logEnd

// endMax returns the highest log end offset that any replica may have had at the given time, or never if
// the history sets no bound.
func (p *partition) endMax(at int64) int64 {
	switch {
	case p.tree != nil:
		return p.tree.end(at)
	case p.ends == nil:
		return never
	}
	ends := p.ends
	i := sort.Search(len(ends), func(i int) bool { return ends[i].at > at })
	if i == 0 {
		return 0
	}
	return ends[i-1].stayed + ends[i-1].lost
}

// logEnds estimates the bounds for a history of a real cluster, which has no EventLog. That requires a
// complete final log without markers. A record cannot have been in a lost tail if it was acknowledged
// with acks -1, or if it was sent once and is in the final log.
func (x *index) logEnds(p *partition) logEnds {
	if p.tree != nil || p.topic.Sparse || !p.final.complete || x.excused(p, p.committed(), 0, x.h.End) {
		return nil
	}
	stayed := make(map[uint64]int64, len(p.appends))
	for _, s := range x.locatedRecords(p) {
		if s.offset < p.final.start {
			stayed[s.a.sent.Value] = s.offset // it survived until it was deleted
		}
	}
	for _, record := range p.final.records {
		stayed[record.Value] = record.Offset
	}
	ends, end := make(logEnds, 0, len(p.produces)), logEnd{}
	for _, op := range p.produces {
		if op.Outcome == history.OutcomeFailed {
			continue
		}
		end.at = op.Invoke
		all := op.OK() && op.Produce.Acks == -1
		for i := range op.Produce.Records {
			value := op.Produce.Records[i].Value
			offset, there := stayed[value]
			if there {
				end.stayed = max(end.stayed, offset+1)
			}
			if a := x.appends[value]; !all && (!there || a.attempts > 1 || a.repeats) {
				end.lost++
			}
		}
		ends = append(ends, end)
	}
	return ends
}
