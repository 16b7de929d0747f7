package logmodel

import (
	"bytes"
	"errors"
	"fmt"
	"io/fs"
	"math"
	"slices"

	"github.com/moldau/moldau/broker/storage/seglog"
	"github.com/moldau/moldau/disk/vfs"
	"github.com/moldau/moldau/sim/internal/records"
	"github.com/moldau/moldau/sim/internal/trial"
)

// stored is a batch in a segment file.
type stored struct {
	*entry
	segment, position int64
	horizon           int64 // see records.Batch.DeleteHorizon
}

func (b *stored) offset(r *records.Record) int64 { return b.BaseOffset + int64(r.Delta) }

func (e *episode) folder(l *log) string { return e.settings.paths[l.dir] + "/" + l.String() }

func (e *episode) fileName(l *log, base int64, suffix string) string {
	return fmt.Sprintf("%s/%020d%s", e.folder(l), base, suffix)
}

// readFile reads a file without faults. A missing file is empty.
func (e *episode) readFile(name string) []byte {
	raw, err := vfs.ReadFile(e.disk.FS, name, math.MaxInt32)
	e.require(err == nil || errors.Is(err, fs.ErrNotExist), "cannot read %s: %v", name, err)
	return raw
}

// verify compares everything that the engine knows about a log with the model. It returns the batches
// in the files.
func (e *episode) verify(l *log) []stored {
	v, err := l.part.View()
	e.must(err)
	held, err := v.Producers()
	e.must(err)
	e.applyCompletions()
	e.checkAlive()
	m := l.machine
	e.require(v.Start == l.start && m.LogStart() == l.start && v.End == l.end() && m.Next() == l.end(),
		"%v has the offsets %d to %d, but the disk worker has %d to %d, and the replica %d to %d", l, l.start, l.end(), v.Start, v.End, m.LogStart(), m.Next())
	e.require(v.Stable == l.stable(), "%v: the last stable offset is %d, not %d", l, v.Stable, l.stable())
	e.require(v.Cleaned == l.cleaned, "%v counts as compacted up to %d, not %d", l, v.Cleaned, l.cleaned)
	e.require(slices.EqualFunc(v.Segments, m.Segments(), func(a, b seglog.Segment) bool { a.Created = b.Created; return a == b }),
		"%v: the disk worker has the segments %+v, and the replica has %+v", l, v.Segments, m.Segments())
	e.checkEpochs(l, v.Epochs.Entries())
	e.checkProducers(l, "the disk worker", held)
	e.checkProducers(l, "the replica", m.Producers().Entries())
	if producers := l.producers(); len(producers) > 0 {
		if p := oneOf(e.rand, producers...); !l.vague[p.id] {
			e.checkVerdicts(l, p)
		}
	}
	batches := e.scan(l)
	e.checkRecords(l, batches)
	e.checkQueries(l, batches)
	return batches
}

// scan reads the segments of a log, and checks that the replica describes them correctly.
func (e *episode) scan(l *log) (batches []stored) {
	segments := l.machine.Segments()
	next := segments[0].Base
	e.require(next <= l.start, "%v starts at %d, but its first segment at %d", l, l.start, next)
	for _, s := range segments {
		e.require(s.Base == next, "%v: segment %d follows offset %d", l, s.Base, next)
		want := s
		want.Size, want.FirstTimestamp, want.MaxTimestamp, want.MaxTimestampOffset = 0, -1, -1, -1
		for raw := e.readSegment(l, s); len(raw) > 0; {
			b := e.parse(l, raw, next)
			b.segment, b.position = s.Base, want.Size
			if b.timestamp > want.MaxTimestamp {
				want.MaxTimestamp, want.MaxTimestampOffset = b.timestamp, b.end-1
			}
			if want.Size == 0 {
				want.FirstTimestamp = b.timestamp
			}
			batches, raw, next, want.Size = append(batches, b), raw[len(b.raw):], b.end, want.Size+int64(len(b.raw))
		}
		if s != want && s.Size == want.Size && s.Base < min(l.indexed, l.found) && s.MaxTimestamp >= want.MaxTimestamp {
			want, l.indexedFrom = s, max(l.indexedFrom, s.Base+1) // recovery does not notice a compaction that keeps the size
		}
		e.require(s == want, "%v has the segment %+v, but its file has %+v", l, s, want)
	}
	e.require(next == l.end(), "%v ends at %d, but its files at %d", l, l.end(), next)
	return batches
}

