package logmodel

import (
	"errors"
	"math"

	"github.com/moldau/moldau/broker/storage/seglog/compact"
	"github.com/moldau/moldau/broker/storage/seglog/logdir"
	"github.com/moldau/moldau/disk/vfs"
)

func (e *episode) cleanJob(l *log) *logdir.CleanJob {
	return &logdir.CleanJob{
		Config: &compact.Config{
			On: true, DirtyRatio: oneOf(e.rand, 0, 0.5), LagMin: oneOf[int64](e.rand, 0, 0, 200), LagMax: oneOf[int64](e.rand, 300, math.MaxInt64),
			DeleteRetention: oneOf[int64](e.rand, 0, 300), SegmentBytes: l.config.SegmentBytes, IndexBytes: l.config.IndexBytes, IndexInterval: l.config.IndexIntervalBytes,
		},
		Now: e.clock.Wall(), Away: e.rand.IntN(6) == 0, Codecs: e.codecs, Pace: func(int) error { return nil },
	}
}

// clean compacts a log, or only its last cleanable segment.
func (e *episode) clean(l *log) {
	if !l.config.Compact {
		return
	}
	if e.commit(l); e.rand.IntN(4) == 0 {
		e.roll(l)
	}
	before, j := e.verify(l), e.cleanJob(l)
	v, err := l.part.View()
	e.must(err)
	j.Keys, j.Plan = compact.NewKeys(1024, 0.9), compact.Make(j.Config, &compact.Log{Segments: v.Segments, Start: v.Start, Stable: v.Stable, Cleaned: v.Cleaned}, j.Now)
	e.checkPlan(l, j)
	j.Tail = e.rand.IntN(4) == 0 && j.Plan.Tail(v.Segments, oneOf(e.rand, v.Segments...).Base)
	e.note("%v: clean %+v, tail %t", l, j.Plan, j.Tail)
	l.detailedFrom, l.indexed = max(l.detailedFrom, j.Plan.To), max(l.indexed, j.Plan.To)
	for _, b := range before {
		for _, r := range b.Records {
			if b.horizon >= 0 && b.horizon <= j.Now && !j.Away && !j.Tail && r.Value == nil && !l.mustKeep(j, b.offset(&r)) {
				l.expired[b.offset(&r)] = true
			}
		}
	}
	reader := l.part.StartRead()
	result, err := v.Clean(j)
	if e.checkAlive(); e.short && errors.Is(err, vfs.ErrNoSpace) {
		e.verify(l) // some segments may have been exchanged
		return
	}
	if e.must(err); !j.Tail {
		l.cleaned = result.End
	}
	after := e.verify(l)
	e.require(result.Expired == 0 || l.part.ExpiredSince(reader), "%v: a reader does not learn that tombstones have expired", l)
	if !j.Tail {
		e.checkCleaned(l, j, before, after, result.End)
	}
}

// mustKeep reports whether a tombstone or marker must outlive its delete horizon. A log ends with a record,
// unless max.compaction.lag.ms demands its removal (ADR 0030).
func (l *log) mustKeep(j *logdir.CleanJob, offset int64) bool {
	return offset == l.end()-1 && j.Config.LagMax == math.MaxInt64
}

// checkPlan checks the cleanable range by the rules of Kafka's LogCleanerManager (KIP-58, KIP-354).
func (e *episode) checkPlan(l *log, j *logdir.CleanJob) {
	segments, c := l.machine.Segments(), j.Config
	want := compact.Plan{From: max(l.start, l.cleaned)}
	if want.From > last(segments).Base {
		want.From = l.start
	}
	want.To, want.Overdue = want.From, j.Plan.Overdue
	overdue, known := false, true
	for i, s := range segments[:len(segments)-1] {
		if end := l.segmentEnd(i); end <= want.From {
			want.Clean += s.Size
		} else if end <= l.stable() && (c.LagMin == 0 || j.Now-s.MaxTimestamp >= c.LagMin) {
			want.Dirty, want.To = want.Dirty+s.Size, end
			since := s.FirstTimestamp
			if since > j.Now {
				since = s.Created
			}
			overdue, known = overdue || j.Now-since > c.LagMax, known && s.FirstTimestamp >= 0
		} else {
			break
		}
	}
	due := overdue || float64(want.Dirty) > c.DirtyRatio*float64(want.Clean+want.Dirty)
	e.require(j.Plan == want && (!known || j.Plan.Due(c) == due), "%v: the cleaner plans %+v, not %+v, which is due: %t", l, j.Plan, want, due)
}

