package histogram

import (
	"math"
	"testing"
	"time"

	"pgregory.net/rapid"
)

// TestBuckets checks that the buckets are contiguous and match their bounds.
func TestBuckets(t *testing.T) {
	for i := range Buckets {
		if bucket(start(i)) != i || i > 0 && bucket(start(i)-1) != i-1 {
			t.Fatalf("bucket %d begins at %d, which is counted in %d; what comes before it in %d", i, start(i), bucket(start(i)), bucket(start(i)-1))
		}
	}
	if bucket(math.MaxInt64) != Buckets-1 || bucket(0) != 0 {
		t.Errorf("the longest duration is in bucket %d, none in %d", bucket(math.MaxInt64), bucket(0))
	}
}

// TestQuantile checks that an estimate is within one bucket's width of the true quantile.
func TestQuantile(t *testing.T) {
	rapid.Check(t, func(t *rapid.T) {
		var h Histogram
		list := rapid.SliceOfN(rapid.Int64Range(0, int64(20*time.Minute)), 1, 50).Draw(t, "durations")
		sum := uint64(0)
		for _, d := range list {
			h.Observe(time.Duration(d))
			sum += uint64(d)
		}
		var c Counts
		h.AddTo(&c)
		if c.Total() != uint64(len(list)) || c.Nanos != sum {
			t.Fatalf("%d durations of %d ns, want %d of %d", c.Total(), c.Nanos, len(list), sum)
		}
		q := rapid.SampledFrom([]float64{0.5, 0.75, 0.99, 1}).Draw(t, "q")
		got := c.Quantile(q)
		below, upTo := 0, 0
		for _, d := range list {
			if bucket(time.Duration(d)) < bucket(got-1) {
				below++
			}
			if bucket(time.Duration(d)) <= bucket(got) {
				upTo++
			}
		}
		if want := q * float64(len(list)); float64(below) > want || float64(upTo) < want {
			t.Fatalf("quantile %v of %v is %v", q, list, got)
		}
	})
}

func TestSince(t *testing.T) {
	var h Histogram
	var before, after Counts
	h.Observe(time.Hour)
	h.AddTo(&before)
	h.Observe(time.Millisecond)
	h.AddTo(&after)
	d := after.Since(&before)
	if d.Total() != 1 || d.Nanos != uint64(time.Millisecond) || d.Quantile(1) > 2*time.Millisecond {
		t.Errorf("%d durations, the longest %v", d.Total(), d.Quantile(1))
	}
	if none := before.Since(&before); none.Quantile(0.5) != 0 {
		t.Errorf("the median of nothing is %v", none.Quantile(0.5))
	}
}

func BenchmarkObserve(b *testing.B) {
	var h Histogram
	for b.Loop() {
		h.Observe(137 * time.Microsecond)
	}
}
