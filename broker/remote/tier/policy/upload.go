package policy

import (
	"github.com/moldau/moldau/broker/metadata/metarecord"
	"github.com/moldau/moldau/broker/storage/seglog"
)

// Settings holds the properties of a topic. Times are in milliseconds, and -1 means unlimited.
type Settings struct {
	RetentionMs, RetentionBytes int64
	LocalRetentionMs            int64
	CopyLagMs, CopyLagBytes     int64
	CopyDisable                 bool
}

// Log is the state of a leader's log.
type Log struct {
	Root                           *metarecord.Root
	LastStable, HighWatermark, End int64
	// Segments are the segments that end above Root.Next(), and the active segment.
	Segments []seglog.Segment
	// LocalTimestamps holds, for each segment, the time from which the copy lag and the local
	// retention are measured. Unlike a record's timestamp, it is never later than the last append.
	LocalTimestamps []int64
	// Wall is the current time. It is 0 if the clock is skewed, so that nothing counts as old.
	Wall int64
}

// end returns the offset after segment i.
func (l *Log) end(i int) int64 {
	if i+1 < len(l.Segments) {
		return l.Segments[i+1].Base
	}
	return l.End
}

// Uploads returns the ascending offsets at which the objects that are due end. All are at most the
// last stable offset. A closed segment is due when its copy lag has passed. The stable part of any
// segment is due when it is older than the local retention. overdue reports that records have waited
// for moldau.tier.upload.ms, and urgent that the disk is nearly full.
func Uploads(l *Log, set *Settings, overdue, urgent bool) (ends []int64) {
	if set.CopyDisable {
		return nil
	}
	delays := set.CopyLagMs != 0 && set.CopyLagBytes != 0 && (set.CopyLagMs > 0 || set.CopyLagBytes > 0) && !urgent
	newer := int64(0)
	for i := range l.Segments {
		newer += l.Segments[i].Size
	}
	next := l.Root.Next()
	for i := range l.Segments {
		newer -= l.Segments[i].Size
		end := min(l.end(i), l.LastStable)
		if end <= next {
			continue
		}
		closed := i+1 < len(l.Segments) && end == l.end(i)
		age := l.Wall - l.LocalTimestamps[i]
		lagged := set.CopyLagMs > 0 && age >= set.CopyLagMs || set.CopyLagBytes > 0 && newer >= set.CopyLagBytes
		expired := set.LocalRetentionMs >= 0 && age > set.LocalRetentionMs
		if !(closed && (lagged || !delays) || expired || overdue && !delays) {
			break
		}
		ends, next = append(ends, end), end
	}
	return ends
}

// Backlog returns the number and the size of the closed segments that are not completely uploaded.
func Backlog(l *Log) (segments int, bytes int64) {
	for i := 0; i+1 < len(l.Segments); i++ {
		if l.end(i) > l.Root.Next() {
			segments, bytes = segments+1, bytes+l.Segments[i].Size
		}
	}
	return segments, bytes
}
