package engine

import (
	"cmp"
	"fmt"
	"strings"
	"time"
)

// Widths of the guest's environment variables, in bytes. They are fixed so that the memory layout
// does not depend on the values.
const (
	seedWidth     = 20
	scenarioWidth = 32
	durationWidth = 10
	budgetWidth   = 12
	optionsWidth  = OptionsBytesMax
)

// OptionsBytesMax is the maximum length of Params.Options.
const OptionsBytesMax = 1024

// Params holds the inputs and the resource limits of one run.
type Params struct {
	Seed     uint64
	Scenario string        // at most 32 bytes
	Duration time.Duration // virtual time during which faults are injected, in whole milliseconds
	Events   uint64        // budget of trace events, 0 for none; 12 digits at most
	Reads    uint64        // budget of clock reads, 0 for none; 12 digits at most
	Options  string        // space-separated key=value pairs, OptionsBytesMax at most

	Stdout    string        // file for the guest's output; overwritten
	StdoutMax int64         // size limit of that file in bytes; 0 for StdoutMaxDefault
	WallLimit time.Duration // limit on real time; 0 for WallLimitDefault
	CPULimit  time.Duration // CPU time, in whole seconds; 0 for CPULimitDefault
	Memory    int64         // memory limit in bytes; 0 for MemoryDefault
	CoverDir  string        // directory for coverage data, for a guest built with Cover

	// Dir is the working directory of the process, or "" for the caller's. Beside lists additional
	// environment variables. The guest must not observe either. Repeated runs vary both to verify
	// that.
	Dir    string
	Beside []string
}

// Default limits of a run. The limit on real time detects a guest that hangs. It is generous so
// that a guest on a busy host does not exceed it.
const (
	WallLimitDefault = 10 * time.Minute
	CPULimitDefault  = 100 * time.Second
	MemoryDefault    = 2 << 30 // bytes
	StdoutMaxDefault = 1 << 30 // bytes
)

// wasmSlowness multiplies the default time limits for a wasm guest, which is much slower.
const wasmSlowness = 5

// Environment returns all of the guest's environment variables in a fixed order. Setting them for a
// native guest under a debugger reproduces the run.
func (p *Params) Environment() (env []string, err error) {
	text := func(name, what, s string, width int) {
		if len(s) > width {
			err = cmp.Or(err, fmt.Errorf("%s %q has %d bytes, more than the limit of %d", what, s, len(s), width))
		} else if strings.ContainsAny(s, "\x00\n") {
			err = cmp.Or(err, fmt.Errorf("%s %q: must be one line of text", what, s))
		}
		env = append(env, name+"="+s+strings.Repeat(" ", max(width-len(s), 0)))
	}
	number := func(name, what string, n uint64, width int) {
		s := fmt.Sprintf("%0*d", width, n)
		if len(s) > width {
			err = cmp.Or(err, fmt.Errorf("%s %d: more than %d digits", what, n, width))
		}
		env = append(env, name+"="+s)
	}
	if p.Duration < 0 {
		return nil, fmt.Errorf("duration %v: must not be negative", p.Duration)
	}
	number("SIM_SEED", "seed", p.Seed, seedWidth)
	text("SIM_SCENARIO", "scenario", p.Scenario, scenarioWidth)
	number("SIM_DURATION_MS", "duration in ms", uint64(p.Duration.Milliseconds()), durationWidth)
	number("SIM_EVENTS_MAX", "event budget", p.Events, budgetWidth)
	number("SIM_READS_MAX", "clock read budget", p.Reads, budgetWidth)
	text("SIM_OPTIONS", "options", p.Options, optionsWidth)
	if err != nil {
		return nil, err
	}
	env = append(env, "GOTRACEBACK=all", "GODEBUG=")
	if p.CoverDir != "" {
		env = append(env, "GOCOVERDIR=.")
	}
	return env, nil
}
