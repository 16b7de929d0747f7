package worker

import (
	"context"
	"fmt"
	"sync"
	"time"

	"github.com/moldau/moldau/clock"
)

const (
	// stallTime is how long a call to the connector may take before the task counts as stalled.
	stallTime = time.Minute
	// rejoinsMax is the number of successive rejoins without a commit at which a sink counts as stalled.
	rejoinsMax = 2
)

// call describes the call to the connector that is in progress. The zero value is ready to use.
type call struct {
	mu      sync.Mutex
	what    string     // "" between calls
	due     clock.Mono // when the call counts as stalled
	retried bool       // the connector has retried an operation during the call
	// firstRetry and lastRetry are valid if retried is set.
	firstRetry, lastRetry clock.Mono
}

// calling records the start of a call to the connector. The caller calls done when it has returned.
func (t *task) calling(what string) (done func()) {
	c, now := &t.call, t.Clock.Mono()
	c.mu.Lock()
	defer c.mu.Unlock()
	c.what, c.due, c.retried = what, now.Add(t.stallTime), false
	return func() {
		c.mu.Lock()
		defer c.mu.Unlock()
		c.what = ""
	}
}

func (c *call) markRetried(now clock.Mono) {
	c.mu.Lock()
	defer c.mu.Unlock()
	if !c.retried {
		c.firstRetry = now
	}
	c.retried, c.lastRetry = true, now
}

// keepsRetrying reports whether the connector has been in a retry loop of its own for some time.
func (c *call) keepsRetrying() bool {
	c.mu.Lock()
	defer c.mu.Unlock()
	return c.what != "" && c.retried && c.lastRetry.Sub(c.firstRetry) >= retryReportTime
}

// pollKey marks the context of Poll.
type pollKey struct{}

// sleep implements sdk.Task.Sleep. A source that waits for its next poll is idle, not stalled.
func (t *task) sleep(ctx context.Context, d time.Duration) bool {
	if ctx.Value(pollKey{}) != nil {
		c, now := &t.call, t.Clock.Mono()
		c.mu.Lock()
		if !c.retried {
			c.due = max(c.due, now.Add(d+t.stallTime))
		}
		c.mu.Unlock()
	}
	return t.Clock.Sleep(d, ctx.Done())
}

// stall returns the reason why the task makes no progress, or "".
func (t *task) stall() string {
	t.call.mu.Lock()
	what, due := t.call.what, t.call.due
	t.call.mu.Unlock()
	switch {
	case what != "" && t.Clock.Mono().Sub(due) >= 0:
		return fmt.Sprintf("The task makes no progress: it has been %s for more than %s. Check the external system.", what, t.stallTime)
	case t.unjoined.Load():
		return fmt.Sprintf("The task makes no progress: it has not been able to join the group %s for more than %s. Check the group's coordinator and its other members.", sinkGroup(t.id.Connector), t.stallTime)
	case t.rejoins.Load() >= rejoinsMax:
		return "The task makes no progress: it keeps losing its partitions before it can commit. The worker's log has the reason."
	}
	return ""
}

// setStall publishes the result of stall if it has changed.
func (o *observer) setStall(text string) {
	o.mu.Lock()
	old := o.stall
	o.stall = text
	o.mu.Unlock()
	switch text {
	case old:
		return
	case "":
		o.task.log.Info("the task makes progress again")
	default:
		o.task.log.Warn("the task is stalled", "reason", text)
	}
	starting := Unassigned
	o.task.state.CompareAndSwap(nil, &starting)
	o.publish()
}

func (o *observer) currentStall() string {
	o.mu.Lock()
	defer o.mu.Unlock()
	return o.stall
}
