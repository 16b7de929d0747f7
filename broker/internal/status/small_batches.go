package status

import (
	"sync"
	"time"

	"github.com/moldau/moldau/clock"
)

const (
	// smallBatchBytes is the average size below which batches are too small for the store path. It includes
	// the 16 KiB that are the default of Java's producer.
	smallBatchBytes = 32 << 10
	// batchPeriod is the shortest time over which batches are averaged.
	batchPeriod = time.Minute
)

// SmallBatches measures the recent batches of the topics that replicate through the store. It works only on
// request. The zero value is ready for use.
type SmallBatches struct {
	mu sync.Mutex
	// The measurement starts at older, which newer replaces when it is a period old.
	older, newer batchReading
}

type batchReading struct {
	at     clock.Mono
	topics map[string]batchTotals
}

type batchTotals struct{ batches, bytes uint64 }

// rates returns the batches per second of the topics whose average batch is small. It returns none before it
// has a reading that is a period old.
func (s *SmallBatches) rates(now clock.Mono, topics map[string]batchTotals) map[string]float64 {
	s.mu.Lock()
	defer s.mu.Unlock()
	if s.newer.topics == nil || now.Sub(s.newer.at) >= batchPeriod {
		s.older = s.newer
		s.newer = batchReading{now, topics}
	}
	rates := map[string]float64{}
	for name, after := range topics { //det:ok fills a map
		before, known := s.older.topics[name]
		if !known || after.batches <= before.batches || after.bytes < before.bytes {
			continue // the topic is new, idle, or was created again
		}
		batches := after.batches - before.batches
		if (after.bytes-before.bytes)/batches < smallBatchBytes {
			rates[name] = float64(batches) / now.Sub(s.older.at).Seconds()
		}
	}
	return rates
}
