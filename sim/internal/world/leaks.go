package world

import (
	"bytes"
	"cmp"
	"context"
	"fmt"
	"runtime/pprof"
	"slices"
	"strconv"
	"strings"
	"sync"
	"time"

	"github.com/moldau/moldau/internal/simhook/mark"
	"github.com/moldau/moldau/linearizability/history"
)

// outlivedAfter is the time within which all goroutines of an ended process must exit. Raft's
// timers use the guest's clock, not the node's, so its goroutines notice the end only when those
// timers fire.
const outlivedAfter = 10 * time.Second

// endedProcess is a process that has ended.
type endedProcess struct {
	node  int32
	name  string
	ended time.Time
}

// leakChecks holds the ended processes that have not been checked for leaks yet, oldest first.
type leakChecks struct {
	mu   sync.Mutex
	list []endedProcess
}

// label assigns the calling goroutine and its future descendants to a process.
func label(name string) {
	pprof.SetGoroutineLabels(pprof.WithLabels(context.Background(), pprof.Labels(mark.Label, name)))
	mark.Attribute(name)
}

// scheduleLeakCheck schedules a check for goroutines that outlive a process.
func (w *World) scheduleLeakCheck(node int32, name string) {
	w.leakChecks.mu.Lock()
	defer w.leakChecks.mu.Unlock()
	w.leakChecks.list = append(w.leakChecks.list, endedProcess{node: node, name: name, ended: w.cfg.Timebase.Now()})
	if len(w.leakChecks.list) == 1 {
		w.cfg.Timebase.AfterFunc(outlivedAfter, w.checkLeaks)
	}
}

// checkLeaks checks the processes that ended long enough ago, and reschedules itself for the rest.
func (w *World) checkLeaks() {
	w.leakChecks.mu.Lock()
	now := w.cfg.Timebase.Now()
	n := 0
	for n < len(w.leakChecks.list) && now.Sub(w.leakChecks.list[n].ended) >= outlivedAfter {
		n++
	}
	due := slices.Clone(w.leakChecks.list[:n])
	w.leakChecks.list = slices.Delete(w.leakChecks.list, 0, n)
	if len(w.leakChecks.list) > 0 {
		w.cfg.Timebase.AfterFunc(outlivedAfter-now.Sub(w.leakChecks.list[0].ended), w.checkLeaks)
	}
	w.leakChecks.mu.Unlock()
	if len(due) == 0 {
		return
	}
	living := processesLiving()
	for _, g := range due {
		w.reportLeaks(g, living[g.name])
	}
}

// reportLeaks reports goroutines that have outlived their process to the checkers.
func (w *World) reportLeaks(g endedProcess, living []stackGroup) {
	if len(living) == 0 {
		return
	}
	count := int64(0)
	for _, a := range living {
		count += a.count
		w.cfg.Trace("left", fmt.Sprintf("of %s: %d in %s", g.name, a.count, a.stack))
	}
	w.cfg.Event(history.Event{
		Kind: history.EventOutlived, Node: g.node, Name: g.name, Left: []history.Leftover{{What: "goroutines", Count: count}},
	})
}

// stackGroup is a group of goroutines with the same stack.
type stackGroup struct {
	count int64
	stack string // function names, innermost first
}

// processesLiving returns the current goroutines by process, sorted by stack.
func processesLiving() map[string][]stackGroup {
	var text bytes.Buffer
	if err := pprof.Lookup("goroutine").WriteTo(&text, 1); err != nil {
		return nil // unreachable: writing to a buffer cannot fail
	}
	living := map[string][]stackGroup{}
	for _, block := range strings.Split(text.String(), "\n\n") {
		if name, a := parseStackGroup(block); name != "" {
			living[name] = append(living[name], a)
		}
	}
	for _, all := range living { //det:ok the iterations are independent
		slices.SortFunc(all, func(a, b stackGroup) int {
			return cmp.Or(strings.Compare(a.stack, b.stack), cmp.Compare(a.count, b.count))
		})
	}
	return living
}

// parseStackGroup parses one entry of the goroutine profile:
//
//	2 @ 0x46f20e 0x43f1e5
//	# labels: {"process":"n1/3"}
//	#	0x46f20d	sync.(*WaitGroup).Wait+0x4d	/go/src/sync/waitgroup.go:118
func parseStackGroup(block string) (process string, a stackGroup) {
	var calls []string
	for line := range strings.SplitSeq(block, "\n") {
		fields := strings.Fields(line)
		switch {
		case len(fields) > 1 && fields[1] == "@":
			a.count, _ = strconv.ParseInt(fields[0], 10, 64)
		case strings.HasPrefix(line, "# labels: "):
			if _, rest, found := strings.Cut(line, strconv.Quote(mark.Label)+":"); found {
				process, _ = strconv.Unquote(strings.TrimRight(rest, "}"))
			}
		case len(fields) > 2 && fields[0] == "#":
			name, _, _ := strings.Cut(fields[2], "+0x")
			calls = append(calls, name)
		}
	}
	a.stack = strings.Join(calls, " < ")
	return process, a
}
