package tier

import (
	"fmt"
	"math"
	"slices"
	"time"

	"github.com/moldau/moldau/broker/remote/tier/format"
	"github.com/moldau/moldau/broker/remote/tier/remote"
	"github.com/moldau/moldau/broker/storage/batch"
	"github.com/moldau/moldau/broker/storage/seglog"
	"github.com/moldau/moldau/clock"
)

// An unclean election keeps the uploaded records, but can lose the markers of the transactions that
// continue past the root's end. This file writes those markers again (rules T3 and T6).

// clockTolerance is how far the timestamps of records may be ahead of the clock of an uploading broker.
const clockTolerance = 5 * time.Minute

// restart restarts the log of an elected replica at the root's end. If transactions are open there, it
// instead commits an object with their markers, and the next job restarts the log after that.
func (j *job) restart(now clock.Mono) error {
	if j.repeats() {
		return j.propose(j.p.proposed)
	}
	root := j.state.Root
	last, _, err := j.s.catalog.Locate(root, root.End-1)
	if err != nil {
		return err
	}
	producers, err := j.s.catalog.Producers(root, last)
	if err != nil {
		return err
	}
	for i := range producers {
		producers[i].FirstTxnOffset = -1
	}
	if !j.state.Mirrored { // a mirror copies the markers again, at the offsets of its source
		open, err := j.openAtEnd()
		if err != nil {
			return err
		}
		if len(open) > 0 {
			return j.commitManifest(now, func() error { return j.uploadMarkers(now, open, producers) })
		}
	}
	j.p.h.RestartAtRoot(root, producers)
	return nil
}

// uploadMarkers adds an object with the markers of transactions to the root's manifest. They get the
// new leader epoch, because other replicas and consumers may know other batches at their offsets.
func (j *job) uploadMarkers(now clock.Mono, open []ending, producers []seglog.ProducerEntry) error {
	err := j.list(now) // a commit would hide that the store is ahead of the metadata
	if err != nil {
		return err
	}
	root := j.state.Root
	current, err := j.s.catalog.Manifest(root)
	if err != nil {
		return err
	}
	j.start, j.manifest = root.Start, *current
	epochs := []seglog.EpochStart{{Epoch: j.state.LeaderEpoch, Offset: root.End}}
	return j.appendMarkers(open, root.End, root.End+int64(len(open)), epochs, producers)
}

// restoreMarkers passes the markers that a leader's log is missing to the replica.
func (j *job) restoreMarkers() error {
	open, err := j.openAtEnd()
	if remote.Damaged(err) {
		j.p.h.RestoreMarkers(j.state.LeaderEpoch, -1, nil)
	}
	if err != nil {
		return err
	}
	open, err = j.missingInLog(open)
	if err != nil {
		return err
	}
	markers := make([]seglog.Batch, len(open))
	for i, t := range open {
		markers[i] = seglog.Batch{ProducerID: t.producer.ID, ProducerEpoch: t.producer.Epoch, Marker: seglog.MarkerCommit}
		if t.abortedAt >= 0 {
			markers[i].Marker = seglog.MarkerAbort
		}
	}
	j.p.h.RestoreMarkers(j.state.LeaderEpoch, j.state.LEO, markers)
	return nil
}

// missingInLog returns the transactions that have no marker in the log above the root's end.
func (j *job) missingInLog(open []ending) ([]ending, error) {
	for next := max(j.state.Root.End, j.state.LocalStart); len(open) > 0 && next < j.state.LEO; {
		var b format.Builder
		batches, err := j.addChunk(&b, next, j.state.LEO, int(j.s.tuning.ChunkBytes), true)
		if err != nil {
			return nil, err
		}
		if batches == nil {
			return nil, fmt.Errorf("the log has no batch at offset %d: %w", next, errOutdated)
		}
		open, err = withoutMarker(open, batches)
		if err != nil {
			return nil, err
		}
		next = b.End()
	}
	return open, nil
}

// withoutMarker returns the transactions that none of the batches ends.
func withoutMarker(open []ending, batches []byte) ([]ending, error) {
	for len(batches) > 0 {
		h, _, rest, err := batch.Next(batches)
		if err != nil {
			return nil, err
		}
		open = slices.DeleteFunc(open, func(t ending) bool { return endsTransaction(&h) && h.ProducerID == t.producer.ID })
		batches = rest
	}
	return open, nil
}

// openAtEnd returns the transactions that have records in the root's objects, but no marker.
func (j *job) openAtEnd() ([]ending, error) {
	root, e := j.state.Root, &j.p.endings
	m, err := j.s.catalog.Manifest(root)
	if err != nil {
		return nil, err
	}
	if e.open == nil || e.end < m.Refs[0].Start {
		from, err := j.undecidedFrom(m.Refs)
		if err != nil {
			return nil, err
		}
		*e = endings{open: map[int64]ending{}, end: from}
	}
	err = j.followTransactions(m.Refs)
	return e.before(math.MaxInt64), err
}

// undecidedFrom returns an offset below which no transaction that is open at the root's end has its
// last batch, so that an election does not download the whole partition. The last object lists them.
//
// Objects of earlier releases list only the aborted ones, in their indexes. The others can be only in an
// object that was uploaded after the root's last record was written, because an upload waits for the markers.
func (j *job) undecidedFrom(refs []format.Ref) (int64, error) {
	root := j.state.Root
	last, index, err := j.s.catalog.Locate(root, root.End-1)
	if err != nil {
		return 0, err
	}
	since := min(last.MaxTimestamp, last.Written) - clockTolerance.Milliseconds()
	recent := func(r format.Ref) bool { return r.Written >= since || r.End == root.End }
	first := refs[slices.IndexFunc(refs, recent)]
	if first.IsPage() {
		page, err := j.s.catalog.Page(root, &first)
		if err != nil {
			return 0, err
		}
		first = page.Refs[max(slices.IndexFunc(page.Refs, recent), 0)]
	}
	from := first.Start
	for _, t := range index.Aborted {
		if t.LastOffset >= root.End {
			from = min(from, t.FirstOffset)
		}
	}
	listed, err := j.listedAfter(refs)
	if err != nil {
		return 0, err
	}
	for _, t := range listed.before(math.MaxInt64) {
		from = min(from, t.last)
	}
	return max(from, root.Start), nil
}
