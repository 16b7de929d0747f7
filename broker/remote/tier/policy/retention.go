package policy

import "github.com/moldau/moldau/broker/remote/tier/format"

// Retention applies retention.ms and retention.bytes to a log, from its oldest object on.
type Retention struct {
	log     *Log
	set     *Settings
	surplus int64 // bytes above the size limit
	// Start is the log start offset after the deletions so far.
	Start int64
}

// NewRetention starts at the first object in the root's manifest. The size of a log is that of its
// objects plus that of the local records above them, so that nothing counts twice.
func NewRetention(l *Log, set *Settings) *Retention {
	r := &Retention{log: l, set: set, surplus: l.Root.Bytes - set.RetentionBytes, Start: l.Root.Start}
	for i := range l.Segments {
		r.surplus += l.unique(i)
	}
	return r
}

// unique returns the size of segment i, or 0 if a part of it is uploaded or deleted.
func (l *Log) unique(i int) int64 {
	if l.Segments[i].Base < l.Root.Next() {
		return 0
	}
	return l.Segments[i].Size
}

// age returns the time since the newest record of segment i.
func (l *Log) age(i int) int64 {
	newest := l.Segments[i].MaxTimestamp
	if newest < 0 {
		newest = l.Segments[min(i+1, len(l.Segments)-1)].Created
	}
	return l.Wall - newest
}

// Drop reports whether the next object or page has expired as a whole. If so, it raises Start.
func (r *Retention) Drop(ref *format.Ref) bool {
	newest := ref.MaxTimestamp
	if newest < 0 {
		newest = ref.Written
	}
	return r.drop(ref.End, ref.Bytes, r.log.Wall-newest)
}

func (r *Retention) drop(end, bytes, age int64) bool {
	oversize := r.set.RetentionBytes >= 0 && r.surplus >= bytes
	old := r.set.RetentionMs >= 0 && age > r.set.RetentionMs
	if end > r.Start && (!oversize && !old || end > r.log.HighWatermark) {
		return false
	}
	r.surplus, r.Start = r.surplus-bytes, max(r.Start, end)
	return true
}

// StartWithoutStore returns the log start offset that follows from the root and the segments alone.
// It moves only if all objects have expired. Segments that were never uploaded then expire too, so
// retention continues to free the disk while the store is down.
func StartWithoutStore(l *Log, set *Settings) int64 {
	r, root := NewRetention(l, set), l.Root
	if !r.Drop(&format.Ref{End: root.End, Bytes: root.Bytes, MaxTimestamp: root.MaxTimestamp, Written: l.Wall}) {
		return r.Start
	}
	for i := range l.Segments {
		if l.Segments[i].Size == 0 || !r.drop(l.end(i), l.unique(i), l.age(i)) {
			break
		}
	}
	return r.Start
}
