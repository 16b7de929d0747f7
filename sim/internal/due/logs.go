package due

import (
	"fmt"
	"slices"
)

// Segment is a segment file or a data object, with the offsets from Base to End-1.
type Segment struct {
	Base, End int64
	Bytes     float64
	Active    bool
	// FirstMs is the timestamp of the first batch, and NewestMs is the largest timestamp. Each is -1 if
	// there is none.
	FirstMs, NewestMs int64
	// Records is set for a compacted topic, and for a leader that a share group may read.
	Records []Record
}

// Record is the key of a record.
type Record struct {
	Offset  int64
	Key     string
	Keyless bool
}

// Producer is a producer without an open transaction that a replica remembers.
type Producer struct{ ID, End, NewestMs int64 }

// Offsets holds the bounds of a replica's log on disk.
type Offsets struct{ Start, LastStable, HighWatermark, End int64 }

// Log is a replica.
type Log struct {
	Name     string
	Node     int32
	Settings Settings
	Offsets
	Leading, InSync bool
	// Damped is set while the broker is demoted because it kept failing.
	Damped bool
	// Loading is set for a leader whose coordinator has not served in this leader epoch.
	Loading bool
	// Moved is set during a reassignment whose replicas are all in sync.
	Moved bool
	// Segments omits an active segment that is empty.
	Segments []Segment
	// CleanedTo is the end of the latest pass.
	CleanedTo int64
	// CleanerRetryMs is the pause after a pass that has found no space.
	CleanerRetryMs float64
	Producers      []Producer
	// Remote is nil unless the metadata has a root for the log.
	Remote *Remote
}

// The amounts of data that may precede a task under a rate limit, which all logs of a broker share.
const (
	queuedBytes  = 1 << 20
	fetchedBytes = 48 << 10
)

// segmentCleaningMs is the time that the cleaner needs for one small segment on the slowest disk.
const segmentCleaningMs = 50

const retentionCheck = "log.retention.check.interval.ms"

// Log adds the tasks of a replica.
func (t *Tasks) Log(l *Log, c Clock) {
	set := l.Settings
	t.replication(l)
	t.producers(l, c)
	if l.Loading {
		t.add(Load, 0, "the coordinator of %s does not finish its load", l.Name)
	}
	if len(l.Segments) > 0 && l.Segments[0].End <= l.Start && !l.Segments[0].Active {
		t.add(FileDeletion, set.Number(retentionCheck), "%s keeps the deleted segment at offset %d", l.Name, l.Segments[0].Base)
	}
	if set.Policy("compact") && set.enabled("log.cleaner.enable") && set.Number("log.cleaner.threads") > 0 {
		from := l.firstDirty()
		pause := max(set.Number("log.cleaner.backoff.ms"), l.CleanerRetryMs) + set.paced(queuedBytes, "log.cleaner.io.max.bytes.per.second")
		t.queue(Task{
			Kind: Compaction, Text: fmt.Sprintf("%s must compact offset %d, and its latest pass has ended at %d", l.Name, from, l.CleanedTo),
			WaitMs: pause + l.compactionWait(from, c), WorkMs: segmentCleaningMs * float64(len(l.Segments)), Node: l.Node,
		})
	}
	switch {
	case !l.Leading:
	case set.enabled("remote.storage.enable"):
		t.tiered(l, c)
	default:
		end, wait := l.retention().expiry(above(l.Segments, l.Start), l.HighWatermark, c.byTimestamp)
		t.add(Retention, wait+set.Number(retentionCheck), "%s keeps the expired records below offset %d", l.Name, end)
	}
}

// dampedMsMax is the longest time for which a healthy broker stays demoted after relapses.
const dampedMsMax = 8 * 60_000

// replication requires that a replica grows or joins the ISR. A slow follower catches up only without clients.
func (t *Tasks) replication(l *Log) {
	set := l.Settings
	wait := set.Number("replica.fetch.backoff.ms")
	if set("leader.replication.throttled.replicas")+set("follower.replication.throttled.replicas") != "" {
		wait += max(set.paced(fetchedBytes, "leader.replication.throttled.rate"), set.paced(fetchedBytes, "follower.replication.throttled.rate"))
	}
	if l.Damped {
		wait += dampedMsMax
	}
	if !l.InSync {
		t.add(Replication, wait, "%s stays out of sync at offset %d", l.Name, l.End)
	}
	if l.Moved {
		t.add(Replication, 0, "%s is still being reassigned", l.Name)
	}
}

