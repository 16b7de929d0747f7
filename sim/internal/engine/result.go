package engine

import (
	"fmt"
	"time"
)

// Ending is the reason why a run ended.
type Ending int

// Endings.
const (
	Exited     Ending = iota // the guest exited
	OverTime                 // the limit on real time or CPU time was exceeded
	OverMemory               // the memory limit was exceeded
	OverOutput               // the output limit was exceeded
)

func (e Ending) String() string {
	switch e {
	case Exited:
		return "exited"
	case OverTime:
		return "over its time limit"
	case OverMemory:
		return "over its memory limit"
	case OverOutput:
		return "over its output limit"
	default:
		return fmt.Sprintf("Ending(%d)", int(e))
	}
}

// Result is the result of one run.
type Result struct {
	Ending Ending
	Exit   int    // exit status: 0 complete, 2 panic or deadlock, 3 aborted by the guest, -1 killed
	Stdout string // path of the output file
	Stderr string // first and last bytes of standard error, with reasons and stacks
	Wall   time.Duration
	CPU    time.Duration // includes the startup of a native process, but not of a worker
	Start  time.Duration // startup time of a wasm guest in a ready worker; 0 for a native guest
}

// Broken returns the reason why the run is unusable, or "" if the run completed.
func (r *Result) Broken() string {
	if r.Ending != Exited {
		return fmt.Sprintf("the guest went %v after %v", r.Ending, r.Wall.Round(time.Millisecond))
	}
	switch r.Exit {
	case 0:
		return ""
	case 2:
		return "the guest panicked or deadlocked (exit status 2)"
	case 3:
		return "the guest aborted (exit status 3)"
	default:
		return fmt.Sprintf("the guest exited with status %d", r.Exit)
	}
}
