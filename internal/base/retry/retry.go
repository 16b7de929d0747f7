// Package retry computes the delays between the attempts of an operation.
//
// A [Backoff] has no state and reads no clock, so state machines can use it. The caller decides which
// errors to retry.
package retry

import (
	"encoding/binary"
	"iter"
	"math/bits"
	"time"

	"github.com/moldau/moldau/clock"
)

// Backoff is a delay that doubles after each failure, up to a limit.
type Backoff struct{ first, limit time.Duration }

// Between returns the Backoff that grows from first to limit. If first exceeds limit, every delay is
// limit, as with Kafka's retry.backoff.max.ms.
func Between(first, limit time.Duration) Backoff { return Backoff{max(first, 0), max(limit, 0)} }

// Next returns the delay that follows previous. It returns the first delay if previous is zero.
func (b Backoff) Next(previous time.Duration) time.Duration {
	if previous > b.limit/2 {
		return b.limit
	}
	return min(max(2*previous, b.first), b.limit)
}

// Delay returns the delay after a failure that follows the given number of earlier failures.
func (b Backoff) Delay(earlier int) time.Duration {
	earlier = max(earlier, 0)
	if b.first > b.limit>>earlier {
		return b.limit
	}
	return b.first << earlier
}

// Attempts yields the numbers of the attempts, starting at 1, and sleeps between them. It ends when
// stop interrupts a sleep.
func (b Backoff) Attempts(c clock.Clock, stop <-chan struct{}) iter.Seq[int] {
	return func(yield func(int) bool) {
		for n := 1; yield(n) && c.Sleep(b.Delay(n-1), stop); {
			n++
		}
	}
}

// Jitter lengthens d by up to a quarter, so that clients that failed together do not retry together.
func Jitter(d time.Duration, entropy clock.Entropy) time.Duration {
	var b [8]byte
	entropy.Read(b[:])
	extra, _ := bits.Mul64(uint64(d/4), binary.BigEndian.Uint64(b[:]))
	return max(d, d+time.Duration(extra)) // the sum can overflow
}
