// Command guest executes one run of the simulator, with all nodes, clients and faults in one
// process. An engine builds it so that the seed determines the entire run. It takes no arguments
// and reads its parameters from the environment:
//
//	SIM_SEED SIM_SCENARIO SIM_DURATION_MS SIM_EVENTS_MAX SIM_READS_MAX SIM_OPTIONS
//
// Standard output consists of JSON lines: the history, the trace, the "record" and "round" lines
// that list the injected faults, and a final "done" line. Exit status 0 means that the run
// completed. Status 3 means that the run is broken. Standard error then has the reason, and the
// stacks of all goroutines if a budget was exceeded. Status 2 means that the runtime ended the
// process because of a panic or a deadlock.
package main

import (
	"encoding/json"
	"errors"
	"fmt"
	"os"
	"runtime"
	"sync"

	"github.com/moldau/moldau/sim/internal/harness"
)

// exitBroken is the exit status of a broken run.
const exitBroken = 3

func main() {
	options, err := parse(os.Getenv)
	if err != nil {
		abort(err.Error())
	}
	options.Out, options.Rounds = os.Stdout, os.Stdout // not buffered, so that a panic loses nothing
	var once sync.Once                                 // other goroutines may exceed the budget while this is printed
	options.Abort = func(reason string) {
		once.Do(func() { abort(reason + "\n\n" + stacks()) })
	}
	nudge(options.Reduction.Nudge)
	done, err := harness.Run(options)
	if lines := json.NewEncoder(os.Stdout); err == nil {
		err = errors.Join(lines.Encode(map[string]any{"record": done.Record}), lines.Encode(map[string]any{"done": done}))
	}
	if err != nil {
		abort(err.Error())
	}
}

// stacksMax is the size limit for the stacks of all goroutines, in bytes. Three nodes and their
// clients need 140 kB. The engine would not retain more than the limit (see engine.Result).
const stacksMax = 1 << 20

// stacks returns the stacks of all goroutines, starting with the caller's.
func stacks() string {
	buf := make([]byte, stacksMax)
	return string(buf[:runtime.Stack(buf, true)])
}

// abort prints the reason and exits with exitBroken.
func abort(reason string) {
	fmt.Fprintln(os.Stderr, reason)
	os.Exit(exitBroken)
}
