package worker

import (
	"context"
	"sync/atomic"
)

// stallTrace is the status of a task while the cluster does not acknowledge a write.
const stallTrace = "The cluster has not acknowledged a write. Check that the brokers are reachable, and that the task's topics and the offset topic " +
	"have leaders and enough in-sync replicas.\nThe task is retrying."

// backlog detects old unacknowledged writes without reading the clock for each write. It counts the
// writes of the current period and those of the previous period. The zero value is ready to use.
type backlog struct {
	current atomic.Int32 // an index of writes
	writes  [2]atomic.Int64
}

// add counts a write. The caller decrements the result when the write is complete.
func (b *backlog) add() *atomic.Int64 {
	writes := &b.writes[b.current.Load()]
	writes.Add(1)
	return writes
}

// advance starts a new period and returns true, unless a write of the previous period is incomplete.
func (b *backlog) advance() bool {
	previous := 1 - b.current.Load()
	if b.writes[previous].Load() > 0 {
		return false
	}
	b.current.Store(previous)
	return true
}

// watchWrites reports in the log, the status and the metrics that a record, a dead letter or an offset
// waits for the cluster. The client retries such a write without a time limit and without an error.
// It also reports a stalled call to the connector. After stop has returned, nothing more is reported.
func (t *task) watchWrites(ctx context.Context) (stop func()) {
	ctx, cancel := context.WithCancel(ctx)
	ended := make(chan struct{})
	go func() {
		defer close(ended)
		for t.Clock.Sleep(retryReportTime, ctx.Done()) {
			if stalled := !t.unacknowledged.advance(); t.stalled.Swap(stalled) != stalled {
				t.reportStall(stalled)
			}
			t.observer.setStall(t.stall())
		}
	}()
	return func() {
		cancel()
		<-ended
		t.stalled.Store(false)
	}
}

func (t *task) reportStall(stalled bool) {
	trace := ""
	if stalled {
		trace = stallTrace
		t.log.Warn("the cluster has not acknowledged a write; the task is retrying")
	} else {
		t.log.Info("the delayed write is complete")
	}
	if !t.recovering.Load() && !t.retrying.Load() { // otherwise the status shows another error
		t.report(Running, trace)
	}
}
