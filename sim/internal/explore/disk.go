package explore

import (
	"encoding/binary"
	"fmt"
	"slices"

	"github.com/moldau/moldau/broker/storage/batch"
	"github.com/moldau/moldau/broker/storage/buffer"
	"github.com/moldau/moldau/broker/storage/seglog"
	"github.com/moldau/moldau/internal/base/invariant"
	"github.com/moldau/moldau/internal/simhook/guard"
)

// entry is a batch of one record. It holds the leader epoch of the append and a value that is
// unique to the append.
type entry struct {
	epoch int8
	value uint8
}

// batchLen is the size of every batch in bytes. The last byte is the value.
const batchLen = batch.HeaderSize + 9

// disk models a replica's log on a disk that loses unsynced data. Writes complete immediately, unless
// the world has SlowWrites. A sync is a separate step and covers one more batch.
type disk struct {
	base   int64   // first offset that the log may hold
	log    []entry // the log as the process sees it
	synced int     // number of entries covered by a completed sync
	// unwritten holds the appends that the disk worker has not executed yet.
	unwritten []entry

	start, startSynced int64 // log start offset, in memory and on disk

	// before is the log before a truncation that is not durable yet. It may reappear after a crash.
	// cutting is true while the truncation is in progress.
	before  []entry
	cutting bool
	emptied bool // the latest truncation emptied the log

	mark     int64           // S, the synced-through mark
	dir      uint8           // number of times the directory was replaced
	recorded seglog.Standing // the classification that recovery made durable
}

func (k *disk) clone() disk {
	c := *k
	c.log, c.before = slices.Clone(k.log), slices.Clone(k.before)
	c.unwritten = slices.Clone(k.unwritten)
	return c
}

func (k *disk) end() int64 { return k.base + int64(len(k.log)) }

// durable returns D, the durable end offset.
func (k *disk) durable() int64 { return k.base + int64(k.synced) }

// at returns the batch at offset.
func (k *disk) at(offset int64) (entry, bool) {
	i := offset - k.base
	if i < 0 || i >= int64(len(k.log)) || offset < k.start {
		return entry{}, false
	}
	return k.log[i], true
}

func (k *disk) encode(dst []byte) []byte {
	dst = binary.AppendVarint(dst, k.base)
	dst = appendEntries(dst, k.log)
	dst = appendEntries(dst, k.unwritten)
	dst = append(dst, byte(k.synced))
	dst = binary.AppendVarint(dst, k.start)
	dst = binary.AppendVarint(dst, k.startSynced)
	dst = appendEntries(dst, k.before)
	dst = append(dst, flag(k.cutting), flag(k.cutting && k.emptied), k.dir, byte(k.recorded))
	return binary.AppendVarint(dst, k.mark)
}

func appendEntries(dst []byte, list []entry) []byte {
	dst = append(dst, byte(len(list)))
	for _, e := range list {
		dst = append(dst, byte(e.epoch), e.value)
	}
	return dst
}

func flag(b bool) byte {
	if b {
		return 1
	}
	return 0
}

// String formats the log for counterexamples, such as "a1 b2". A bar follows the synced part.
func (k *disk) String() string {
	s := "["
	if k.base > 0 || k.start > k.base {
		s += fmt.Sprintf("from %d:", k.start)
	}
	for i, e := range k.log {
		if i > 0 && i != k.synced {
			s += " "
		}
		if i == k.synced {
			s += "|"
		}
		s += e.String()
	}
	s += "]"
	if len(k.unwritten) > 0 {
		s += fmt.Sprintf(" writes %v", k.unwritten)
	}
	if k.before != nil {
		s += fmt.Sprintf(" was %v", k.before)
	}
	return s
}

func (e entry) String() string { return fmt.Sprintf("%c%d", 'a'+e.value-1, e.epoch) }

// execute executes a replica's disk operations and returns their completions in order.
func (k *disk) execute(w *World, ops []seglog.Op) (done []seglog.Done) {
	for i := range ops {
		switch op := &ops[i]; op.Kind {
		case seglog.OpAppend:
			k.append(op.Append.FirstOffset, op.Append.Data.Bytes)
			if !w.SlowWrites {
				done = append(done, k.write(len(k.unwritten)))
			}
		case seglog.OpTruncate:
			done = append(done, k.truncate(w, op.Offset)...)
		case seglog.OpRestartAt:
			done = append(done, k.restartAt(w, op.Offset)...)
		case seglog.OpLogStart:
			k.start = max(k.start, op.Offset)
			if !w.SlowLogStart {
				k.startSynced = k.start
				done = append(done, seglog.Done{Kind: seglog.LogStarted, UpTo: k.start})
			}
		case seglog.OpDeleteSegments, seglog.OpSync, seglog.OpResume:
		default:
			invariant.Unreachable("operation of kind %d", op.Kind)
		}
	}
	return done
}

// assignedEnd returns the offset of the next append.
func (k *disk) assignedEnd() int64 { return k.end() + int64(len(k.unwritten)) }

// assigned is like at, but also returns a batch that is not written yet.
func (k *disk) assigned(offset int64) (entry, bool) {
	if offset >= k.end() && offset < k.assignedEnd() {
		return k.unwritten[offset-k.end()], true
	}
	return k.at(offset)
}

