package coord

import (
	"maps"
	"reflect"
	"slices"

	"github.com/moldau/moldau/broker/kafka"
	"github.com/moldau/moldau/clock"
	"github.com/moldau/moldau/internal/base/invariant"
)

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

// auditHandled requires that a coordinator that was not active has rejected a request with the error of its state.
func (r *Runtime) auditHandled(before State, req Request, replies *[]Reply) {
	r.audit()
	codes := [...]kafka.ErrorCode{Idle: kafka.ErrNotCoordinator, Loading: kafka.ErrCoordinatorLoadInProgress, Failed: kafka.ErrCoordinatorNotAvailable}
	if before != Active {
		r.auditRejected(*replies, req, codes[before])
	}
}

// auditDropped returns a check that all requests that are pending now have failed with code.
func (r *Runtime) auditDropped(code kafka.ErrorCode) func() {
	pending := maps.Clone(r.requests)
	return func() {
		for _, req := range pending { //det:ok only checks
			r.auditRejected(r.ready, req, code)
		}
	}
}

// auditTimedOut returns a check that the oldest waiting reply, if it is overdue, has become a retriable error.
func (r *Runtime) auditTimedOut(now clock.Mono) func() {
	if r.waitingFrom == len(r.waiting) || r.waiting[r.waitingFrom].until > now {
		return func() {}
	}
	req := r.requests[r.waiting[r.waitingFrom].reply.Token]
	return func() { r.auditRejected(r.ready, req, kafka.ErrCoordinatorNotAvailable) }
}

func (r *Runtime) auditRejected(replies []Reply, req Request, code kafka.ErrorCode) {
	i := slices.IndexFunc(replies, func(reply Reply) bool { return reply.Token == req.Token })
	rejected := i >= 0 && reflect.DeepEqual(replies[i].Response, r.anyMachine().Refuse(req.Body, code))
	invariant.Check(rejected, "a coordinator in state %s does not reject %T with %s", r.state, req.Body, code.Name())
}

// auditBarrier requires that the replies that depend on uncommitted records are still waiting.
// It also holds if the simulator ends the process during an append.
func (r *Runtime) auditBarrier(out Outcome) {
	if r.state != Active || r.end <= r.highWatermark || !out.Barrier && len(out.Records) == 0 && out.Marker == nil {
		return
	}
	for _, reply := range out.Replies {
		_, waits := r.requests[reply.Token]
		invariant.Check(waits, "a coordinator sends %T before its records are committed", reply.Response)
	}
}
