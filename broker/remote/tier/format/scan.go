package format

import (
	"bytes"

	"github.com/moldau/moldau/broker/storage/batch"
	"github.com/moldau/moldau/broker/storage/seglog"
)

// Contents describes a data object without the help of a manifest.
type Contents struct {
	Start, End int64
	Index      *Index
	Epochs     []seglog.EpochStart
	Producers  []seglog.ProducerEntry
	// Hollow reports that the object stands for lost offsets: it has empty batches, and otherwise only markers.
	Hollow bool
}

// Scan verifies a whole data object. It does not decrypt batches.
func Scan(object []byte) (*Contents, error) {
	c, rest := &Contents{}, object
	empty, records := false, false
	for !bytes.HasPrefix(rest, []byte(indexMagic)) {
		h, _, after, err := batch.Next(rest)
		if err != nil {
			return nil, corrupt("%v", err)
		}
		n := len(c.Epochs)
		if n == 0 {
			c.Start = h.BaseOffset
		}
		if n == 0 || h.LeaderEpoch > c.Epochs[n-1].Epoch {
			c.Epochs = append(c.Epochs, seglog.EpochStart{Epoch: h.LeaderEpoch, Offset: h.BaseOffset})
		}
		empty, records = empty || h.Count == 0, records || h.Count > 0 && !h.IsControl()
		c.End, c.Hollow, rest = h.NextOffset(), empty && !records, after
	}
	size := indexSize(rest)
	var err error
	c.Index, err = DecodeIndex(&Ref{Start: c.Start, End: c.End, Bytes: int64(len(object) - len(rest))}, rest[:size])
	if err != nil {
		return nil, err
	}
	for _, chunk := range c.Index.Chunks {
		if err := chunk.Verify(object[chunk.Position:][:chunk.Bytes]); err != nil {
			return nil, err
		}
	}
	c.Producers, err = DecodeProducers(rest[size:])
	return c, err
}

// indexSize returns the size of the index with which b begins. It is at most len(b).
func indexSize(b []byte) int {
	const numbersEach = 4 // of a chunk, and of an aborted transaction
	d := &decoder{b: b[min(frameHead, len(b)):]}
	d.int()
	for range 2 {
		for range numbersEach * d.count(numbersEach) {
			d.int()
		}
	}
	return min(len(b)-len(d.b)+frameTail, len(b))
}
