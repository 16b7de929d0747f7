package truth

import (
	"maps"
	"slices"

	"github.com/moldau/moldau/disk/vfs"
)

// Pass describes a completed cleaning of one log.
type Pass struct {
	TopicID   [16]byte
	Partition int32
	// Dir is the log directory. After a move, the ledger learns it only with the replica's next step.
	Dir string
	// End is the offset below which the log is clean, unless Partial is set.
	End     int64
	Partial bool
	// NowMs is the wall time by which the pass has judged delete horizons.
	NowMs, DeleteRetentionMs int64
	// Held reports that nothing could expire, because a replica was out of sync.
	Held bool
	// HeldAt, if positive, is the offset from which nothing could expire, because another replica had
	// not reported its cleaning.
	HeldAt int64
}

// holds reports whether the pass may keep an expired tombstone or marker. Its last offset may have been
// the last one of the log.
func (p *Pass) holds(offset int64) bool {
	return p.Held || (p.HeldAt > 0 && offset >= p.HeldAt) || offset == p.End-1
}

// cleaning is what a pass has left in a replica's log.
type cleaning struct {
	Pass
	cuts, jumps, rots int
	// steady reports that the clock has not jumped and that the log has been intact since the previous
	// pass. NowMs may otherwise be a time before the jump, or a repair may copy another replica's log.
	steady   bool
	expiring map[int64]expiring
	remains  map[*batch]*batch // as in stored
}

// expiring is a stored tombstone or marker.
type expiring struct {
	horizon int64 // or -1
	last    int64 // the last offset of its batch
}

// ClockChanged reports that a node's wall clock has jumped, so that the times of its earlier passes
// prove nothing.
func (l *Ledger) ClockChanged(node int32) {
	l.mu.Lock()
	defer l.mu.Unlock()
	l.jumps[node]++
}

// Cleaning records that a cleaner has begun to write a segment of the partition with a directory name.
func (l *Ledger) Cleaning(name string) {
	l.named(name, func(p *partition) {
		if p.keyed { // otherwise the segment is only encrypted again or repaired
			p.cleanedBelow = p.committedMax
		}
	})
}

// Cleaned compares a log after a pass with the log after the previous pass. The cleaner must not run
// until it returns. Interrupted passes may have changed the log between the two.
func (l *Ledger) Cleaned(node int32, disk vfs.FS, pass Pass) {
	l.mu.Lock()
	var r *replica
	for _, p := range l.partitions {
		if x := p.replicaOn(node); x != nil && !x.closed && p.TopicID == pass.TopicID && p.Index == pass.Partition {
			r, x.cleanedTo = x, pass.End
		}
	}
	l.mu.Unlock()
	if r == nil {
		return
	}
	r.withFiles(disk, func(f *files, end int64) {
		log, ok := r.readLog(f.segments, end)
		if !ok || r.p.opaque || r.state.Dir != pass.Dir {
			return
		}
		before, jumps := r.cleaned, l.jumps[node]
		if before.cuts == r.cuts {
			r.checkPassEnd(pass.End)
		}
		rots := r.p.rotsOn(node)
		steady := jumps == before.jumps && rots == before.rots && !r.awaitsRepair(f.segments)
		r.cleaned = cleaning{Pass: pass, cuts: r.cuts, jumps: jumps, rots: rots, steady: steady, expiring: log.expiring, remains: log.remains}
		if steady && before.steady && before.cuts == r.cuts && before.DeleteRetentionMs == pass.DeleteRetentionMs {
			l.checks["passes"]++
			r.checkHorizons(log, &before, &pass)
			if !pass.Partial {
				r.checkComplete(log, &before, &pass)
				r.checkMarkersExpire(log, &before, &pass)
			}
		}
	})
}

// checkPassEnd checks that a pass has stayed below the last stable offset. Later records may still be
// truncated or aborted, so they must not replace earlier records.
func (r *replica) checkPassEnd(end int64) {
	p := r.p
	if !p.derivable(r.Node, r.tip) {
		return
	}
	stable := p.committedMax
	for _, first := range r.tip.open {
		if first.base >= max(p.restarted, r.state.Start) {
			stable = min(stable, first.base)
		}
	}
	if end > max(stable, r.state.Start) {
		p.violation("cleaned-unstable", "n%d has cleaned up to offset %d, but the last stable offset is %d", r.Node, end, stable)
	}
}

