package truth

import (
	"fmt"

	"github.com/moldau/moldau/disk/vfs"
	"github.com/moldau/moldau/sim/records"
)

// Policy holds a topic's cleanup settings. An unlimited value is infinite.
type Policy struct {
	Compact, Delete bool
	// Retention is set if the brokers look for deletable segments every few seconds.
	Retention                      bool
	DirtyRatio, LagMinMs, LagMaxMs float64
	RetentionMs, RetentionBytes    float64
}

// segment describes a segment file that is not empty.
type segment struct {
	end    int64
	size   float64
	active bool
	// firstMs is the timestamp of the first batch, and newestMs is the largest timestamp. Each is -1 if
	// there is none.
	firstMs, newestMs int64
}

// Backlog describes the deletions and compactions that Kafka's rules require of a node's replicas of a
// topic at a wall time. A description changes when the work makes progress.
func (l *Ledger) Backlog(node int32, disk vfs.FS, topic [16]byte, policy Policy, nowMs int64) (tasks []string) {
	l.mu.Lock()
	var list []*replica
	for _, p := range l.partitions {
		if r := p.replicaOn(node); r != nil && p.TopicID == topic {
			list = append(list, r)
		}
	}
	l.mu.Unlock()
	for _, r := range list {
		r.withFiles(disk, func(f *files, end int64) {
			segments := describeSegments(f.segments)
			if len(segments) == 0 {
				return
			}
			l.checks["backlogs"]++
			if r.mustDelete(segments, &policy, nowMs) {
				tasks = append(tasks, fmt.Sprintf("%s: n%d keeps the deletable segment below offset %d", r.p.name, node, segments[0].end))
			}
			if log, ok := r.readLog(f.segments, end); ok && r.comparable(log) && r.mustCompact(segments, log.firstDirty(), &policy, nowMs) {
				tasks = append(tasks, fmt.Sprintf("%s: n%d must compact offset %d, but its latest pass has ended at %d", r.p.name, node, log.firstDirty(), r.cleaned.End))
			}
		})
	}
	return tasks
}

// describeSegments returns nil if a file is incomplete.
func describeSegments(files [][]byte) (list []segment) {
	for i, raw := range files {
		s := segment{size: float64(len(raw)), active: i == len(files)-1, firstMs: -1, newestMs: -1}
		for len(raw) > 0 {
			h, rest, err := records.Next(raw)
			if err != nil {
				return nil
			}
			if !h.Empty() {
				s.newestMs = max(s.newestMs, h.MaxTimestamp())
			}
			if s.end == 0 {
				s.firstMs = s.newestMs
			}
			s.end, raw = h.LastOffset()+1, rest
		}
		if s.size > 0 {
			list = append(list, s)
		}
	}
	return list
}

// mustDelete reports whether the first segment is below the log start offset, or exceeds a leader's retention.
func (r *replica) mustDelete(segments []segment, policy *Policy, nowMs int64) bool {
	first, rest := &segments[0], 0.0
	for _, s := range segments[1:] {
		rest += s.size
	}
	expired := first.newestMs >= 0 && float64(nowMs-first.newestMs) > policy.RetentionMs || rest > policy.RetentionBytes
	return policy.Retention && first.end <= r.state.HighWatermark && (first.end <= r.state.Start && !first.active || policy.Delete && r.state.Leading && expired)
}

// firstDirty returns the first offset that no complete pass can have covered, because its record has no
// key or repeats a key. It returns the end of the log if there is no such record.
func (log *stored) firstDirty() int64 {
	seen := map[string]bool{}
	for _, b := range log.path {
		for _, one := range b.records {
			if one.offset < log.start || !log.records[one.offset] {
				continue
			}
			if one.keyless || seen[one.key] {
				return one.offset
			}
			seen[one.key] = true
		}
	}
	return log.end
}

// mustCompact reports whether the segments from a dirty offset exceed the dirty ratio or the maximum
// compaction lag (KIP-58, KIP-354).
func (r *replica) mustCompact(segments []segment, from int64, policy *Policy, nowMs int64) bool {
	var clean, dirty float64
	for _, s := range segments {
		if !policy.Compact || s.end > r.state.LastStable || policy.LagMinMs > 0 && float64(nowMs-s.newestMs) < policy.LagMinMs {
			break
		}
		switch {
		case s.end <= from:
			clean += s.size
		case s.firstMs >= 0 && float64(nowMs-s.firstMs) > policy.LagMaxMs:
			return true
		case !s.active:
			dirty += s.size
		}
	}
	return dirty > 0 && dirty/(clean+dirty) > policy.DirtyRatio
}
