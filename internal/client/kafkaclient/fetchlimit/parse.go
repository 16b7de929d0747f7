package fetchlimit

import (
	"errors"

	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/moldau/moldau/internal/base/budget"
)

const (
	// recordBytes is the memory for a fetched record and its reader's own form of it, excluding their bytes.
	recordBytes = 320
	// parsedBytesMax is the memory after which Parse decompresses no further batch.
	parsedBytesMax = 16 << 20
)

var errEnough = errors.New("enough batches were decompressed")

// memoryOf returns the memory for the records of a batch.
func memoryOf(batch kgo.FetchBatchMetrics) int {
	return batch.UncompressedBytes + batch.NumRecords*recordBytes
}

// Parsed is the result of Parse.
type Parsed struct {
	kgo.FetchPartition
	Next int64 // the offset after the parsed batches
	// Cut reports that the response has further batches, which the reader must fetch again.
	Cut bool
	// Expansion is the memory for each parsed byte, rounded up. It is 0 if there was no batch.
	Expansion int
	Memory    int // of the records
}

// Parse is like Decompressor.Parse, for a reader that parses few responses.
func Parse(at kgo.ProcessFetchPartitionOpts, raw *kmsg.FetchResponseTopicPartition) Parsed {
	return NewDecompressor(budget.New()).Parse(at, raw)
}

// Parse is like kgo.ProcessFetchPartition, but stops when the records have become large. It parses at least one batch.
func (d *Decompressor) Parse(at kgo.ProcessFetchPartitionOpts, raw *kmsg.FetchResponseTopicPartition) (p Parsed) {
	cutter := &cutter{Decompressor: d}
	p.FetchPartition, p.Next = kgo.ProcessFetchPartition(at, raw, cutter, cutter.add)
	if errors.Is(p.Err, errEnough) { // all parsed records were aborted
		p.Err = nil
	}
	// The client drops the error of a later batch, and the next fetch then starts with that batch.
	p.Cut = cutter.stopped
	p.Memory = cutter.expanded
	if cutter.fetched > 0 {
		p.Expansion = 1 + cutter.expanded/cutter.fetched
	}
	return p
}

// cutter decompresses the first batches of one partition's response.
type cutter struct {
	*Decompressor
	fetched, expanded int
	stopped           bool
}

func (c *cutter) add(batch kgo.FetchBatchMetrics) {
	if batch.NumRecords > 0 {
		c.fetched += batch.CompressedBytes
		c.expanded += memoryOf(batch)
	}
}

func (c *cutter) Decompress(src []byte, codec kgo.CompressionCodecType) (out []byte, err error) {
	err = errEnough
	if c.expanded < parsedBytesMax {
		out, err = c.Decompressor.Decompress(src, codec)
	}
	c.stopped = err != nil
	return out, err
}
