package validation

import (
	"fmt"
	"testing"

	"github.com/moldau/moldau/broker/storage/batch"
)

// BenchmarkIDs validates a batch of 100-byte records, with and without checking their cached ID.
func BenchmarkIDs(b *testing.B) {
	const records = 7000
	var builder batch.Builder
	for range records {
		if err := builder.Append(batch.NewRecord{Value: make([]byte, 100)}); err != nil {
			b.Fatal(err)
		}
	}
	raw, err := builder.Build(nil)
	if err != nil {
		b.Fatal(err)
	}
	c := knowingZero()
	for _, checked := range []bool{false, true} {
		policy := inspecting(c)
		if !checked {
			policy.Inspector = nil
		}
		b.Run(fmt.Sprint(checked), func(b *testing.B) {
			for b.Loop() {
				if _, err := batch.Validate(nil, raw, policy, 0); err != nil || !c.Passed() {
					b.Fatal(err, c.findings)
				}
			}
			b.ReportMetric(float64(b.Elapsed())/float64(b.N*records), "ns/record")
		})
	}
}
