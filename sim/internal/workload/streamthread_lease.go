package workload

import (
	"time"

	"github.com/moldau/moldau/linearizability/history"
)

// streamLease tracks the time until which the coordinator cannot have removed a stream thread. The history
// shows the thread's tasks only within that time. All times are true times in ns.
type streamLease struct {
	sessionEnd int64
	// revocationDeadline is the earliest end of a rebalance timeout that is running, or 0.
	revocationDeadline int64
	lastBeat           int64       // when the last successful heartbeat was sent
	period             *history.Op // the open period, or nil
}

func (l *streamLease) end() int64 {
	if l.revocationDeadline != 0 {
		return min(l.sessionEnd, l.revocationDeadline)
	}
	return l.sessionEnd
}

// expiry returns the earliest end of a timeout that the coordinator has started after a time.
func (t *streamThread) expiry(after int64, timeout time.Duration) int64 {
	if t.env.Earliest != nil {
		timeout = t.env.Earliest(timeout)
	}
	return after + int64(timeout)
}

func (t *streamThread) tasksOp(kind history.Kind, tasks []history.Task) *history.Op {
	return &history.Op{Client: t.env.Name, Node: history.Unknown, Kind: kind, Tasks: &history.Tasks{Group: t.Group, Process: t.Process, Held: tasks}}
}

// renew extends the lease after a confirmed heartbeat that was sent at the given time. The commit that
// confirmed the heartbeat shows that the thread was a member throughout.
func (t *streamThread) renew(sent int64) {
	t.sessionEnd = t.expiry(sent, t.Session)
	if t.period == nil {
		t.startPeriod()
	}
}

func (t *streamThread) startPeriod() {
	if len(t.held) > 0 {
		t.period = t.tasksOp(history.KindHoldTasks, t.held)
		t.env.Recorder.Begin(t.period)
	}
}

func (t *streamThread) endPeriod() {
	if t.period != nil {
		t.env.Recorder.Answered(t.period, 0, min(t.env.Recorder.Now(), t.streamLease.end()))
		t.period = nil
	}
}