// checkHorizons checks that tombstones and markers remain for delete.retention.ms after their first
// cleaning, which gives consumers the time to read them.
func (r *replica) checkHorizons(log *stored, before *cleaning, pass *Pass) {
	earliest, latest := before.NowMs+pass.DeleteRetentionMs, pass.NowMs+pass.DeleteRetentionMs
	if latest < pass.NowMs {
		return // the retention is infinite
	}
	newest := lineageOf(r.tip, log.start).newest
	for _, offset := range slices.Sorted(maps.Keys(before.expiring)) {
		from, to := earliest, latest
		if h := before.expiring[offset].horizon; h >= 0 {
			from, to = h, h
		}
		x, kept := log.expiring[offset]
		switch {
		case offset < log.start || offset >= log.end:
		case kept && x.horizon != before.expiring[offset].horizon && (x.horizon < from || x.horizon > to):
			r.p.violation("delete-horizon", "n%d has given offset %d the delete horizon %d, which is not from %d to %d", r.Node, offset, x.horizon, from, to)
		case !kept && from > pass.NowMs && r.tip.at(offset).decides(offset, newest):
			r.p.violation("delete-horizon", "n%d has removed offset %d at least %d ms before its delete horizon", r.Node, offset, from-pass.NowMs)
		}
	}
}

// decides reports whether the batch is a marker, or whether its record at offset is the newest of its key.
func (b *batch) decides(offset int64, newest map[string]int64) bool {
	return b.control || slices.ContainsFunc(b.records, func(one record) bool {
		at, effective := newest[one.key]
		return one.offset == offset && !one.keyless && effective && at == offset
	})
}

// checkMarkersExpire checks that a marker is treated like a tombstone once its transaction has no batch left.
func (r *replica) checkMarkersExpire(log *stored, before *cleaning, pass *Pass) {
	for _, b := range log.path {
		was, seen := before.expiring[b.base]
		x, kept := log.expiring[b.base]
		switch {
		case b.marker == undecided || b.resets() || !seen || !kept || b.end > pass.End:
		case b.first != nil && (b.first.base < log.start || before.remains[b.first] != nil):
		case x.horizon < 0 && pass.NowMs+pass.DeleteRetentionMs >= pass.NowMs, was.horizon >= 0 && was.horizon <= pass.NowMs && !pass.holds(b.base):
			r.p.violation("not-cleaned", "n%d has cleaned below offset %d, but the marker at offset %d does not expire", r.Node, pass.End, b.base)
		}
	}
}

// checkComplete checks that a pass has done its work. Below its end, no record is aborted or replaced,
// each tombstone has a delete horizon, and no tombstone has outlived an earlier pass's horizon.
func (r *replica) checkComplete(log *stored, before *cleaning, pass *Pass) {
	p := r.p
	outcomes := lineageOf(r.tip, log.start).outcomes
	offsets := map[string]int64{}
	for _, b := range log.path {
		for _, one := range b.records {
			if one.offset < log.start || one.offset >= pass.End || !log.records[one.offset] {
				continue
			}
			older, replaced := offsets[one.key]
			offsets[one.key] = one.offset
			x, tombstone := log.expiring[one.offset]
			was, seen := before.expiring[one.offset]
			switch {
			case b.first != nil && outcomes[b.first] == aborted:
				p.violation("not-cleaned", "n%d has cleaned below offset %d, but keeps the aborted record at offset %d", r.Node, pass.End, one.offset)
			case one.keyless:
				p.violation("not-cleaned", "n%d has cleaned below offset %d, but keeps the record without a key at offset %d", r.Node, pass.End, one.offset)
			case replaced:
				p.violation("not-cleaned", "n%d has cleaned below offset %d, but keeps the key %q at offsets %d and %d", r.Node, pass.End, one.key, older, one.offset)
			case tombstone && x.horizon < 0 && x.last < pass.End && pass.NowMs+pass.DeleteRetentionMs >= pass.NowMs:
				p.violation("not-cleaned", "n%d has cleaned below offset %d, but the tombstone at offset %d has no delete horizon", r.Node, pass.End, one.offset)
			case seen && was.horizon >= 0 && was.horizon <= pass.NowMs && !pass.holds(one.offset):
				p.violation("not-cleaned", "n%d has cleaned below offset %d, but keeps the expired tombstone at offset %d", r.Node, pass.End, one.offset)
			}
		}
	}
}
