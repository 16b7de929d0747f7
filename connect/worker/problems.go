package worker

import (
	"fmt"
	"slices"
	"strings"

	"github.com/moldau/moldau/connect/sdk"
)

// problemLinesMax is the maximum number of problems in a status. The log has all of them.
const problemLinesMax = 100

// SetProblem implements sdk.ProblemObserver. It publishes the status in the background, so that many
// changes cause few writes.
func (o *observer) SetProblem(name, text string) {
	text = shorten(strings.Join(strings.Fields(o.task.hide(text)), " "))
	o.mu.Lock()
	old := o.problems[name]
	if old == text || o.closed {
		o.mu.Unlock()
		return
	}
	if text == "" {
		delete(o.problems, name)
	} else {
		o.problems[name] = text
	}
	queued := o.queued
	o.queued = true
	o.mu.Unlock()
	if text == "" {
		o.task.log.Info("a problem of the task is resolved", "problem", old)
	} else {
		o.task.log.Warn("the task has a problem", "problem", text)
	}
	if !queued {
		go o.publish()
	}
}

// publish repeats the task's last status with the current problems.
func (o *observer) publish() {
	r := o.task.run
	r.statusMu.Lock()
	defer r.statusMu.Unlock()
	o.mu.Lock()
	closed := o.closed
	o.queued = false
	o.mu.Unlock()
	if state := r.state.Load(); state != nil && !closed {
		r.publishLocked(*state)
	}
}

// close discards the problems of a task that has stopped. After it has returned, the observer
// publishes no status.
func (o *observer) close() {
	o.task.statusMu.Lock()
	defer o.task.statusMu.Unlock()
	o.mu.Lock()
	defer o.mu.Unlock()
	o.closed, o.stall = true, ""
	clear(o.problems)
}

// currentProblems returns the texts of the problems, sorted by name.
func (o *observer) currentProblems() (texts []string) {
	o.mu.Lock()
	defer o.mu.Unlock()
	for _, name := range sdk.SortedKeys(o.problems) {
		texts = append(texts, o.problems[name])
	}
	return texts
}

// publishLocked publishes a state. The trace has the reason for the state, and then one line for each
// problem.
func (r *run) publishLocked(state State) {
	var lines []string
	var stall string
	if o := r.lastObserver.Load(); o != nil {
		lines, stall = o.currentProblems(), o.currentStall()
	}
	if more := len(lines) - problemLinesMax; more > 0 {
		lines = append(lines[:problemLinesMax], fmt.Sprintf("The worker's log lists %d more problems.", more))
	}
	lines = slices.DeleteFunc(append([]string{r.reason, stall}, lines...), func(line string) bool { return line == "" })
	r.Report(r.id, state, strings.Join(lines, "\n"))
}
