package compact

import (
	"math"

	"github.com/moldau/moldau/broker/storage/seglog"
	"github.com/moldau/moldau/internal/simhook/mark"
)

// Config holds a topic's compaction settings. Times are in ms.
type Config struct {
	On              bool    // cleanup.policy includes compact
	DirtyRatio      float64 // min.cleanable.dirty.ratio
	LagMin, LagMax  int64   // min.compaction.lag.ms, max.compaction.lag.ms
	DeleteRetention int64   // delete.retention.ms
	SegmentBytes    int64   // segment.bytes
	IndexBytes      int     // segment.index.bytes
	IndexInterval   int64   // index.interval.bytes
}

// Log is the state of a log that Make needs.
type Log struct {
	Segments []seglog.Segment // the last one is active
	Start    int64
	Stable   int64 // last stable offset; records from here are not cleaned
	Cleaned  int64 // end of the previously cleaned part
}

// Plan is the part of a log that can be cleaned now.
type Plan struct {
	// From is the first dirty offset. To is the first uncleanable offset. It is a segment's base
	// offset, or equals From if no segment is dirty.
	From, To int64
	// Clean is the size of the closed segments below From. Dirty is the size of those between From
	// and To.
	Clean, Dirty int64
	// Overdue is the time in ms by which some record has exceeded the topic's maximum compaction
	// lag.
	Overdue int64
}

// Make returns the plan for the wall time now (ms).
func Make(c *Config, l *Log, now int64) Plan {
	active := &l.Segments[len(l.Segments)-1]
	p := Plan{From: l.Cleaned}
	if p.From < l.Start || p.From > active.Base {
		mark.Hit("cleaner.checkpoint-outside-log")
		p.From = l.Start // the log was restarted or truncated
	}
	p.To = p.From
	oldest := int64(math.MaxInt64)
	for i := range l.Segments[:len(l.Segments)-1] {
		s, end := &l.Segments[i], l.Segments[i+1].Base
		if end <= p.From {
			p.Clean += s.Size
			continue
		}
		if end > l.Stable || c.LagMin > 0 && s.MaxTimestamp > now-c.LagMin {
			break
		}
		oldest = min(oldest, dirtySince(s, now))
		p.Dirty += s.Size
		p.To = end
	}
	if p.Dirty > 0 && oldest < math.MaxInt64 && c.LagMax < math.MaxInt64 {
		p.Overdue = max(0, now-c.LagMax-oldest)
	}
	return p
}

// dirtySince returns the wall time from which a segment's compaction lag is measured. A segment
// that was cleaned on its own or replicated from a cleaned log may start with an empty batch, which
// has no timestamp. A future timestamp must not postpone the compaction.
func dirtySince(s *seglog.Segment, now int64) int64 {
	switch {
	case s.FirstTimestamp > now:
		return s.Created
	case s.FirstTimestamp >= 0:
		return s.FirstTimestamp
	case s.MaxTimestamp >= 0:
		return min(s.MaxTimestamp, s.Created)
	}
	return s.Created
}

// Overdue reports whether a segment has records that exceed the topic's maximum compaction lag.
func (c *Config) Overdue(s *seglog.Segment, now int64) bool {
	return s.Size > 0 && dirtySince(s, now) < now-c.LagMax
}

// Ratio returns the dirty fraction of the log.
func (p *Plan) Ratio() float64 {
	if p.Dirty == 0 {
		return 0
	}
	return float64(p.Dirty) / float64(p.Clean+p.Dirty)
}

// Due reports whether the log should be cleaned now.
func (p *Plan) Due(c *Config) bool {
	return c.On && p.Dirty > 0 && (p.Overdue > 0 || p.Ratio() > c.DirtyRatio)
}

// Group is a range of segments that are merged into one. First and Last are segment indexes, and
// Last is exclusive.
type Group struct{ First, Last int }

// Groups groups adjacent closed segments that start below to, as long as their current contents fit
// into one segment.
func Groups(c *Config, segments []seglog.Segment, to int64) []Group {
	var groups []Group
	var bytes, entries int64
	for i := 0; i < len(segments)-1 && segments[i].Base < to; i++ {
		s := &segments[i]
		n := int64(max(s.IndexEntries*seglog.IndexEntryLen, s.TimeEntries*seglog.TimeEntryLen))
		if k := len(groups) - 1; k >= 0 && bytes+s.Size <= c.SegmentBytes && entries+n <= int64(c.IndexBytes) &&
			segments[i+1].Base-1-segments[groups[k].First].Base <= math.MaxInt32 {
			groups[k].Last, bytes, entries = i+1, bytes+s.Size, entries+n
			continue
		}
		groups = append(groups, Group{First: i, Last: i + 1})
		bytes, entries = s.Size, n
	}
	return groups
}

// Tail restricts the plan to the closed segment at base, which is then compacted against its own
// records only. It reports whether that segment can be cleaned now.
func (p *Plan) Tail(segments []seglog.Segment, base int64) bool {
	for i := range segments[:len(segments)-1] {
		if s := &segments[i]; s.Base == base && base >= p.From && segments[i+1].Base <= p.To {
			p.From, p.To = base, segments[i+1].Base
			return true
		}
	}
	return false
}
