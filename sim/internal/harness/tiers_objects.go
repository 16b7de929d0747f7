package harness

import (
	"encoding/binary"
	"fmt"

	"github.com/moldau/moldau/sim/internal/records"
	"github.com/moldau/moldau/sim/internal/trial"
)

// This file decodes the objects of tiered logs. It shares no code with the broker.

// listedObject is an entry of a manifest or a page.
type listedObject struct {
	name              string
	start, end, bytes int64
	page              bool
}

// manifestHeader is the size of the magic and the version of a manifest.
const manifestHeader = 5

// listedIn decodes the entries of a manifest or a page.
func listedIn(b []byte) (list []listedObject) {
	b = b[manifestHeader:]
	number := func() int64 {
		v, n := binary.Varint(b)
		b = b[n:]
		return v
	}
	for range number() {
		n := number()
		o := listedObject{name: string(b[:n])}
		b = b[n:]
		o.start, o.end, o.bytes = number(), number(), number()
		number() // the largest timestamp
		number() // the time of writing
		o.page = number() == 0
		number() // the size of the producer state
		list = append(list, o)
	}
	return list
}

// checkBatches returns an error unless the data object holds exactly the offsets of its entry.
func (o *listedObject) checkBatches(data []byte) error {
	if int64(len(data)) < o.bytes {
		return fmt.Errorf("it has %d bytes instead of at least %d", len(data), o.bytes)
	}
	return trial.CheckBatches(data[:o.bytes], o.start, o.end)
}

// endOfBatches returns the offset after the batches with which an object begins, or 0.
func endOfBatches(data []byte) (end int64) {
	for {
		b, rest, err := records.Next(data)
		if err != nil || b.Check() != nil {
			return end
		}
		end, data = b.LastOffset()+1, rest
	}
}
