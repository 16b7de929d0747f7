// Package histogram counts durations in order to estimate their quantiles. An observation costs two
// atomic additions and takes no lock.
//
// Buckets start at one microsecond. Each power of two has four buckets, so a quantile is accurate
// to about 10%:
//
//	bucket  0   1      …  7      8      9       …  119
//	from    0   1 µs   …  7 µs   8 µs   10 µs   …  32 min
//
// Counts only grow. To get the quantiles of a recent period, keep an earlier Counts and subtract
// it.
package histogram

import (
	"math/bits"
	"sync/atomic"
	"time"
)

const (
	// unitBits is the base-2 logarithm of the first bucket's width, which is 1,024 ns.
	unitBits = 10
	// Each power of two has 1<<partBits buckets.
	partBits = 2
	// unitsBits is the base-2 logarithm of the longest distinguishable duration, in units.
	unitsBits = 31
	// Buckets is the number of buckets. The last one also holds all longer durations.
	Buckets = (unitsBits - partBits + 1) << partBits
)

// Histogram counts durations. The zero Histogram is empty and ready. All methods
// may be called concurrently.
type Histogram struct {
	nanos  atomic.Uint64
	counts [Buckets]atomic.Uint64
}

// Observe counts d.
func (h *Histogram) Observe(d time.Duration) {
	d = max(d, 0)
	h.nanos.Add(uint64(d))
	h.counts[bucket(d)].Add(1)
}

// AddTo adds the histogram's counts to c.
func (h *Histogram) AddTo(c *Counts) {
	c.Nanos += h.nanos.Load()
	for i := range h.counts {
		c.N[i] += h.counts[i].Load()
	}
}

// Counts is a snapshot of a Histogram.
type Counts struct {
	Nanos uint64 // sum of all durations
	N     [Buckets]uint64
}

// Total returns the number of observed durations.
func (c *Counts) Total() (n uint64) {
	for _, k := range c.N {
		n += k
	}
	return n
}

// Add adds other to c.
func (c *Counts) Add(other *Counts) {
	c.Nanos += other.Nanos
	for i, k := range other.N {
		c.N[i] += k
	}
}

// Since returns the difference between c and an earlier snapshot of the same Histogram.
func (c *Counts) Since(earlier *Counts) Counts {
	d := Counts{Nanos: c.Nanos - earlier.Nanos}
	for i := range c.N {
		d.N[i] = c.N[i] - earlier.N[i]
	}
	return d
}

// Quantile returns the q-quantile of the durations, or 0 if there are none.
func (c *Counts) Quantile(q float64) time.Duration {
	rank := q * float64(c.Total())
	seen := 0.0
	for i, k := range c.N {
		if k > 0 && seen+float64(k) >= rank {
			from, to := start(i), start(i+1)
			return from + time.Duration(float64(to-from)*(rank-seen)/float64(k))
		}
		seen += float64(k)
	}
	return 0
}

// bucket returns the index of the bucket for d.
func bucket(d time.Duration) int {
	units := uint64(d) >> unitBits
	shift := max(bits.Len64(units)-partBits-1, 0)
	return min(shift<<partBits+int(units>>shift), Buckets-1)
}

// start returns the lower bound of bucket i.
func start(i int) time.Duration {
	shift := max(i>>partBits-1, 0)
	return time.Duration(i-shift<<partBits) << (shift + unitBits)
}
