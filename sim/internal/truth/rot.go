package truth

import (
	"bytes"
	"math"
	"slices"

	"github.com/moldau/moldau/sim/internal/records"
)

// This file describes corruption that the brokers must repair. It changes a replica's files, but must not
// change what any replica believes. The exceptions are a batch's base offset and leader epoch, which no
// checksum covers. Once a replica accepts a wrong value, the ledger cannot identify the partition's batches.

// rot is a corrupt batch in one replica.
type rot struct {
	node  int32
	name  string // of the partition
	epoch int32  // before the fault
	raw   []byte // after the fault
	// disguised is the header of raw if its checksum is still correct, and otherwise nil.
	disguised *records.Batch
	// repairedIn is the partition's leader epoch at the repair, or math.MaxInt32.
	repairedIn int32
}

// Rotted records that a fault has changed a batch of a leader epoch to raw, in a node's replica of the
// partition with the given directory name. The other replicas must have intact copies of the batch.
func (l *Ledger) Rotted(node int32, name string, epoch int32, raw []byte) {
	x := rot{node: node, name: name, epoch: epoch, raw: raw, repairedIn: math.MaxInt32}
	if h, _, err := records.Next(raw); err == nil && h.Check() == nil {
		x.disguised = h
	}
	l.mu.Lock()
	defer l.mu.Unlock()
	l.rots = append(l.rots, x)
}

// Repaired records that no replica of the partition with the given directory name has a corrupt batch.
func (l *Ledger) Repaired(name string) {
	l.named(name, func(p *partition) {
		for i := range l.rots {
			if x := &l.rots[i]; x.name == name {
				x.repairedIn = min(x.repairedIn, p.newest.LeaderEpoch)
			}
		}
	})
}

// rottenIn reports whether a node's replica has had a corrupt batch since a leader epoch began.
func (p *partition) rottenIn(node, epoch int32) bool {
	return p.hasRot(node, func(x rot) bool { return x.repairedIn >= epoch })
}

// hasRot reports whether any corrupt batch of a node's replica matches, even if it has been repaired.
func (p *partition) hasRot(node int32, match func(rot) bool) bool {
	return slices.ContainsFunc(p.ledger.rots, func(x rot) bool { return x.node == node && x.name == p.name && match(x) })
}

// rotsOn counts the corrupt batches that a node's replica has ever had.
func (p *partition) rotsOn(node int32) (count int) {
	for _, x := range p.ledger.rots {
		if x.node == node && x.name == p.name {
			count++
		}
	}
	return count
}

// isRotten reports whether a fault explains the stored batch h with the bytes raw. The checksum identifies
// a batch with a corrupt length, or with a repair that a power loss has torn.
func (r *replica) isRotten(h *records.Batch, raw []byte) bool {
	return r.p.rotsOn(r.Node) > 0 && h.Check() != nil || r.p.hasRot(r.Node, func(x rot) bool { return bytes.Equal(raw, x.raw) })
}

// awaitsRepair reports whether the replica's segments still have a corrupt batch.
func (r *replica) awaitsRepair(segments [][]byte) bool {
	return r.p.hasRot(r.Node, func(x rot) bool {
		return slices.ContainsFunc(segments, func(segment []byte) bool { return bytes.Contains(segment, x.raw) })
	})
}

// isDisguised reports whether h is a copy of a corrupt batch whose checksum is still correct.
func (p *partition) isDisguised(h *records.Batch) bool {
	return slices.ContainsFunc(p.ledger.rots, func(x rot) bool {
		d := x.disguised
		return d != nil && x.name == p.name && d.BaseOffset == h.BaseOffset && d.LeaderEpoch == h.LeaderEpoch && d.CRC == h.CRC
	})
}

// recoveredRottenEpoch reports whether recovery has accepted a corrupt leader epoch. It cannot detect one
// after the last entry of the leader epoch file.
func (r *observer) recoveredRottenEpoch() bool {
	return r.p.hasRot(r.Node, func(x rot) bool {
		d := x.disguised
		if d == nil || d.LeaderEpoch == x.epoch || d.BaseOffset >= r.state.Next {
			return false
		}
		return epochAt(r.source.Epochs(), d.BaseOffset) == d.LeaderEpoch
	})
}
