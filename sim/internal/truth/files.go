package truth

import (
	"encoding/binary"
	"fmt"
	"hash/crc32"
	"path"
	"slices"
	"strconv"
	"strings"

	"github.com/moldau/moldau/disk/vfs"
	"github.com/moldau/moldau/internal/simhook/probe"
)

// Kafka's file formats.
const (
	epochsFile    = "leader-epoch-checkpoint"
	offsetDigits  = 20
	snapshotHead  = 10
	snapshotEntry = 46
	abortEntry    = 34
	fileBytesMax  = 64 << 20
)

// files holds the contents of a partition directory at one moment.
type files struct {
	segments   [][]byte
	aborts     []byte // all transaction indexes
	epochs     []byte
	snapshot   []byte // the latest
	snapshotAt int64
}

// CheckFiles compares the files of a node's open replicas with the history.
func (l *Ledger) CheckFiles(node int32, disk vfs.FS) {
	l.mu.Lock()
	list := l.replicasOn(node)
	l.mu.Unlock()
	for _, r := range list {
		r.checkFiles(disk)
	}
}

// stable reports whether the replica's files are in use and no truncation is changing them.
func (r *replica) stable() bool {
	return !r.closed && !r.state.Truncating && !r.state.Offline && r.Alive()
}

// withFiles reads the replica's files, and calls check with the lock if they have not changed. The
// files are complete and committed below the offset end.
func (r *replica) withFiles(disk vfs.FS, check func(f *files, end int64)) {
	p, l := r.p, r.p.ledger
	l.mu.Lock()
	before, cuts, stable, logs := r.state, r.cuts, r.stable() && r.tip != nil, p.keyed || p.transactional
	l.mu.Unlock()
	if !stable {
		return
	}
	f, ok := readFiles(disk, path.Join(before.Dir, p.name), logs) // without the lock, which the disk's faults need
	l.mu.Lock()
	defer l.mu.Unlock()
	if !ok || !r.stable() || r.cuts != cuts || r.state.Dir != before.Dir || !r.tip.whole() {
		return
	}
	check(&f, min(before.HighWatermark, before.Written))
}

func (r *replica) checkFiles(disk vfs.FS) {
	r.withFiles(disk, func(f *files, end int64) {
		r.p.ledger.checks["files"]++
		r.checkEpochsFile(string(f.epochs), end)
		if f.snapshotAt <= end {
			r.checkSnapshot(f.snapshot, f.snapshotAt)
		}
		if log, ok := r.readLog(f.segments, end); ok {
			r.checkAborts(f.aborts, log)
			r.checkCleaned(log)
		}
	})
}

// readFiles reads a partition directory. It fails if the directory changes, or if the cleaner is
// replacing segments.
func readFiles(disk vfs.FS, dir string, logs bool) (f files, ok bool) {
	infos, err := disk.List(dir)
	if err != nil {
		return f, false
	}
	var names []string
	for _, info := range infos {
		names = append(names, info.Name)
	}
	slices.Sort(names)
	ok = true
	read := func(name string) []byte {
		raw, err := vfs.ReadFile(disk, path.Join(dir, name), fileBytesMax)
		ok = ok && err == nil
		return raw
	}
	for _, name := range slices.Backward(names) {
		switch suffix := path.Ext(name); {
		case suffix == ".swap":
			return f, false
		case name == epochsFile:
			f.epochs = read(name)
		case len(name) != offsetDigits+len(suffix):
		case suffix == ".snapshot" && f.snapshot == nil:
			f.snapshot = read(name)
			f.snapshotAt, _ = strconv.ParseInt(name[:offsetDigits], 10, 64) // 0 is never checked
		case suffix == ".log" && logs:
			f.segments = append(f.segments, read(name))
		case suffix == ".txnindex" && logs:
			raw := read(name)
			f.aborts = append(f.aborts, raw[:len(raw)-len(raw)%abortEntry]...)
		}
	}
	slices.Reverse(f.segments)
	after, err := disk.List(dir)
	return f, ok && err == nil && slices.EqualFunc(infos, after, func(a, b vfs.Info) bool { return a.Name == b.Name && a.Size == b.Size })
}

