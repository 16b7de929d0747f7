package linearizability

import (
	"cmp"
	"slices"
	"time"

	"github.com/moldau/moldau/linearizability/history"
)

// checkLiveness checks that:
//   - after healing, every client that the mark names makes progress within the deadline, and no
//     operation stays open for longer;
//   - the operations that a mark demands succeed in time, despite faults;
//   - no resources remain after a clean shutdown, or long after a process has exited;
//   - no response is late if the run guarantees that no fault delays responses;
//   - no active controller or partition leader is replaced without cause.
func checkLiveness(r *run) {
	r.leaks()
	r.late()
	r.available()
	r.succeeding()
	r.unserved()
	r.stableLeadership()
	for _, event := range r.events {
		if event.Kind == history.EventThrownOut {
			r.violation("thrown-out", nil, "at %s node %d did not recognize member %s, although its last contact was only %s earlier", seconds(event.At), event.Node, event.Name, seconds(event.DeadlineNs))
		}
	}
	healed := r.healed()
	if healed == nil {
		r.note("no healed mark: progress was not checked")
		return
	}
	r.progress(healed)
	r.stuck(healed)
}

// checkDeadlines reports the work that the cluster has not done in a phase without faults.
func checkDeadlines(r *run) { r.relay(history.EventOverdue) }

// leaks checks that the resources that a process leaves behind are within the event's allowance.
func (r *run) leaks() {
	for _, event := range r.events {
		for _, left := range event.Left {
			if left.Count <= left.Allowed {
				continue
			}
			switch event.Kind {
			case history.EventCleanStop:
				r.violation("left-behind", nil, "%s: found %d, but only %d are allowed (counted when node %d shut down at %s)", left.What, left.Count, left.Allowed, event.Node, seconds(event.At))
			case history.EventOutlived:
				r.violation("outlived", nil, "node %d: %d %s of process %s still exist at %s, long after it exited, but only %d are allowed", event.Node, left.Count, left.What, event.Name, seconds(event.At), left.Allowed)
			}
		}
	}
}

// progress checks that each client starts and completes an operation of its main kind between the
// mark and the deadline.
func (r *run) progress(healed *history.Event) {
	deadline := healed.At + healed.DeadlineNs
	var over []*history.Op
	last := map[string]*history.Op{}
	for _, op := range r.ops {
		last[op.Client] = op
		if op.Return != history.Never && op.Return <= deadline {
			over = append(over, op)
		}
	}
	slices.SortStableFunc(over, func(a, b *history.Op) int { return cmp.Compare(a.Return, b.Return) })
	progress, moved := map[string]*history.Progress{}, map[string]bool{}
	for _, op := range over {
		p := progress[op.Client]
		if p == nil {
			p = new(history.Progress)
			progress[op.Client] = p
		}
		p.Take(op)
		moved[op.Client] = moved[op.Client] || p.Since(healed.At) // the client may start another kind of operation later
	}
	clients := slices.Clone(healed.Clients)
	slices.Sort(clients)
	for _, client := range clients {
		switch {
		case moved[client]:
		case r.h.End < deadline:
			r.broken("client %s: the history ends at %s, before the deadline %s", client, seconds(r.h.End), seconds(deadline))
		default:
			r.violation("no-progress", []*history.Op{last[client]}, "client %s made no progress between healing at %s and %s", client, seconds(healed.At), seconds(deadline))
		}
	}
}

// late checks that every response arrives in time, including any requested wait, in runs where no
// fault delays responses.
func (r *run) late() {
	i := slices.IndexFunc(r.events, func(e *history.Event) bool { return e.Kind == history.EventPrompt })
	if i < 0 {
		return
	}
	mark := r.events[i]
	for _, op := range r.ops {
		end := op.Return
		if end == history.Never {
			end = r.h.End
		}
		if op.Invoke >= mark.At && end-op.Invoke > mark.DeadlineNs {
			r.violation("late", []*history.Op{op}, "client %s got no response within %s, although no fault delayed it", op.Client, seconds(mark.DeadlineNs))
		}
	}
}

// unserved checks that at the end every partition is readable and its replicas are in sync.
func (r *run) unserved() {
	for _, event := range r.events {
		switch event.Kind {
		case history.EventUnserved:
			r.violation("unserved", nil, "%s/%d %s at %s, long after all faults were healed", r.topics[event.Topic].Name, event.Partition, event.Name, seconds(event.At))
		case history.EventBehind:
			if r.unrepaired(history.TopicPartition{Topic: event.Topic, Partition: event.Partition}, event.At, event.At) {
				continue // the corruption may be undetected, and followers cannot copy corrupt data
			}
			r.violation("not-in-sync", nil, "%s/%d %s at %s, long after all faults were healed", r.topics[event.Topic].Name, event.Partition, event.Name, seconds(event.At))
		}
	}
}

