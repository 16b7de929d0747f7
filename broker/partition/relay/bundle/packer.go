package bundle

import (
	"slices"

	"github.com/moldau/moldau/broker/kafka"
	"github.com/moldau/moldau/broker/storage/batch"
	"github.com/moldau/moldau/internal/simhook/bound"
	"github.com/moldau/moldau/internal/simhook/mark"
)

const (
	// fullBytes is the size at which a bundle takes no more records.
	fullBytes = 8 << 20
	// budgetBytes limits the size of all bundles whose upload has not finished.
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
}

type pending struct {
	id    ID
	open  bool
	parts [][]byte
	size  int
	index map[batchKey]Piece
}

// batchKey identifies the bytes of a batch. If two batches ever had the same key, a reference would fail its
// checksum. Probes have the zero key.
type batchKey struct {
	partition kafka.TopicPartition
	header    batch.Header
}

// NewPacker returns a Packer whose bundles are numbered from first. A random value keeps the names of a
// broker's incarnations apart.
func NewPacker(first uint64) *Packer { return &Packer{next: first} }

// Add returns the pieces that hold a partition's records. It copies the batches that no pending bundle has
// yet, so that one bundle serves all followers. It returns nil if the records must use the network, because
// the budget is full or they are not whole batches.
func (p *Packer) Add(nowMs int64, partition kafka.TopicPartition, records []byte) []Piece {
	if !p.fits(len(records)) || !wholeBatches(records) {
		return nil
	}
	var ref Reference
	for len(records) > 0 {
		header, bytes, rest, _ := batch.Next(records) // wholeBatches has checked it
		ref.extend(p.place(nowMs, p.pending, batchKey{partition, header}, bytes))
		records = rest
	}
	return ref.Pieces
}

// AddProbe returns a reference to a few bytes that test the path, or nil if the budget is full.
func (p *Packer) AddProbe(nowMs int64) *Reference {
	content := []byte(probeText)
	if !p.fits(len(content)) {
		return nil
	}
	open := []*pending{p.opened(nowMs)} // a probe whose upload has started would make a slow store look fast
	return &Reference{Checksum: Checksum(content), Pieces: []Piece{p.place(nowMs, open, batchKey{}, content)}}
}

func wholeBatches(records []byte) bool {
	var err error
	for len(records) > 0 && err == nil {
		_, _, records, err = batch.Next(records)
	}
	return err == nil
}

func (p *Packer) fits(bytes int) bool {
	if p.bytes+bytes > bound.Of("bundle.budget-bytes", budgetBytes, 1024, 65536) {
		mark.Hit("bundle.budget-full")
		return false
	}
	return true
}

// place returns the piece that one of the given bundles has for a key. If there is none, it copies bytes to
// the open bundle.
func (p *Packer) place(nowMs int64, among []*pending, key batchKey, bytes []byte) Piece {
	for _, b := range slices.Backward(among) {
		piece, found := b.index[key]
		if found {
			return piece
		}
	}
	b := p.opened(nowMs)
	piece := Piece{Bundle: b.id, Offset: uint32(b.size), Length: uint32(len(bytes))}
	b.index[key] = piece
	b.parts = append(b.parts, slices.Clone(bytes))
	b.size += len(bytes)
	b.open = b.size < FullSize()
	p.bytes += len(bytes)
	return piece
}

// opened returns the open bundle, and creates it if there is none.
func (p *Packer) opened(nowMs int64) *pending {
	if len(p.pending) == 0 || !p.pending[len(p.pending)-1].open {
		p.pending = append(p.pending, &pending{id: ID{CreatedMs: nowMs, Number: p.next}, open: true, index: map[batchKey]Piece{}})
		p.next++
	}
	return p.pending[len(p.pending)-1]
}

func (p *Packer) position(id ID) int {
	return slices.IndexFunc(p.pending, func(b *pending) bool { return b.id == id })
}

// IsOpen reports whether a pending bundle still takes records.
func (p *Packer) IsOpen(id ID) bool { return p.pending[p.position(id)].open }

// Cut closes a pending bundle, and returns its content and size.
func (p *Packer) Cut(id ID) (parts [][]byte, size int) {
	b := p.pending[p.position(id)]
	b.open = false
	return b.parts, b.size
}

// Finish forgets a bundle whose upload has succeeded or failed. No later reference names it.
func (p *Packer) Finish(id ID) {
	i := p.position(id)
	p.bytes -= p.pending[i].size
	p.pending = slices.Delete(p.pending, i, i+1)
}

// Bytes returns the size of the pending bundles.
func (p *Packer) Bytes() int { return p.bytes }
