package redrive

import (
	"context"
	"encoding/json"
	"math/rand/v2"
	"testing"

	"github.com/twmb/franz-go/pkg/kadm"

	"github.com/moldau/moldau/internal/client/job"
)

// Each run loads what the earlier runs have stored, and sends a random part of the remaining letters.
func TestMemoryMatchesModel(t *testing.T) {
	stored := map[string][]byte{}
	open := func(id byte) *memory {
		m := &memory{topic: kadm.TopicDetail{Topic: "dlq", ID: kadm.TopicID{id}}}
		m.read = func(_ context.Context, group string) (map[int32]*sheet, error) {
			if stored[group] == nil {
				return map[int32]*sheet{}, nil
			}
			s := new(sheet)
			return map[int32]*sheet{0: s}, json.Unmarshal(stored[group], s)
		}
		err := m.load(t.Context())
		if err != nil {
			t.Fatal(err)
		}
		return m
	}
	random := rand.New(rand.NewPCG(1, 2))
	model := make([]bool, 3*pageOffsets)
	for _, share := range []float64{0.001, 0.5, 0.9, 1, 0} {
		m := open(1)
		var step []job.Span
		for offset := range int64(len(model)) {
			isSent, err := m.has(t.Context(), 0, offset)
			if err != nil || isSent != model[offset] {
				t.Fatalf("offset %d: got %t, %v", offset, isSent, err)
			}
			if !isSent && random.Float64() < share {
				model[offset] = true
				step = append(step, job.Span{From: offset, To: offset + 1})
			}
			if len(step) < job.StepRecordsMax && offset < int64(len(model))-1 {
				continue
			}
			notes, err := m.add(t.Context(), 0, step)
			if err != nil || len(m.head(0).Sent) > headSpansMax {
				t.Fatalf("the head has %d spans: %v", len(m.head(0).Sent), err)
			}
			for _, note := range notes {
				stored[note.Group], _ = json.Marshal(note.Value)
			}
			step = nil
		}
	}
	isSent, err := open(2).has(t.Context(), 0, 0)
	if isSent || err != nil {
		t.Errorf("in a recreated topic: got %t, %v", isSent, err)
	}
}
