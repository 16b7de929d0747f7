package validation

import (
	"math/rand/v2"
	"slices"
	"testing"

	"github.com/moldau/moldau/broker/storage/batch"
	"github.com/moldau/moldau/internal/protocol/schemaapi"
)

// knowingZero returns a Check for a topic in which the ID 0 is cached as valid, and the ID 16 as invalid.
func knowingZero() *Check {
	cached := map[schemaapi.Query]*entry{
		{Strategy: schemaapi.TopicName}:                               {schema: &schemaapi.Schema{}},
		{Strategy: schemaapi.TopicName, ID: schemaapi.ID{Number: 16}}: {schema: &schemaapi.Schema{Rejection: errNoID}, succeeded: 1},
	}
	return &Check{Batch: Batch{Policy: &schemaapi.Policy{Value: schemaapi.TopicName}}, s: &Service{}, topic: &topic{entries: cached}}
}

func TestFastPathSkipsNoInvalidRecord(t *testing.T) {
	draw := rand.New(rand.NewPCG(1, 2))
	for range 200 {
		var b batch.Builder
		var got, want []int32
		for i := range int32(100) {
			r := batch.NewRecord{Timestamp: draw.Int64N(1<<draw.IntN(50)) * int64(min(i, 1)), Value: make([]byte, 5+draw.IntN(1<<draw.IntN(15)))}
			if draw.IntN(2) == 0 {
				r.Key = make([]byte, draw.IntN(1<<draw.IntN(15)))
			}
			fault := draw.IntN(30)
			switch fault {
			case 0:
				r.Value = r.Value[:draw.IntN(5)]
			case 1:
				r.Value[0] = 2
			case 2:
				r.Value[4] = 16
			case 3:
				r.Headers = []batch.RecordHeader{{Key: []byte(valueHeader), Value: []byte{}}}
			case 4:
				r.Value = nil
			}
			if fault < 4 {
				want = append(want, i)
			}
			if err := b.Append(r); err != nil {
				t.Fatal(err)
			}
		}
		raw, err := b.Build(nil)
		c := knowingZero()
		if err == nil {
			_, err = batch.Validate(nil, raw, inspecting(c), 0)
		}
		for _, r := range c.rejections {
			got = append(got, r.Index)
		}
		if err != nil || !slices.Equal(got, want) {
			t.Fatalf("rejected %v, want %v: %v", got, want, err)
		}
	}
}