// newest returns the offset of each key's last record below an offset, without aborted records.
func (l *log) newest(below int64) map[string]int64 {
	_, of := l.transactions()
	newest := map[string]int64{}
	for _, b := range l.from(l.origin) {
		for i, r := range b.Records {
			if offset := b.BaseOffset + int64(i); offset < below && !b.Control && !of[b].aborted() {
				newest[string(r.Key)] = offset
			}
		}
	}
	return newest
}

// offsets returns the offsets of the records and markers in batches.
func offsets(batches []stored) map[int64]bool {
	present := map[int64]bool{}
	for _, b := range batches {
		for _, r := range b.Records {
			present[b.offset(&r)] = true
		}
	}
	return present
}

// checkRecords checks that each missing record and marker has a reason, and that the last batch of each
// producer remains.
func (e *episode) checkRecords(l *log, batches []stored) {
	if l.indexed <= l.start {
		return // scan has compared all bytes
	}
	present, ends := offsets(batches), map[int64]int64{}
	for _, b := range batches {
		ends[b.end] = b.ProducerID
	}
	_, of := l.transactions()
	newest, remains, values := l.newest(l.indexed), map[*transaction]bool{}, map[string]bool{}
	for _, b := range l.from(l.start) {
		for i, r := range b.Records {
			offset, key := b.BaseOffset+int64(i), string(r.Key)
			switch {
			case offset < l.start:
			case present[offset]:
				remains[of[b]], values[key] = true, r.Value != nil && !of[b].aborted() || values[key] && of[b].aborted()
			case b.Control:
				e.require(l.expired[offset] && !remains[of[b]], "%v has lost the marker at offset %d", l, offset)
			default:
				e.require(of[b].aborted() || newest[key] > offset || l.expired[offset] && !values[key], "%v has lost the record at offset %d", l, offset)
			}
		}
	}
	for _, p := range l.producers() {
		if len(p.batches) > 0 && !l.vague[p.id] {
			b := *last(p.batches)
			e.require(b.BaseOffset < l.start || ends[b.end] == p.id, "%v has lost the last batch of producer %d", l, p.id)
		}
	}
}

// checkCleaned checks that a compaction up to the offset end has done its work.
func (e *episode) checkCleaned(l *log, j *logdir.CleanJob, before, after []stored, end int64) {
	if j.Plan.Dirty == 0 {
		return
	}
	e.require(end > j.Plan.From && end <= j.Plan.To, "%v: the compaction of %+v ends at %d", l, j.Plan, end)
	_, of := l.transactions()
	// A compaction of the tail may have removed a key's newest record below end.
	newest, seen := l.newest(end), offsets(before)
	for _, b := range after {
		for _, r := range b.Records {
			if offset := b.offset(&r); offset >= l.start && b.end <= end && !b.Control {
				stale := of[l.from(offset)[0]].aborted() || newest[string(r.Key)] > offset && seen[newest[string(r.Key)]]
				e.require(!stale, "%v is compacted up to %d, but keeps the record at offset %d", l, end, offset)
				waits := b.horizon >= 0 && (j.Away || b.horizon > j.Now || !l.expired[offset]) || l.mustKeep(j, offset)
				e.require(r.Value != nil || waits, "%v is compacted up to %d, but the tombstone at offset %d has the delete horizon %d", l, end, offset, b.horizon)
			}
		}
	}
}
