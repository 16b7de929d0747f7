package validation

import (
	"math"
	"sync"

	"github.com/moldau/moldau/broker/kafka"
	"github.com/moldau/moldau/broker/storage/batch"
)

// GapMessage is the error message for a batch that follows a gap.
const GapMessage = "an earlier batch of this producer failed schema validation: abort the transaction and repeat it"

// Gaps holds the sequence numbers that rejections have left unused, for a connection's most recently rejected
// transactional producer.
//
// librdkafka keeps the numbers of its later batches, so their retries cannot succeed. It also never sends a
// retry in a failed transaction, but its commit waits for it. These batches therefore need a final error.
type Gaps struct {
	mu        sync.Mutex
	producer  int64
	epoch     int16
	sequences map[kafka.TopicPartition]int32
}

// Affects reports whether the producer of a batch has a gap in the partition.
func (g *Gaps) Affects(partition kafka.TopicPartition, h *batch.Header) bool {
	g.mu.Lock()
	defer g.mu.Unlock()
	_, found := g.find(partition, h)
	return found
}

// Observe takes a partition's batches in order, and reports whether this one follows a gap.
func (g *Gaps) Observe(partition kafka.TopicPartition, h *batch.Header, invalid bool) (follows bool) {
	g.mu.Lock()
	defer g.mu.Unlock()
	if sequence, found := g.find(partition, h); found {
		if distance := (h.BaseSequence - sequence) & math.MaxInt32; distance > 0 && distance <= math.MaxInt32/2 {
			return true
		}
		delete(g.sequences, partition) // the client has renumbered its batches
	}
	if invalid && h.IsTransactional() {
		if g.sequences == nil || g.producer != h.ProducerID || g.epoch != h.ProducerEpoch {
			g.producer, g.epoch, g.sequences = h.ProducerID, h.ProducerEpoch, map[kafka.TopicPartition]int32{}
		}
		g.sequences[partition] = h.BaseSequence
	}
	return false
}

// Close forgets a gap, because the partition has accepted a batch that follows it.
func (g *Gaps) Close(partition kafka.TopicPartition) {
	g.mu.Lock()
	defer g.mu.Unlock()
	delete(g.sequences, partition)
}

func (g *Gaps) find(partition kafka.TopicPartition, h *batch.Header) (sequence int32, found bool) {
	sequence, found = g.sequences[partition]
	return sequence, found && g.producer == h.ProducerID && g.epoch == h.ProducerEpoch
}
