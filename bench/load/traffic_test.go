package load

import (
	"encoding/json"
	"math"
	"testing"

	"github.com/moldau/moldau/broker/storage/batch"
)

func TestEventsAreJSON(t *testing.T) {
	for _, e := range events(500, 400) {
		if len(e) != 400 || !json.Valid(e) {
			t.Fatalf("%d bytes: %s", len(e), e)
		}
	}
}

// The replayed batches are valid, nearly full, and compressed with the scenario's codec.
func TestBatchesAreValid(t *testing.T) {
	policy := batch.Policy{ProduceVersion: produceVersion, MaxMessageBytes: 1 << 20, BeforeMaxMs: math.MaxInt64}
	for _, s := range TrafficScenarios() {
		batches, err := s.Batches()
		if err != nil {
			t.Fatal(err)
		}
		stamp(batches[1], identity{id: 7, epoch: 1}, 12, 1000)
		info, err := batch.Validate(batch.NewCodecs(batch.Limits{}), batches[1], policy, 1000)
		h := info.Header
		if err != nil || h.ProducerID != 7 || h.BaseSequence != 12 || h.MaxTimestamp != 1000 || int(h.Count) != s.recordsPerBatch() {
			t.Errorf("%s: %+v, %v", s.Name, h, err)
		}
		if info.BodySize > s.BatchBytes || info.BodySize < s.BatchBytes*3/4 || s.Codec != "" && h.Codec().String() != s.Codec {
			t.Errorf("%s: %d bytes of %s", s.Name, info.BodySize, h.Codec())
		}
	}
}