// parse returns the first batch in raw, which must start at the offset base. Only the cleaner may have
// changed it.
func (e *episode) parse(l *log, raw []byte, base int64) stored {
	rest := l.from(base)
	e.require(len(rest) > 0, "%v has %d bytes after its end at %d", l, len(raw), base)
	original := rest[0]
	if original.BaseOffset == base && bytes.HasPrefix(raw, original.raw) {
		return stored{entry: original, horizon: -1}
	}
	h, after, err := records.Next(raw)
	if err == nil {
		err = errors.Join(h.Check(), e.reader.Read(h))
	}
	e.require(err == nil && h.BaseOffset == base && base < l.indexed, "%v has another batch at offset %d than was appended: %v", l, base, err)
	b := &entry{Batch: *h, raw: raw[:len(raw)-len(after)], end: h.LastOffset() + 1, timestamp: -1}
	e.require(b.end <= l.end() && b.LeaderEpoch == original.LeaderEpoch && b.LeaderEpoch == l.from(b.end - 1)[0].LeaderEpoch,
		"%v has the offsets %d to %d in the wrong leader epoch %d", l, base, b.end, b.LeaderEpoch)
	e.require(len(b.Records) == 0 && b.ProducerID < 0 || b.ProducerID == original.ProducerID && b.ProducerEpoch == original.ProducerEpoch &&
		b.Transactional == original.Transactional && b.Control == original.Control, "%v has another producer at offset %d", l, base)
	b.Records = nil
	for _, r := range h.Records {
		i := int(base-original.BaseOffset) + int(r.Delta)
		e.require(i < len(original.Records), "%v has an unknown record at offset %d", l, base+int64(r.Delta))
		x := original.Records[i]
		same := r.TimestampMs == x.TimestampMs && (b.Control && h.Commits() == original.commits || !b.Control && bytes.Equal(r.Key, x.Key) && bytes.Equal(r.Value, x.Value))
		e.require(same, "%v has another record at offset %d", l, base+int64(r.Delta))
		x.Delta = r.Delta
		b.Records, b.timestamp = append(b.Records, x), max(b.timestamp, x.TimestampMs)
	}
	return stored{entry: b, horizon: h.DeleteHorizon()}
}

// checkEpochs checks the leader epochs of the disk worker, and the replica's responses to
// OffsetForLeaderEpoch (KIP-101, KIP-279).
func (e *episode) checkEpochs(l *log, worker []seglog.EpochStart) {
	want, m := l.epochs(), l.machine
	if l.start == l.end() {
		return
	}
	e.require(slices.Equal(worker, want) && slices.Equal(m.Epochs().Entries(), want),
		"%v has the epochs %v, but the disk worker has %v, and the replica %v", l, want, worker, m.Epochs().Entries())
	asked := int32(e.between(int64(max(want[0].Epoch-1, 0)), int64(last(want).Epoch)+1))
	epoch, end, known := asked, l.end(), false
	for _, x := range want {
		if x.Epoch > asked {
			end = x.Offset
			break
		}
		epoch, known = x.Epoch, x.Epoch == asked
	}
	if asked > last(want).Epoch {
		epoch, end = -1, -1
	}
	gotEpoch, gotEnd := m.EpochEnd(asked, l.end())
	e.require(gotEpoch == epoch && gotEnd == end && m.KnowsEpoch(asked) == known, "%v: epoch %d of %v ends as epoch %d at %d", l, asked, want, gotEpoch, gotEnd)
	offset := e.between(l.start, l.end()-1)
	epoch = l.from(offset)[0].LeaderEpoch
	e.require(m.EpochOf(offset) == epoch && m.EpochBefore(offset+1) == epoch, "%v: offset %d is of epoch %d", l, offset, epoch)
}

// checkKafkaFiles checks the files that Kafka would read after a clean shutdown.
func (e *episode) checkKafkaFiles(l *log) {
	e.checkCheckpoints(l)
	e.checkCheckpoint(l, seglog.RecoveryPointFile, l.end())
	err := trial.CheckSegments(e.disk.FS, e.folder(l), l.start, l.end(), l.indexedFrom)
	e.require(err == nil, "%v after a clean shutdown: %v", l, err)
	for _, s := range l.machine.Segments() {
		offsets, times := e.readFile(e.fileName(l, s.Base, seglog.IndexSuffix)), e.readFile(e.fileName(l, s.Base, seglog.TimeIndexSuffix))
		complete := len(offsets) == 8*s.IndexEntries && (s.MaxTimestamp < 0 || bytes.Contains(times, seglog.AppendTimeEntry(nil, s.Base, seglog.TimeEntry{Timestamp: s.MaxTimestamp, Offset: s.MaxTimestampOffset})))
		e.require(complete || s.Base < l.indexedFrom, "%v: the indexes of %+v have %d and %d bytes", l, s, len(offsets), len(times))
	}
	if l.start == l.end() {
		return
	}
	want := fmt.Appendf(nil, "0\n%d\n", len(l.epochs()))
	for _, x := range l.epochs() {
		want = fmt.Appendf(want, "%d %d\n", x.Epoch, x.Offset)
	}
	got := e.readFile(e.folder(l) + "/" + seglog.LeaderEpochFile)
	e.require(bytes.Equal(got, want), "%v: the leader epoch file has %q, not %q", l, got, want)
	if l.machine.Producers().Len() > 0 {
		entries, err := seglog.DecodeSnapshot(e.readFile(e.fileName(l, l.end(), seglog.SnapshotSuffix)))
		e.require(err == nil || l.end() < l.indexedFrom, "%v: the last producer snapshot is unreadable: %v", l, err)
		if loose := l.clone(); err == nil {
			loose.detailedFrom = l.end() // a snapshot has only the last batches
			e.checkProducers(loose, "the last snapshot", entries)
		}
	}
}

// checkCheckpoints checks the checkpoints that are written in the background.
func (e *episode) checkCheckpoints(l *log) {
	e.checkCheckpoint(l, seglog.HighWatermarkFile, l.hw)
	e.checkCheckpoint(l, seglog.CleanerFile, l.cleaned)
}

// checkCheckpoint checks the log's line in one of Kafka's checkpoints. A missing line means 0.
func (e *episode) checkCheckpoint(l *log, file string, want int64) {
	got := trial.Checkpoint(e.disk.FS, e.settings.paths[l.dir], file)[l.String()]
	e.require(got == want || file == seglog.HighWatermarkFile && got <= want && want == l.start, "%v has the offset %d in %s, not %d", l, got, file, want)
}