func (k *disk) append(at int64, data []byte) {
	invariant.Check(at == k.assignedEnd() && len(data)%batchLen == 0, "append of %d bytes at %d, the log ends at %d", len(data), at, k.assignedEnd())
	for ; len(data) > 0; data = data[batchLen:] {
		k.unwritten = append(k.unwritten, entry{int8(binary.BigEndian.Uint32(data[12:])), data[batchLen-1]})
	}
}

// write writes the next n batches.
func (k *disk) write(n int) seglog.Done {
	k.log = append(k.log, k.unwritten[:n]...)
	k.unwritten = k.unwritten[n:]
	return seglog.Done{Kind: seglog.Written, UpTo: k.end()}
}

// truncate truncates the log. The truncation is durable before it completes (rule F3). If that rule
// is disabled, the old data reappears after a crash.
func (k *disk) truncate(w *World, to int64) []seglog.Done {
	to = max(to, k.base)
	invariant.Check(to <= k.end(), "truncation to %d, the log ends at %d", to, k.end())
	return k.shorten(w, int(to-k.base), to, true)
}

// restartAt empties the log and restarts it at offset.
func (k *disk) restartAt(w *World, offset int64) []seglog.Done {
	if offset != k.base { // the model does not track old data at other offsets
		k.base, k.log, k.synced, k.before = offset, nil, 0, nil
	}
	k.start, k.startSynced = offset, offset
	return k.shorten(w, 0, offset, false)
}

// shorten retains the first n batches, which end at offset to.
func (k *disk) shorten(w *World, n int, to int64, last bool) []seglog.Done {
	if k.before == nil && k.synced > n {
		k.before = slices.Clone(k.log[:k.synced])
	}
	k.log, k.synced = k.log[:n], min(k.synced, n)
	if !w.Out.Out(guard.F3Mark) {
		k.mark = min(k.mark, to)
	}
	k.emptied = !last
	switch {
	case w.Out.Out(guard.F3Durable):
		return []seglog.Done{k.truncated()}
	case w.SlowCut:
		k.cutting = true
		return nil
	}
	return []seglog.Done{k.cut()}
}

// truncated returns the completion of a truncation.
func (k *disk) truncated() seglog.Done {
	d := seglog.Done{Kind: seglog.Truncated, UpTo: k.end()}
	if !k.emptied {
		last := k.segment()
		d.Last = &last
	}
	return d
}

// cut makes a truncation durable.
func (k *disk) cut() seglog.Done {
	k.before, k.cutting = nil, false
	return k.truncated()
}

// sync syncs one more batch.
func (k *disk) sync(w *World) seglog.Done {
	k.synced++
	if k.before != nil && k.synced >= len(k.before) { // the newly synced data replaces it
		k.before = nil
	}
	if w.Marks {
		k.mark = k.durable()
	}
	return seglog.Done{Kind: seglog.Durable, UpTo: k.durable()}
}

// syncBefore completes a sync that started before the current truncation. That sync covers the log
// as it was then.
func (k *disk) syncBefore() seglog.Done {
	return seglog.Done{Kind: seglog.Durable, UpTo: k.base + int64(len(k.before))}
}

// segment returns the only segment of the log.
func (k *disk) segment() seglog.Segment {
	s := seglog.EmptySegment(k.base, 0)
	s.Size = int64(len(k.log)) * batchLen
	s.SinceIndex = s.Size
	return s
}

// state returns the log state that recovery passes to the replica.
func (k *disk) state(e seglog.Evidence, highWatermark int64) seglog.State {
	e.End, e.LastEpoch, e.Recorded, e.SyncedThrough = k.end(), -1, k.recorded, k.mark
	st := seglog.State{LogStart: k.start, End: k.end(), Segments: []seglog.Segment{k.segment()}, HighWatermark: min(highWatermark, k.end())}
	for i, b := range k.log {
		if i == 0 || b.epoch != k.log[i-1].epoch {
			st.Epochs = append(st.Epochs, seglog.EpochStart{Epoch: int32(b.epoch), Offset: k.base + int64(i)})
		}
		e.LastEpoch = int32(b.epoch)
	}
	st.Evidence = e
	return st
}

// batchAt returns the metadata and the bytes of the entry as a batch at offset.
func (e entry) batchAt(offset int64) (seglog.Batch, buffer.Slice) {
	data := make([]byte, batchLen)
	batch.SetBaseOffset(data, offset)
	batch.SetLeaderEpoch(data, int32(e.epoch))
	data[batchLen-1] = e.value
	return seglog.Batch{
		BaseOffset: offset, LeaderEpoch: int32(e.epoch), Size: batchLen, MaxTimestamp: -1, ProducerID: -1, ProducerEpoch: -1, BaseSequence: -1,
	}, buffer.Own(data)
}

// classify classifies a log as recovery does.
func (w *World) classify(e seglog.Evidence) seglog.Standing {
	if w.Out.Out(guard.S5Doubtful) {
		e.Cut = false
	}
	if w.Out.Out(guard.S5Recorded) {
		e.Recorded = seglog.Intact
	}
	if w.Out.Out(guard.S5Unclean) {
		e.Clean = true
	}
	return seglog.Classify(w.Durability, e)
}
