// Package warm runs a load against a server until the server's CPU time per unit of work stops
// falling. A JVM on a small host compiles for minutes, and figures from that time mostly measure its
// compilers.
package warm

import (
	"fmt"
	"slices"
	"strings"
	"time"
)

const (
	// The cost has settled when none of the last patience windows is more than gainMin below the best
	// earlier window. One window would not do, because noise hides the trend.
	patience = 3
	gainMin  = 0.03
	// A window lasts at least Plan.Min divided by windowsPerMin.
	windowsPerMin = 6
)

// Settled reports whether the costs of consecutive windows have stopped falling.
func Settled(costs []float64) bool {
	earlier := len(costs) - patience
	return earlier > 0 && slices.Min(costs[earlier:]) >= (1-gainMin)*slices.Min(costs[:earlier])
}

// Plan limits the duration of a warm-up. The step that exceeds Max is the last.
type Plan struct {
	Min, Max time.Duration
	Say      func(line string) // receives the outcome
}

// Step runs the same load at every call. It returns the server's CPU time and the amount of work.
type Step func() (cpuSeconds, work float64, err error)

// Run warms a server. One that is not a JVM compiles nothing at run time, and only runs for a tenth
// of Min. unit names the quotient of a step's results.
func (p Plan) Run(name string, jvm bool, unit string, step Step) error {
	if !jvm {
		p.Min, p.Max = p.Min/10, p.Min/10
	}
	r, err := p.run(time.Now, step)
	if err != nil {
		return fmt.Errorf("warm %s: %w", name, err)
	}
	if jvm {
		p.Say(fmt.Sprintf("Warm-up of %s: %s, in %s", name, r, unit))
	}
	return nil
}

// result describes a warm-up.
type result struct {
	took  time.Duration
	costs []float64 // by window
}

func (p Plan) run(now func() time.Time, step Step) (r result, err error) {
	began := now()
	var cpu, work float64
	var windowBegan time.Duration
	for {
		c, w, err := step()
		if err != nil {
			return r, err
		}
		cpu, work, r.took = cpu+c, work+w, now().Sub(began)
		if r.took-windowBegan >= p.Min/windowsPerMin {
			r.costs = append(r.costs, cpu/work)
			cpu, work, windowBegan = 0, 0, r.took
		}
		if r.took >= p.Max || r.took >= p.Min && Settled(r.costs) {
			return r, nil
		}
	}
}

func (r result) String() string {
	verdict := "converged"
	if !Settled(r.costs) {
		verdict = "NOT CONVERGED (raise -warm-max)"
	}
	costs := strings.Trim(fmt.Sprintf("%.2f", r.costs), "[]")
	return fmt.Sprintf("%s after %s; its windows cost %s", verdict, r.took.Round(time.Second), costs)
}
