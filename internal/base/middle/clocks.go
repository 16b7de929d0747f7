// Package middle detects a skewed wall clock by comparing it with the median of the cluster's wall
// clocks. A clock near the median can be wrong only if at least half of the clocks are wrong.
//
// The package never sets a clock. A single node is always at the median.
package middle

import (
	"slices"
	"time"

	"github.com/moldau/moldau/clock"
)

// Clocks holds the two median values of a set of wall clocks, in ms. They are equal if the set has
// an odd size. If half of the clocks are wrong, no clock is near both values.
type Clocks struct{ Low, High int64 }

// Of returns the median of the clocks in heard, which must not be empty, and sorts them. unheard is
// the number of further clocks whose time is unknown. Low and High then span all possible medians,
// as far as the known clocks allow.
func Of(heard []int64, unheard int) Clocks {
	slices.Sort(heard)
	all := len(heard) + unheard
	return Clocks{Low: heard[max(0, (all-1)/2-unheard)], High: heard[min(all/2, len(heard)-1)]}
}

// Ahead returns how far a wall clock is ahead of the more distant of the two values.
func (c Clocks) Ahead(wall int64) int64 {
	if wall-c.Low > c.High-wall {
		return wall - c.Low
	}
	return wall - c.High
}

// From returns the clocks relative to the monotonic reading at. At reverses it.
func (c Clocks) From(at clock.Mono) Clocks { return Clocks{c.Low - millis(at), c.High - millis(at)} }

// At converts the result of From back to wall time at a later monotonic reading.
func (c Clocks) At(now clock.Mono) Clocks { return Clocks{c.Low + millis(now), c.High + millis(now)} }

func millis(t clock.Mono) int64 { return time.Duration(t).Milliseconds() }
