package due

// Remote is the part of a log in the object store.
type Remote struct {
	// Start is the log start offset, and Next is the offset at which the next upload starts.
	Start, Next int64
	Objects     []Segment
}

// tiered adds the tasks of the leader of a tiered log.
func (t *Tasks) tiered(l *Log, c Clock) {
	set, remote, total := l.Settings, l.Remote, l.retention()
	if remote == nil {
		t.add(Upload, 0, "%s is tiered, but has no root", l.Name)
		return
	}
	local := limits{
		set.numberOr("local.retention.ms", "-2", set.Number("retention.ms")),
		set.numberOr("local.retention.bytes", "-2", set.Number("retention.bytes")),
	}
	// All work of a partition may wait for an upload.
	pause := set.paced(queuedBytes, copyRate)
	waiting := above(l.Segments, remote.Next)
	if len(waiting) > 0 && l.LastStable > remote.Next && !set.enabled("remote.log.copy.disable") {
		t.add(Upload, pause+l.uploadWait(waiting, local, c), "%s must upload offset %d", l.Name, remote.Next)
	}

	end, wait := local.expiry(above(l.Segments, l.Start), min(remote.Next, l.HighWatermark), c.byWrite)
	t.add(LocalRetention, pause+wait+set.Number(retentionCheck), "%s keeps the uploaded records below offset %d on disk", l.Name, end)
	if l.Start < remote.Start {
		t.add(LocalRetention, 0, "%s starts at offset %d on disk, below its log start offset", l.Name, l.Start)
	}

	if len(waiting) > 0 && waiting[0].Base < remote.Next {
		waiting[0].Bytes = 0 // a part of it counts in the objects
	}
	end, wait = total.expiry(append(above(remote.Objects, remote.Start), waiting...), l.HighWatermark, c.byTimestamp)
	t.add(RemoteRetention, pause+wait, "%s keeps the expired records below offset %d", l.Name, end)
	if len(remote.Objects) > 0 && remote.Objects[0].End <= remote.Start {
		t.add(ObjectDeletion, pause, "the manifest of %s lists the deleted records below offset %d", l.Name, remote.Objects[0].End)
	}
}

const copyRate = "remote.log.manager.copy.max.bytes.per.second"

// uploadWait returns the wait until the stable records of the first waiting segment must be uploaded.
func (l *Log) uploadWait(waiting []Segment, local limits, c Clock) float64 {
	set, first := l.Settings, &waiting[0]
	lag := limits{set.numberOr("remote.copy.lag.ms", "-1", local.ms), set.numberOr("remote.copy.lag.bytes", "-1", local.bytes)}
	delayed := lag.ms > 0 && lag.bytes > 0 && min(lag.ms, lag.bytes) < never()
	closed := !first.Active && first.End <= l.LastStable
	wait := c.byWrite(first.NewestMs, local.ms)
	if first.Active && wait > 0 && !c.Idle { // each append makes the segment young again
		wait = never()
	}
	switch {
	case closed && delayed:
		_, lagged := lag.expiry(waiting, l.LastStable, c.byWrite)
		return min(wait, lagged)
	case closed:
		return 0
	case delayed:
		return wait
	}
	return min(wait, set.Number("moldau.tier.upload.ms"))
}

// Garbage adds the deletion of an object that no root names. If the cluster has restore points, the object
// stays until they have expired.
func (t *Tasks) Garbage(name string, set Settings, restorePoints bool, c Clock) {
	wait := set.Number(ObjectSweepMs) + set.paced(queuedBytes, copyRate)
	if restorePoints {
		wait += set.Number("moldau.backup.retention.ms") + 2*set.Number("moldau.backup.interval.ms") + c.AheadMs
	}
	t.add(ObjectDeletion, wait, "the object %s exists, although no root names it", name)
}
