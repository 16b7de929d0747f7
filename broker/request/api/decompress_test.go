package api

import (
	"math"
	"runtime"
	"testing"

	"github.com/moldau/moldau/broker/storage/batch"
)

// A batch of a few megabytes does not wait for a very large batch and does not force a garbage
// collection.
func TestMediumBatchesDoNotWaitForLargeOnes(t *testing.T) {
	d := newDecompressors()
	giants := d.sizes[len(d.sizes)-1].free
	<-giants
	policy := batch.Policy{ProduceVersion: 9, MaxMessageBytes: 1 << 20, BeforeMaxMs: math.MaxInt64, AfterMaxMs: math.MaxInt64}
	validate := func(size int) uint32 {
		t.Helper()
		var before, after runtime.MemStats
		raw := zeros(t, size)
		runtime.ReadMemStats(&before)
		if _, err := d.validate(raw, policy, 0, nil, nil); err != nil {
			t.Fatal(err)
		}
		runtime.ReadMemStats(&after)
		return after.NumForcedGC - before.NumForcedGC
	}
	if n := validate(2 * decompressedSmallMax); n != 0 {
		t.Errorf("%d collections for a batch of usual size", n)
	}
	giants <- nil
	if n := validate(2 * decompressedMediumMax); n != 1 {
		t.Errorf("%d collections for a very large batch", n)
	}
}
