// Package schedule lets a guest choose how the simulator's runtime orders goroutines. The order is
// either uniformly random or based on random priorities that rarely change (PCT). Priorities find
// bugs that require one goroutine to be delayed for a long time.
//
// The scheduler itself is in the patched runtime (sim/internal/overlay). In any other build, Set does
// nothing.
package schedule

import (
	"fmt"
	"strconv"
	"strings"
)

// Policy is a scheduling policy. The zero value is the default.
type Policy struct {
	// YieldOneIn is the inverse probability that a lock or a yield point (internal/simhook/yield) yields
	// the CPU. Zero means 8.
	YieldOneIn uint32
	// ChangeOneIn, if positive, enables priorities. Each new goroutine gets a random priority, and
	// the runnable goroutine with the highest priority runs. At one in ChangeOneIn locks and yield
	// points, the running goroutine drops to the lowest priority.
	ChangeOneIn uint32
}

// The names of the two kinds of policy.
const (
	uniform    = "uniform"
	priorities = "priorities"
)

// String formats the policy for Parse, such as "uniform:8" or "priorities:10000".
func (p Policy) String() string {
	if p.ChangeOneIn > 0 {
		return fmt.Sprintf("%s:%d", priorities, p.ChangeOneIn)
	}
	return fmt.Sprintf("%s:%d", uniform, p.YieldOneIn)
}

// Parse parses a policy. Its error describes the valid forms.
func Parse(text string) (p Policy, err error) {
	kind, rate, _ := strings.Cut(text, ":")
	n, err := strconv.ParseUint(rate, 10, 32)
	switch {
	case err != nil || n == 0:
	case kind == uniform:
		return Policy{YieldOneIn: uint32(n)}, nil
	case kind == priorities:
		return Policy{ChangeOneIn: uint32(n)}, nil
	}
	return Policy{}, fmt.Errorf("invalid schedule %q: use uniform:8 to yield at one lock in 8, or priorities:10000 to change priorities at one lock in 10000", text)
}
