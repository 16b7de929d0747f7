package coord

import "github.com/moldau/moldau/internal/invariant"

// audit checks the waiting replies and requests after a call. Only the simulator calls it.
func (r *Runtime) audit() {
	invariant.Check((r.machine != nil) == (r.state == Loading || r.state == Active) && (r.err != nil) == (r.state == Failed),
		"a coordinator in state %s has the wrong machine or error", r.state)
	live := r.waiting[r.waitingFrom:]
	invariant.Check(r.state == Active || len(r.requests)+len(live)+len(r.sends) == 0, "a coordinator in state %s has requests", r.state)
	invariant.Check(r.waitingFrom <= len(live), "the queue of a coordinator's replies is not trimmed")
	for i, w := range live[:min(len(live), 16)] {
		_, pending := r.requests[w.reply.Token]
		invariant.Check(pending && r.highWatermark < w.after && w.after <= r.end && (i == 0 || live[i-1].after <= w.after), "a coordinator's reply waits without a reason")
	}
	for _, s := range r.sends {
		invariant.Check(r.highWatermark < s.after && s.after <= r.end, "a coordinator's request waits without a reason")
	}
	for i, reply := range r.ready {
		_, pending := r.requests[reply.Token]
		invariant.Check(!pending && (i == 0 || r.ready[i-1].Token != reply.Token), "a coordinator responds twice")
	}
}

// auditTick requires that a tick has failed the replies that have timed out, and that the next tick is not too late.
func (r *Runtime) auditTick(t Times) {
	r.audit()
	if r.waitingFrom < len(r.waiting) {
		until := r.waiting[r.waitingFrom].until
		at, ok := r.Deadline()
		invariant.Check(t.Mono < until && until <= t.Mono.Add(r.cfg.CommitTimeout) && ok && at <= until, "a coordinator's reply does not time out on time")
	}
}
