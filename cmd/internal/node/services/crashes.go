package services

import (
	"fmt"
	"strconv"
	"strings"
	"time"

	"github.com/moldau/moldau/internal/service"
)

// probationVariable holds the end of a child's probation in milliseconds since 1970, a space, and the cause.
const probationVariable = "MOLDAU_CHILD_PROBATION"

// crashWindow is the uptime after which a crash no longer counts as a repetition.
const crashWindow = 10 * time.Minute

// The causes of a crash. A panic's message can quote records, so only the log has it.
const (
	outOfMemory = "it ran out of memory: reduce its work, or raise moldau.service.memory.bytes"
	panicked    = "it panicked: report the stack trace in the node's log"
	// aborted is for a stack dump without a known message. A failed allocation inside the runtime can cause one.
	aborted = "Go's runtime ended it, possibly for lack of memory: see the node's log"
)

// crashCauseOf returns the cause that a line of Go's runtime announces, or "".
func crashCauseOf(line string) string {
	isFatal := strings.HasPrefix(line, "fatal error: ")
	switch {
	case isFatal && (strings.Contains(line, "out of memory") || strings.Contains(line, "cannot allocate memory")):
		return outOfMemory
	case isFatal, strings.HasPrefix(line, "panic: "):
		return panicked
	case strings.HasPrefix(line, "goroutine ") && strings.Contains(line, " gp=0x"):
		return aborted
	}
	return ""
}

// crashes is the state machine that notices a service that keeps crashing. An exit without a known cause, as after a
// signal from the administrator, is no crash.
type crashes struct {
	count  int // in a row
	cause  string
	uptime time.Duration // before the last one
}

func (c crashes) after(cause string, uptime time.Duration) crashes {
	switch {
	case cause == "":
		return crashes{}
	case uptime > crashWindow:
		return crashes{1, cause, 0}
	}
	return crashes{c.count + 1, cause, uptime}
}

// probation returns the probation of a process that starts now. It must outlast the previous process clearly.
func (c crashes) probation(now time.Time) service.Probation {
	if c.count < 2 {
		return service.Probation{}
	}
	return service.Probation{
		Cause:   fmt.Sprintf("the service has crashed %d times in a row, because %s", c.count, c.cause),
		UntilMs: now.Add(max(stableUptime, 2*c.uptime)).UnixMilli(),
	}
}

func formatProbation(p service.Probation) string {
	return fmt.Sprint(probationVariable, "=", p.UntilMs, " ", p.Cause)
}

func parseProbation(text string) (p service.Probation) {
	until, cause, _ := strings.Cut(text, " ")
	p.UntilMs, _ = strconv.ParseInt(until, 10, 64) // without the variable, the probation has ended
	p.Cause = cause
	return p
}

// noteCrash records why the child's process is about to end.
func (c *child) noteCrash(cause string) {
	c.mu.Lock()
	defer c.mu.Unlock()
	if c.crashCause == "" || (cause != "" && cause != aborted) {
		c.crashCause = cause
	}
}

// beginProbation returns the probation of the child's next process.
func (c *child) beginProbation(now time.Time) service.Probation {
	c.mu.Lock()
	defer c.mu.Unlock()
	c.probation = c.crashes.probation(now)
	return c.probation
}
