package format

import (
	"slices"
	"sort"

	"github.com/moldau/moldau/broker/metadata/metarecord"
	"github.com/moldau/moldau/broker/storage/seglog"
)

const manifestMagic = "MLDM"

const (
	// PageLen is the number of data objects from which a writer moves them into a page.
	PageLen = 256
	// rootEpochsMax is the maximum number of leader epochs in a root. The manifest has all.
	rootEpochsMax = 128
)

// Ref describes a data object, or the data objects of a page together.
type Ref struct {
	Name         string // without the partition's Prefix
	Start, End   int64  // offsets
	Bytes        int64  // of the batches
	MaxTimestamp int64  // -1 for none
	Written      int64  // wall ms
	// IndexBytes and ProducerBytes are the sizes of the sections that follow the batches. Both are 0
	// for a page.
	IndexBytes, ProducerBytes int64
}

// IsPage reports whether the object is a page.
func (r *Ref) IsPage() bool { return r.IndexBytes == 0 }

// Size returns the size of a data object.
func (r *Ref) Size() int64 { return r.Bytes + r.IndexBytes + r.ProducerBytes }

// Manifest is the content of a manifest or a page. It must not be modified once it is shared.
type Manifest struct {
	// Refs are contiguous and ascend by offset. Pages precede data objects. A page lists only data
	// objects.
	Refs []Ref
	// Epochs lists the leader epochs of all batches. It is empty in a page.
	Epochs []seglog.EpochStart
}

// Find returns the object that contains offset, or nil.
func (m *Manifest) Find(offset int64) *Ref {
	if from := m.From(offset); len(from) > 0 && from[0].Start <= offset {
		return &from[0]
	}
	return nil
}

// From returns the objects that end above offset.
func (m *Manifest) From(offset int64) []Ref {
	return m.Refs[sort.Search(len(m.Refs), func(i int) bool { return m.Refs[i].End > offset }):]
}

// Summary describes all objects together, as the page with the given name. m must not be empty.
func (m *Manifest) Summary(name string) Ref {
	sum := Ref{Name: name, Start: m.Refs[0].Start, End: m.Refs[len(m.Refs)-1].End, MaxTimestamp: -1}
	for _, r := range m.Refs {
		sum.Bytes, sum.MaxTimestamp, sum.Written = sum.Bytes+r.Bytes, max(sum.MaxTimestamp, r.MaxTimestamp), max(sum.Written, r.Written)
	}
	return sum
}

// Append adds a data object and its leader epochs.
func (m *Manifest) Append(ref Ref, epochs []seglog.EpochStart) {
	all := seglog.NewEpochCache(m.Epochs)
	for _, e := range epochs {
		all = all.Assign(e.Epoch, e.Offset)
	}
	m.Refs, m.Epochs = append(slices.Clip(m.Refs), ref), all.Entries()
}

// Describe sets the fields of a root that follow from its manifest, which has the given name and is
// not empty.
func (m *Manifest) Describe(root *metarecord.Root, name string) {
	sum := m.Summary(name)
	root.Manifest, root.End, root.Bytes, root.MaxTimestamp, root.Epochs = name, sum.End, sum.Bytes, sum.MaxTimestamp, nil
	for _, e := range m.Epochs[max(0, len(m.Epochs)-rootEpochsMax):] {
		root.Epochs = append(root.Epochs, metarecord.RootEpoch{Epoch: e.Epoch, Offset: e.Offset})
	}
}

// Encode returns the object's content.
func (m *Manifest) Encode() []byte {
	e := newEncoder(manifestMagic)
	e.ints(int64(len(m.Refs)))
	for _, r := range m.Refs {
		e.string(r.Name)
		e.ints(r.Start, r.End, r.Bytes, r.MaxTimestamp, r.Written, r.IndexBytes, r.ProducerBytes)
	}
	e.ints(int64(len(m.Epochs)))
	for _, x := range m.Epochs {
		e.ints(int64(x.Epoch), x.Offset)
	}
	return e.finish()
}

// DecodeManifest decodes a manifest or a page whose objects must end at the offset end.
func DecodeManifest(b []byte, end int64) (*Manifest, error) {
	d := newDecoder(manifestMagic, b)
	m := &Manifest{Refs: make([]Ref, d.count(8))}
	for i := range m.Refs {
		r := Ref{
			Name: d.string(), Start: d.int(), End: d.int(), Bytes: d.int(), MaxTimestamp: d.int(), Written: d.int(),
			IndexBytes: d.int(), ProducerBytes: d.int(),
		}
		if r.End <= r.Start || r.Bytes <= 0 || r.IndexBytes < 0 || r.ProducerBytes < 0 || i > 0 && r.Start != m.Refs[i-1].End {
			d.fail("the listed objects are not contiguous")
		}
		m.Refs[i] = r
	}
	for range d.count(2) {
		m.Epochs = append(m.Epochs, seglog.EpochStart{Epoch: int32(d.int()), Offset: d.int()})
	}
	if n := len(m.Refs); n == 0 || m.Refs[n-1].End != end {
		d.fail("the list belongs to another object")
	}
	return m, d.finish()
}
