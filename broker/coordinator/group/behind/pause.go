package behind

import "time"

const (
	// restTimes limits the rounds to about one twentieth of a broker's time.
	restTimes = 20
	// restMax is the maximum pause between rounds. A slow round has usually waited for an
	// unresponsive leader, and that is when operators need fresh figures.
	restMax = 30 * time.Second
)

// Rest returns how long to pause after a round of duration took. The result is never less than
// atLeast.
func Rest(took, atLeast time.Duration) time.Duration {
	return max(atLeast, min(restTimes*took, restMax))
}