// producers requires the expiry of idle producers, which takes two checks.
func (t *Tasks) producers(l *Log, c Clock) {
	expiration := l.Settings.Number("producer.id.expiration.ms")
	wait := expiration + 2*l.Settings.Number(ProducerCheckMs)
	for _, p := range l.Producers {
		t.add(ProducerExpiry, wait+c.byTimestamp(p.NewestMs, expiration), "%s remembers producer %d, which is idle since offset %d", l.Name, p.ID, p.End)
	}
}

// limits holds a maximum age and a maximum size.
type limits struct{ ms, bytes float64 }

// retention returns the limits of the whole log.
func (l *Log) retention() limits {
	set := l.Settings
	if !set.Policy("delete") || set.enabled("moldau.retention.paused") {
		return limits{never(), never()}
	}
	return limits{set.Number("retention.ms"), set.Number("retention.bytes")}
}

// expiry returns the end of the first segment, and the wait until that segment exceeds the limits. A segment
// that ends above upTo does not expire.
func (m limits) expiry(segments []Segment, upTo int64, age func(timestamp int64, ageMs float64) float64) (end int64, waitMs float64) {
	switch {
	case len(segments) == 0 || segments[0].End > upTo:
		return 0, never()
	case size(segments[1:]) >= m.bytes:
		return segments[0].End, 0
	}
	return segments[0].End, age(segments[0].NewestMs, m.ms)
}

// above returns a copy of the segments that end above an offset.
func above(segments []Segment, offset int64) []Segment {
	return slices.DeleteFunc(slices.Clone(segments), func(s Segment) bool { return s.End <= offset })
}

func size(segments []Segment) (bytes float64) {
	for i := range segments {
		bytes += segments[i].Bytes
	}
	return bytes
}

// firstDirty returns the first offset that no complete pass can have covered, because its record has no
// key or repeats a key. It returns the end of the log if there is no such record.
func (l *Log) firstDirty() int64 {
	seen := map[string]bool{}
	for _, s := range l.Segments {
		for _, r := range s.Records {
			if r.Offset < l.Start {
				continue
			}
			if r.Keyless || seen[r.Key] {
				return r.Offset
			}
			seen[r.Key] = true
		}
	}
	return l.End
}

// compactionWait returns the wait until the segments from a dirty offset exceed the dirty ratio or the
// maximum compaction lag (KIP-58, KIP-354).
func (l *Log) compactionWait(from int64, c Clock) float64 {
	lagMin, lagMax := l.Settings.Number("min.compaction.lag.ms"), l.Settings.Number("max.compaction.lag.ms")
	clean, dirty, wait := 0.0, 0.0, never()
	for _, s := range l.Segments {
		if s.End > l.LastStable || lagMin > 0 && c.NowMs-float64(s.NewestMs) < lagMin {
			break
		}
		switch {
		case s.End <= from:
			clean += s.Bytes
		case s.Active: // the cleaner rolls a log once per lag
			wait = min(wait, lagMax+c.byWrite(s.FirstMs, lagMax))
		default:
			dirty += s.Bytes
			wait = min(wait, c.byWrite(s.FirstMs, lagMax))
		}
	}
	if dirty > 0 && dirty/(clean+dirty) > l.Settings.Number("min.cleanable.dirty.ratio") {
		return 0
	}
	return wait
}

// Unassigned adds the deletion of a partition directory whose topic was deleted or whose replica has moved.
func (t *Tasks) Unassigned(name string) {
	t.add(ReplicaDeletion, 0, "%s exists, although the metadata does not assign that replica", name)
}

// Discarded adds the removal of a file or a directory that a broker has renamed for deletion.
func (t *Tasks) Discarded(name string, set Settings) {
	t.add(FileDeletion, set.Number("file.delete.delay.ms"), "%s still exists", name)
}
