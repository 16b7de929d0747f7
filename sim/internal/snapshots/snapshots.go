// Package snapshots compares each metadata snapshot, and the metadata in each node's memory, with the metadata log
// up to the same offset.
//
// A Log records the batches that any node syncs to its Raft log, so it outlasts the deletion of segments. A snapshot
// is correct if a node that loads it has the same metadata as a node that has applied all those batches.
package snapshots

import (
	"bytes"
	"encoding/binary"
	"fmt"
	"hash/crc32"
	"reflect"
	"slices"
	"sync"

	"github.com/moldau/moldau/broker/cluster/raftmeta"
	"github.com/moldau/moldau/broker/kafka"
	"github.com/moldau/moldau/broker/metadata/metaimage"
	"github.com/moldau/moldau/broker/metadata/metarecord"
	"github.com/moldau/moldau/broker/storage/batch"
)

// Sizes and positions in a segment of the Raft log. Package raftmeta describes the format.
const (
	segmentMagic                        = "MOLDRAFT"
	headerLen, prefixLen, fixedLen      = 24, 8, 37
	termAt, kindAt                      = 8, 32
	kindCommand                    byte = 0
)

// Log holds the metadata batches of a run, including those that were never committed and those of other clusters.
// It is safe for concurrent use.
type Log struct {
	mu      sync.Mutex
	codecs  *batch.Codecs
	synced  []syncedEntry
	checked int64

	// The remaining fields are derived from the first indexed elements of synced.
	indexed int
	entries map[raftmeta.SnapshotID][]*entry
	written map[place]*entry // the latest
}

// syncedEntry is a batch that a node has synced.
type syncedEntry struct {
	node  int32
	batch []byte
}

// place is an end offset in the log of a node.
type place struct {
	node int32
	end  int64
}

// entry is a batch of the metadata log.
type entry struct {
	metarecord.Batch
	raw []byte
	// parents holds the batches that have preceded it on any node. A node that has installed a snapshot may have a
	// wrong one. The majorities that commit two batches overlap, so a committed batch has its true parent too.
	parents []*entry
	// paths holds the paths from offset 0 that end with the batch. It is valid if replayed is set.
	paths    []*replayed
	replayed bool
}

// replayed is the metadata after a sequence of batches.
type replayed struct {
	img    *metaimage.Image
	last   *entry    // nil for the empty sequence
	before *replayed // the sequence without last
}

// NewLog returns an empty Log.
func NewLog() *Log {
	return &Log{codecs: metarecord.NewCodecs(), entries: map[raftmeta.SnapshotID][]*entry{}, written: map[place]*entry{}}
}

// Synced records a write to a segment of a node's Raft log. decrypt returns the plain form of an entry's data.
func (l *Log) Synced(node int32, write []byte, decrypt func([]byte) []byte) {
	if bytes.HasPrefix(write, []byte(segmentMagic)) {
		write = write[min(headerLen, len(write)):]
	}
	for len(write) >= prefixLen+fixedLen {
		size := prefixLen + int(binary.BigEndian.Uint32(write))
		if size < prefixLen+fixedLen || size > len(write) {
			return
		}
		body := write[prefixLen:size]
		if crc32.Checksum(body, crc32.MakeTable(crc32.Castagnoli)) != binary.BigEndian.Uint32(write[4:]) {
			return
		}
		if body[kindAt] == kindCommand {
			l.add(node, binary.BigEndian.Uint64(body[termAt:]), decrypt(body[fixedLen:]))
		}
		write = write[size:]
	}
}

// add records the data of a Raft entry. Only an entry that was proposed in its own term is part of the metadata log.
func (l *Log) add(node int32, term uint64, data []byte) {
	parsed, err := raftmeta.ParseEntry(data)
	if err != nil || parsed.Term != term {
		return
	}
	l.mu.Lock()
	defer l.mu.Unlock()
	l.synced = append(l.synced, syncedEntry{node, bytes.Clone(parsed.Batch)})
}

// Pack frees what the Log can derive again, and returns the bytes that it keeps.
func (l *Log) Pack() (held int64) {
	l.mu.Lock()
	defer l.mu.Unlock()
	l.indexed, l.entries, l.written = 0, map[raftmeta.SnapshotID][]*entry{}, map[place]*entry{}
	for _, s := range l.synced {
		held += int64(cap(s.batch))
	}
	return held + int64(cap(l.synced))*int64(reflect.TypeFor[syncedEntry]().Size())
}