// available checks that some append with acks -1 that starts after a mark is acknowledged in time.
// Clients stop soon after healing, so no append is required if healing precedes the deadline.
func (r *run) available() {
	for _, event := range r.events {
		p := r.byKey[history.TopicPartition{Topic: event.Topic, Partition: event.Partition}]
		if event.Kind != history.EventAvailable || p == nil || event.At+event.DeadlineNs > r.h.End {
			continue
		}
		again, ok := p.appendedAgain(event.At)
		if ok {
			r.report.Outages = append(r.report.Outages, time.Duration(again-event.At))
		}
		healed := slices.ContainsFunc(r.events, func(e *history.Event) bool {
			return e.Kind == history.EventHealed && e.At > event.At && e.At < event.At+event.DeadlineNs
		})
		if !ok && !healed || again > event.At+event.DeadlineNs {
			r.violation("unavailable", nil, "%s: no append was acknowledged within %s after %s, when %s, although enough nodes were connected", p, seconds(event.DeadlineNs), seconds(event.At), event.Name)
		}
	}
}

// succeeding checks that an operation of the demanded kind starts after each mark and succeeds in time.
// An abort does not count, because a producer aborts when its appends fail.
func (r *run) succeeding() {
	for _, mark := range r.events {
		deadline := mark.At + mark.DeadlineNs
		if mark.Kind != history.EventSucceeds || deadline > r.h.End {
			continue
		}
		met := slices.ContainsFunc(r.ops, func(op *history.Op) bool {
			aborts := op.Txn != nil && !op.Txn.Commit
			return string(op.Kind) == mark.Name && op.OK() && !aborts && op.Invoke > mark.At && op.Return <= deadline
		})
		if !met {
			r.violation("unavailable", nil, "no %s succeeded within %s after %s, although enough nodes were healthy", mark.Name, seconds(mark.DeadlineNs), seconds(mark.At))
		}
	}
}

// stableLeadership checks that no new controller or partition leader is elected for a period after
// each mark. The period ends at healing, because the nodes are stopped soon afterward.
func (r *run) stableLeadership() {
	for _, mark := range r.events {
		if mark.Kind != history.EventKept {
			continue
		}
		until := mark.At + mark.DeadlineNs
		for _, event := range r.events {
			if event.Kind == history.EventHealed && event.At >= mark.At {
				until = min(until, event.At)
			}
		}
		for _, event := range r.events {
			if event.At <= mark.At || event.At > until {
				continue
			}
			switch {
			case mark.Topic == "" && event.Kind == history.EventOffice:
				r.violation("deposed", nil, "node %d became the active controller at %s, although after %s, when %s, the previous controller could have continued",
					event.Node, seconds(event.At), seconds(mark.At), mark.Name)
			case mark.Topic != "" && event.Kind == history.EventLeader && event.Name != history.StaleLeader && event.Topic == mark.Topic && event.Partition == mark.Partition:
				r.violation("deposed", nil, "node %d became the leader of %s at %s, although after %s, when %s, the previous leader could have continued",
					event.Node, r.name(history.TopicPartition{Topic: event.Topic, Partition: event.Partition}), seconds(event.At), seconds(mark.At), mark.Name)
			}
		}
	}
}

// appendedAgain returns the time of the first acknowledgement of an append with acks -1 that
// started after the given time. An append that was already in flight does not prove later
// availability.
func (p *partition) appendedAgain(after int64) (at int64, ok bool) {
	for _, op := range p.produces {
		if op.OK() && op.Produce.Acks == -1 && op.Invoke > after && (!ok || op.Return < at) {
			at, ok = op.Return, true
		}
	}
	return at, ok
}

// stuck checks that no operation stays open beyond the deadline, measured from its invocation or
// from the mark, whichever is later.
func (r *run) stuck(healed *history.Event) {
	for _, op := range r.ops {
		begin := max(op.Invoke, healed.At)
		if op.Return == history.Never && r.h.End-begin > healed.DeadlineNs && slices.Contains(healed.Clients, op.Client) {
			r.violation("stuck", []*history.Op{op}, "client %s has been waiting since %s; all faults were healed at %s, and the history ends at %s", op.Client, seconds(op.Invoke), seconds(healed.At), seconds(r.h.End))
		}
	}
}
