package due

import (
	"math"
	"strconv"
	"strings"
)

// Settings returns the value of a property that is in force for a topic, a group or a broker.
type Settings func(name string) string

// The names under which Settings returns the intervals that have no property.
const (
	ProducerCheckMs    = "producer check"
	OffsetsRetentionMs = "offsets retention"
	ObjectSweepMs      = "object sweep"
)

func never() float64 { return math.Inf(1) }

// Number returns a numeric property. A negative value means no limit.
func (s Settings) Number(name string) float64 {
	n, err := strconv.ParseFloat(strings.TrimSpace(s(name)), 64)
	if err != nil {
		panic("due: the property " + name + " is not a number: " + err.Error())
	}
	if n < 0 {
		return never()
	}
	return n
}

// numberOr is like Number for a property whose special value stands for another value.
func (s Settings) numberOr(name, special string, other float64) float64 {
	if s(name) == special {
		return other
	}
	return s.Number(name)
}

func (s Settings) enabled(name string) bool { return strings.EqualFold(s(name), "true") }

// Policy reports whether cleanup.policy includes a value.
func (s Settings) Policy(value string) bool { return strings.Contains(s("cleanup.policy"), value) }

// paced returns the time that a number of bytes take under a rate limit.
func (s Settings) paced(bytes float64, rate string) float64 { return 1000 * bytes / s.Number(rate) }

// Clock is the wall time by which the model judges timestamps.
type Clock struct {
	NowMs float64
	// AheadMs is the most by which a time that a broker has stored may be too late.
	AheadMs float64
	// Idle is set if the clients have stopped.
	Idle bool
}

// byTimestamp returns the wait until data exceeds an age. Without a timestamp, the age counts from the
// write. Data that is still too young is never due.
func (c Clock) byTimestamp(timestamp int64, ageMs float64) float64 {
	switch {
	case timestamp < 0:
		return ageMs + c.AheadMs
	case c.NowMs-float64(timestamp) > ageMs:
		return 0
	}
	return never()
}

// byWrite is like byTimestamp, but a future timestamp does not postpone the work.
func (c Clock) byWrite(timestamp int64, ageMs float64) float64 {
	if float64(timestamp) > c.NowMs {
		timestamp = -1
	}
	return c.byTimestamp(timestamp, ageMs)
}