// endingWith returns the batches that may be the last one of an image. The caller holds the lock.
func (l *Log) endingWith(img *metaimage.Image) []*entry {
	for ; l.indexed < len(l.synced); l.indexed++ {
		l.index(l.synced[l.indexed].node, l.synced[l.indexed].batch)
	}
	return l.entries[raftmeta.SnapshotID{EndOffset: img.Offset() + 1, Epoch: img.Epoch()}]
}

// index links a batch to the one that precedes it on a node.
func (l *Log) index(node int32, raw []byte) {
	b, _, err := metarecord.DecodeBatch(raw, l.codecs)
	if err != nil {
		return
	}
	id := raftmeta.SnapshotID{EndOffset: b.BaseOffset + int64(len(b.Records)), Epoch: b.Epoch}
	i := slices.IndexFunc(l.entries[id], func(e *entry) bool { return bytes.Equal(e.raw, raw) })
	if i < 0 {
		i, l.entries[id] = len(l.entries[id]), append(l.entries[id], &entry{Batch: b, raw: raw})
	}
	e := l.entries[id][i]
	if parent := l.written[place{node, b.BaseOffset}]; parent != nil && !slices.Contains(e.parents, parent) {
		e.parents = append(e.parents, parent)
	}
	l.written[place{node, id.EndOffset}] = e
}

// replay returns the possible metadata after a committed batch.
func (e *entry) replay() []*replayed {
	if e.replayed {
		return e.paths
	}
	var before []*replayed
	if e.BaseOffset == 0 {
		before = append(before, &replayed{img: metaimage.New("")})
	}
	for _, parent := range e.parents {
		before = append(before, parent.replay()...)
	}
	for _, p := range before {
		after, _, err := p.img.Apply(e.Records, e.BaseOffset, e.Epoch)
		if err == nil { // otherwise the path is not the committed one
			e.paths = append(e.paths, &replayed{after, e, p})
		}
	}
	e.replayed = true
	return e.paths
}

// steps returns the metadata after the last batch. If that batch changes a partition more than once, it
// returns the metadata after each record.
func (p *replayed) steps() (list []*metaimage.Image) {
	img := p.before.img
	repeats := slices.ContainsFunc(p.img.Since(img).Partitions, func(id kafka.TopicPartition) bool {
		return img.Partition(id) != nil && p.img.Partition(id).PartitionEpoch > img.Partition(id).PartitionEpoch+1
	})
	if !repeats {
		return []*metaimage.Image{p.img}
	}
	for i := range p.last.Records {
		img, _, _ = img.Apply(p.last.Records[i:i+1], img.Offset()+1, p.last.Epoch) // the whole batch was valid
		list = append(list, img)
	}
	return list
}

// Between returns the metadata at the steps of the log that follow an offset and lead to an image, in order.
func (l *Log) Between(offset int64, img *metaimage.Image) (list []*metaimage.Image) {
	l.mu.Lock()
	defer l.mu.Unlock()
	var paths []*replayed
	for _, e := range l.endingWith(img) {
		paths = append(paths, e.replay()...)
	}
	i := slices.IndexFunc(paths, func(p *replayed) bool { return len(paths) == 1 || compare(img, p.img) == nil })
	if i < 0 {
		return nil // Check reports this
	}
	for p := paths[i]; p.last != nil && p.img.Offset() > offset; p = p.before {
		list = append(p.steps(), list...)
	}
	return list
}

// CheckFile returns an error unless a checkpoint file has the metadata at the position in its name.
func (l *Log) CheckFile(name string, contents []byte) error {
	id, err := raftmeta.ParseSnapshotID(name)
	if err != nil {
		return err
	}
	img, _, err := raftmeta.LoadCheckpoint("", id, contents)
	if err != nil {
		return err
	}
	return l.Check(img)
}

// Check returns an error unless an image has the metadata at its position. The image must not be in a transaction.
func (l *Log) Check(img *metaimage.Image) error {
	l.mu.Lock()
	defer l.mu.Unlock()
	l.checked++
	err := fmt.Errorf("no metadata log that starts at offset 0 has a batch that ends with offset %d in epoch %d", img.Offset(), img.Epoch())
	for _, e := range l.endingWith(img) {
		for _, want := range e.replay() {
			err = compare(img, want.img)
			if err == nil {
				return nil
			}
		}
	}
	return err
}

// Checked returns the number of snapshots and images that were compared.
func (l *Log) Checked() int64 {
	l.mu.Lock()
	defer l.mu.Unlock()
	return l.checked
}
