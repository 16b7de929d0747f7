package linearizability

import (
	"fmt"
	"slices"

	"github.com/anishathalye/porcupine"

	"github.com/moldau/moldau/linearizability/history"
)

// crossCheck searches for a linearization of a short partition history. It checks the log-order
// checker as much as the broker. The final reads determine the log's contents, so the model's state
// is only the log length. An append extends the log at the offsets that its records have in the
// final log. A read or a "latest" lookup observes a prefix or the whole log. The check requires a
// single leader, acks -1 and no fault that excuses loss, and is skipped otherwise.
func (r *run) crossCheck(p *partition) {
	ops := p.showing()
	f := &p.final
	if !f.complete || p.topic.Sparse || len(ops) > r.options.CrossCheckOpsMax || len(p.deletes) > 0 || f.start > 0 || p.unobserved(r.h.End) {
		return
	}
	for _, event := range r.events {
		if affects(event, p) && (event.Kind == history.EventLeader || event.Kind == history.EventDamage ||
			event.Kind == history.EventUnclean || event.Kind == history.EventPowerLoss && r.mayExcuse(event) && p.topic.Durability == history.DurabilityOS) {
			return
		}
	}
	at := map[uint64]int64{}
	for _, record := range f.records {
		at[record.Value] = record.Offset
	}
	exact := !slices.ContainsFunc(r.events, func(event *history.Event) bool {
		return event.Kind == history.EventCrash || event.Kind == history.EventPowerLoss || event.Kind == history.EventRestart
	})
	var steps []logStep
	for _, op := range ops {
		if op.Produce != nil && op.Produce.Acks != -1 || op.Read != nil && op.Read.Follower {
			return
		}
		if op.Produce != nil && op.Outcome == history.OutcomeFailed && r.appends[op.Produce.Records[0].Value].attempts > 0 {
			continue // only another attempt can have appended the record
		}
		step, relevant := newLogStep(op, at, exact)
		if op.Produce != nil && relevant && r.appends[op.Produce.Records[0].Value].attempts > 1 {
			return // it is unknown which attempt appended the record
		}
		if relevant {
			steps = append(steps, step)
		}
	}
	r.searchLog(p, steps)
}

// logStep is an operation on a log whose state is its length.
type logStep struct {
	op       *history.Op
	from, to int64 // append: the length before and after; read: to is the minimum length
	append   bool
	exact    bool // the length must equal to
}

// newLogStep converts an operation to a step. An unacknowledged append that is not in the final log
// never happened. A leader's high watermark may lag after a restart, so reads are exact only if
// there was no restart.
func newLogStep(op *history.Op, at map[uint64]int64, exact bool) (step logStep, relevant bool) {
	step.op = op
	switch {
	case op.Produce != nil:
		base, there := at[op.Produce.Records[0].Value]
		if !there && !op.OK() {
			return step, false
		}
		if !there || op.OK() && op.Produce.BaseOffset >= 0 {
			base = op.Produce.BaseOffset
		}
		step.append, step.from, step.to = true, base, base+int64(len(op.Produce.Records))
	case op.Read != nil:
		step.to = max(op.Read.HighWatermark, lastOffset(op)+1)
		step.exact = exact && op.Read.HighWatermark >= 0
	default:
		step.to, step.exact = op.ListOffsets.Offset, true
		if op.ListOffsets.Target != history.Latest {
			return step, false
		}
	}
	return step, true
}

// returns returns the time by which a step had taken effect. An append with an unknown outcome is
// in the final log, so the final read is its upper bound.
func (s *logStep) returns(end int64) int64 {
	if s.op.OK() {
		return s.op.Return
	}
	return end
}

func (r *run) searchLog(p *partition, steps []logStep) {
	operations := make([]porcupine.Operation, len(steps))
	window := make([]access, len(steps))
	end := int64(0)
	for _, s := range steps {
		if s.op.Read != nil && s.op.Read.Final {
			end = max(end, s.op.Return)
		}
	}
	for i, s := range steps {
		window[i].op = s.op
		operations[i] = porcupine.Operation{ClientId: i, Input: s, Call: s.op.Invoke, Return: max(s.returns(end), s.op.Invoke)}
	}
	result, info := porcupine.CheckOperationsVerbose(logModel, operations, r.options.SearchMax)
	switch result {
	case porcupine.Unknown:
		r.broken("%s: the cross-check of %d operations did not finish within %s", p, len(steps), r.options.SearchMax)
	case porcupine.Illegal:
		r.violationWithVisualization(visualize(logModel, info), "log-not-linearizable", culprits(info, window), "%s: no order of the appends and reads explains their results", p)
	}
}

// logModel is the model of an append-only log.
var logModel = porcupine.Model{
	Init: func() any { return int64(0) },
	Step: func(state, input, _ any) (bool, any) {
		length, s := state.(int64), input.(logStep)
		switch {
		case s.append:
			return length == s.from, s.to
		case s.exact:
			return length == s.to, state
		}
		return length >= s.to, state
	},
	DescribeOperation: func(input, _ any) string {
		s := input.(logStep)
		if s.append {
			return fmt.Sprintf("append %d..%d", s.from, s.to-1)
		}
		return fmt.Sprintf("read up to %d", s.to)
	},
}
