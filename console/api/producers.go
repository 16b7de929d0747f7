package api

import (
	"cmp"
	"slices"

	"github.com/twmb/franz-go/pkg/kadm"
)

// producer is the state of a producer, aggregated over the partitions of a topic.
type producer struct {
	ID         int64 `json:"id"`
	Epoch      int16 `json:"epoch"`
	Partitions int   `json:"partitions"`
	Last       int64 `json:"last"` // time of the last write, in milliseconds since the Unix epoch
	Open       bool  `json:"open"` // has an open transaction
}

// producersMax limits the response to the most recently active producers.
const producersMax = 200

// producers returns the producers that recently wrote to a topic. Brokers identify producers by
// producer ID and track only idempotent producers, which is the default in clients.
func producers(r *request) (any, error) {
	t, _, err := r.findTopic()
	if err != nil {
		return nil, err
	}
	var of kadm.TopicsSet
	for _, p := range t.Partitions {
		of.Add(t.Name, p.Number)
	}
	described, err := r.reader.DescribeProducers(r.Context(), of)
	if err != nil {
		return nil, err
	}
	at, out := map[int64]int{}, []producer{}
	for _, p := range described.SortedProducers() {
		i, ok := at[p.ProducerID]
		if !ok {
			i = len(out)
			at[p.ProducerID], out = i, append(out, producer{ID: p.ProducerID})
		}
		w := &out[i]
		w.Partitions++
		w.Epoch, w.Last, w.Open = max(w.Epoch, p.ProducerEpoch), max(w.Last, p.LastTimestamp), w.Open || p.CurrentTxnStartOffset >= 0
	}
	slices.SortFunc(out, func(a, b producer) int { return cmp.Or(cmp.Compare(b.Last, a.Last), cmp.Compare(a.ID, b.ID)) })
	return map[string]any{"writers": out[:min(len(out), producersMax)], "total": len(out)}, nil
}