// checkEpochsFile checks the entries of the leader epoch file below an offset. The file may lag, so
// entries may be missing, and an epoch that wrote nothing may remain.
func (r *replica) checkEpochsFile(text string, end int64) {
	for line := range strings.Lines(text) {
		var e probe.Epoch
		if n, _ := fmt.Sscanf(line, "%d %d", &e.Epoch, &e.Start); n < 2 || e.Start < r.state.Start || e.Start >= end {
			continue
		}
		if leader := r.p.leaders[e.Epoch]; leader == nil || leader.end <= e.Start {
			continue
		}
		b := r.tip.at(e.Start)
		if b != nil && b.branch.epoch > e.Epoch && b.branch.batches[0] == b {
			// Recovery replaces the entry of an epoch whose records were all lost or deleted.
			lostEpoch, lost := r.p.lostEpoch[r.Node]
			if parent := b.branch.parent; lost && e.Epoch <= lostEpoch || parent != nil && parent.branch.epoch == e.Epoch {
				continue
			}
		}
		if b != nil && b.branch.epoch != e.Epoch {
			r.p.violation("epoch-file", "the file on n%d starts epoch %d at offset %d, which is of epoch %d", r.Node, e.Epoch, e.Start, b.branch.epoch)
		}
	}
}

// checkSnapshot compares a producer snapshot with the state at its offset. It skips a torn file.
func (r *replica) checkSnapshot(raw []byte, offset int64) {
	tip := r.tip.at(offset - 1)
	if !r.p.derivable(r.Node, tip) || tip.end != offset || offset < r.state.Start || !snapshotIntact(raw) {
		return
	}
	r.p.ledger.checks["snapshots"]++
	var got []probe.Producer
	for e := range slices.Chunk(raw[snapshotHead:], snapshotEntry) {
		x := probe.Producer{ID: int64At(e, 0), Epoch: int16(binary.BigEndian.Uint16(e[8:])), CoordinatorEpoch: int32At(e, 34), OpenSince: int64At(e, 38)}
		if last := int64At(e, 14); last >= 0 {
			x.Batches = []probe.Batch{{First: last - int64(int32At(e, 22)), Last: last, LastSequence: int32At(e, 10)}}
		}
		got = append(got, x)
	}
	r.p.compareProducers(fmt.Sprintf("the snapshot on n%d", r.Node), tip, new(derivation).at(tip), got, 1)
}

func snapshotIntact(raw []byte) bool {
	return len(raw) >= snapshotHead && len(raw) == snapshotHead+int(int32At(raw, 6))*snapshotEntry &&
		crc32.Checksum(raw[6:], crc32.MakeTable(crc32.Castagnoli)) == uint32(int32At(raw, 2))
}

func int32At(b []byte, at int) int32 { return int32(binary.BigEndian.Uint32(b[at:])) }
func int64At(b []byte, at int) int64 { return int64(binary.BigEndian.Uint64(b[at:])) }

// checkAborts checks the transaction indexes. Each entry must belong to an abort marker. Each aborted
// transaction that still has records must have an entry that covers them, unless the disk has rejected it.
func (r *replica) checkAborts(index []byte, log *stored) {
	p := r.p
	listed := map[*batch]int64{}
	for e := range slices.Chunk(index, abortEntry) {
		producer, first, last, stable := int64At(e, 2), int64At(e, 10), int64At(e, 18), int64At(e, 26)
		if last < log.start || last >= log.end {
			continue
		}
		p.ledger.checks["aborts"]++
		marker := r.tip.at(last)
		if marker.marker != aborted || marker.producer != producer || marker.first == nil || first < marker.first.base {
			p.violation("abort-index", "n%d lists offsets %d to %d of producer %d as aborted, which is no aborted transaction", r.Node, first, last, producer)
			continue
		}
		listed[marker] = first
		for _, other := range marker.open {
			if b := log.remains[other]; b != nil && b.base < stable && b.base < last {
				p.violation("abort-index", "n%d lists the last stable offset %d for the marker at %d, but a transaction was open since %d", r.Node, stable, last, b.base)
			}
		}
	}
	complete := log.end >= p.unindexed[r.Node]
	for _, marker := range log.path {
		b := log.remains[marker.first]
		switch first, ok := listed[marker]; {
		case marker.marker != aborted || b == nil || ok && first <= b.base:
		case !ok && marker.base < p.unindexed[r.Node]:
			complete = false
		default:
			p.violation("abort-index", "n%d has the batch at offset %d, but does not list its abort at offset %d", r.Node, b.base, marker.base)
		}
	}
	if complete {
		delete(p.unindexed, r.Node)
	}
}
