package seglog

import "github.com/moldau/moldau/internal/protocol/mirrorapi"

// ResetsProducers reports whether b is the marker that separates the producers of two clusters, which
// use the same IDs (ADR 0051).
func (b *Batch) ResetsProducers() bool { return b.Control && b.ProducerID == mirrorapi.ResetProducerID }

// reset removes all producers and their open transactions, and returns the producers.
func (t *ProducerTable) reset() (evicted []*producer) {
	for _, p := range t.producers { //det:ok they are only put back into the map
		evicted = append(evicted, p)
	}
	t.producers, t.open = nil, nil
	return evicted
}
