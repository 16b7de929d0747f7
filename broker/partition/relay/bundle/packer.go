package bundle

import (
	"math"
	"slices"

	"github.com/moldau/moldau/broker/kafka"
	"github.com/moldau/moldau/broker/storage/batch"
	"github.com/moldau/moldau/internal/simhook/bound"
	"github.com/moldau/moldau/internal/simhook/mark"
)

const (
	// fullBytes is the size of the new batches at which a bundle takes no more records. Copies of a batch do not
	// count, so that they never cause more uploads.
	fullBytes = 8 << 20
	// budgetBytes limits the content of all bundles whose upload has not finished.
	budgetBytes = 128 << 20
	// probeText is the content of a probe.
	probeText = "probe"
)

// FullSize returns the size at which a bundle takes no more records.
func FullSize() int { return bound.Of("bundle.full-bytes", fullBytes, 512, 16384) }

// Packer fills the bundles of one broker. A bundle is open until it is full or the caller cuts it, and is
// pending until the caller reports the end of its upload.
type Packer struct {
	next    uint64     // the number of the next bundle
	pending []*pending // oldest first; only the last can be open
	bytes   int        // of all pending bundles
	limit   int64      // of bytes, besides budgetBytes
}

// stage is the state of a pending bundle.
type stage uint8

const (
	stageOpen     stage = iota // takes new batches
	stageFull                  // takes only new readers for its batches
	stageWhole                 // is cut, with LayoutWhole
	stageArranged              // is cut, with LayoutSections
)

type pending struct {
	id      ID
	stage   stage
	entries []*entry
	index   map[batchKey]*entry
	readers []*reader
	size    int // of the content
	fresh   int // the part of size that no other pending bundle had
}

// refer records that a follower needs an entry. It returns false if the object does not permit that anymore.
func (b *pending) refer(follower Follower, e *entry) bool {
	r := b.reader(follower)
	if slices.Contains(e.readers, r) {
		return true
	}
	if b.stage == stageArranged && !r.takeLate(e) {
		return false
	}
	r.add(e)
	return true
}

// reader returns the reader of a follower, and creates it if there is none.
func (b *pending) reader(follower Follower) *reader {
	for _, r := range b.readers {
		if r.follower == follower {
			return r
		}
	}
	r := &reader{follower: follower}
	b.readers = append(b.readers, r)
	return r
}

func (b *pending) piece(e *entry) Piece {
	return Piece{Bundle: b.id, Offset: e.offset, Length: uint32(len(e.bytes))}
}

// batchKey identifies the bytes of a batch. If two batches ever had the same key, a reference would fail its
// checksum. Probes have the zero key.
type batchKey struct {
	partition kafka.TopicPartition
	header    batch.Header
}

// NewPacker returns a Packer whose bundles are numbered from first. A random value keeps the names of a
// broker's incarnations apart.
func NewPacker(first uint64) *Packer { return &Packer{next: first, limit: math.MaxInt64} }

// Limit sets the memory for the pending bundles. It cannot exceed the default.
func (p *Packer) Limit(bytes int64) { p.limit = bytes }

// Add returns the pieces that hold a partition's records for a follower. It copies the batches that no pending
// bundle has yet, so that one bundle serves all followers. It returns nil if the records must use the network,
// because the budget is full or they are not whole batches.
func (p *Packer) Add(nowMs int64, follower Follower, partition kafka.TopicPartition, records []byte) []Piece {
	if !p.fits(len(records)) || !wholeBatches(records) {
		return nil
	}
	var ref Reference
	for len(records) > 0 {
		header, bytes, rest, _ := batch.Next(records) // wholeBatches has checked it
		ref.extend(p.place(nowMs, follower, p.pending, batchKey{partition, header}, bytes))
		records = rest
	}
	return ref.Pieces
}

// AddProbe returns a reference to a few bytes that test the path, or nil if the budget is full.
func (p *Packer) AddProbe(nowMs int64, follower Follower) *Reference {
	content := []byte(probeText)
	if !p.fits(len(content)) {
		return nil
	}
	open := []*pending{p.opened(nowMs)} // a probe whose upload has started would make a slow store look fast
	piece := p.place(nowMs, follower, open, batchKey{}, content)
	return &Reference{Checksum: Checksum(content), Pieces: []Piece{piece}}
}

func wholeBatches(records []byte) bool {
	var err error
	for len(records) > 0 && err == nil {
		_, _, records, err = batch.Next(records)
	}
	return err == nil
}

func (p *Packer) fits(bytes int) bool {
	if int64(p.bytes+bytes) > min(p.limit, bound.Of[int64]("bundle.budget-bytes", budgetBytes, 1024, 65536)) {
		mark.Hit("bundle.budget-full")
		return false
	}
	return true
}

// place returns the piece that one of the given bundles has for a key. If none can serve the follower, it copies
// bytes to the open bundle.
func (p *Packer) place(nowMs int64, follower Follower, among []*pending, key batchKey, bytes []byte) Piece {
	fresh := len(bytes)
	for _, b := range slices.Backward(among) {
		e := b.index[key]
		if e == nil {
			continue
		}
		if b.refer(follower, e) {
			return b.piece(e)
		}
		fresh = 0
	}
	b := p.opened(nowMs)
	e := &entry{bytes: slices.Clone(bytes), offset: uint32(b.size)}
	b.reader(follower).add(e)
	b.index[key] = e
	b.entries = append(b.entries, e)
	b.size += len(bytes)
	b.fresh += fresh
	if b.fresh >= FullSize() {
		b.stage = stageFull
	}
	p.bytes += len(bytes)
	return b.piece(e)
}

// opened returns the open bundle, and creates it if there is none.
func (p *Packer) opened(nowMs int64) *pending {
	if len(p.pending) == 0 || p.pending[len(p.pending)-1].stage != stageOpen {
		p.pending = append(p.pending, &pending{id: ID{CreatedMs: nowMs, Number: p.next}, index: map[batchKey]*entry{}})
		p.next++
	}
	return p.pending[len(p.pending)-1]
}

func (p *Packer) position(id ID) int {
	return slices.IndexFunc(p.pending, func(b *pending) bool { return b.id == id })
}

// IsOpen reports whether a pending bundle still takes records.
func (p *Packer) IsOpen(id ID) bool { return p.pending[p.position(id)].stage == stageOpen }

// Cut closes a pending bundle, and returns the parts of its object. It must be called once for each bundle.
func (p *Packer) Cut(id ID, layout Layout) (parts [][]byte) {
	b := p.pending[p.position(id)]
	if layout == LayoutSections {
		b.stage = stageArranged
		return arrange(b.readers)
	}
	b.stage = stageWhole
	for _, e := range b.entries {
		parts = append(parts, e.bytes)
	}
	return parts
}

// Upload returns what a follower must download from a bundle that is cut. Later references can add to that.
func (p *Packer) Upload(id ID, follower Follower) Upload {
	b := p.pending[p.position(id)]
	if b.stage == stageWhole {
		return Whole(id, uint32(b.size))
	}
	return b.reader(follower).upload(id)
}

// Finish forgets a bundle whose upload has succeeded or failed. No later reference names it.
func (p *Packer) Finish(id ID) {
	i := p.position(id)
	p.bytes -= p.pending[i].size
	p.pending = slices.Delete(p.pending, i, i+1)
}

// Bytes returns the size of the pending bundles in memory.
func (p *Packer) Bytes() int { return p.bytes }
