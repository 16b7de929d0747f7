package transactions

import (
	"crypto/sha256"
	"fmt"
	"maps"
	"slices"

	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/moldau/moldau/broker/kafka"
	"github.com/moldau/moldau/broker/partition/coord"
)

// step is an event and its target.
type step struct {
	kind stepKind
	to   uint8
}

type stepKind uint8

const (
	stepAct      stepKind = iota // a producer sends its next request, and commits at the end
	stepAbort                    // a producer aborts
	stepHeld                     // a producer sends its next request, which is delayed
	stepAgain                    // a producer times out and will retry
	stepRenew                    // a producer abandons its transaction and will request a new epoch
	stepDeliver                  // a delayed request arrives
	stepCommit                   // the coordinator's log is committed
	stepMark                     // markers arrive and are acknowledged
	stepMarkHeld                 // markers are delayed and not acknowledged
	stepMove                     // the coordinator moves and loses uncommitted records
	stepTick                     // a little time passes
	stepExpire                   // the transaction timeout elapses
)

func (s step) String() string {
	return fmt.Sprintf("%s %d", [...]string{"act", "abort", "act, held", "again", "renew", "deliver", "commit", "mark", "mark, held", "move", "tick", "expire"}[s.kind], s.to+1)
}

// steps returns all steps that are possible in the current state.
func (x *world) steps() (list []step) {
	for i, c := range x.clients {
		to := uint8(i)
		if x.Renewals > 0 && (c.stage == writes || c.stage == ends) && c.count < x.Transactions {
			list = append(list, step{stepRenew, to})
		}
		switch {
		case c.stage == over:
		case c.waits && x.Repeats > 0:
			list = append(list, step{stepAgain, to})
		case c.waits:
		default:
			list = append(list, step{stepAct, to})
			if c.stage == ends && !c.decided {
				list = append(list, step{stepAbort, to})
			}
			if x.Late > 0 && x.Repeats > 0 {
				list = append(list, step{stepHeld, to})
			}
		}
	}
	for i := range x.late {
		list = append(list, step{stepDeliver, uint8(i)})
	}
	for i := range x.sends {
		list = append(list, step{stepMark, uint8(i)})
		if x.Late > 0 {
			list = append(list, step{stepMarkHeld, uint8(i)})
		}
	}
	if x.committed < len(x.log) {
		list = append(list, step{stepCommit, 0})
	}
	if x.Moves > 0 {
		list = append(list, step{stepMove, 0})
	}
	if at, ok := x.rt.Deadline(); ok && len(x.sends) == 0 && at <= x.t.Mono.Add(little) {
		list = append(list, step{stepTick, 0})
	}
	if x.Expiries > 0 {
		list = append(list, step{stepExpire, 0})
	}
	return list
}

// do takes one step. If the coordinator cannot move again, its log is committed immediately,
// because only a move exposes uncommitted records.
func (x *world) do(s step) {
	switch s.kind {
	case stepAct, stepAbort:
		x.act(x.clients[s.to], s.kind == stepAct)
	case stepHeld:
		x.Late--
		c := x.clients[s.to]
		c.attempt++
		c.waits = true
		x.late = append(x.late, c.nextRequest(true))
	case stepAgain:
		x.Repeats--
		x.clients[s.to].waits = false
	case stepRenew:
		x.Renewals--
		x.renew(x.clients[s.to])
	case stepDeliver:
		r := x.late[s.to]
		x.late = slices.Delete(x.late, int(s.to), int(s.to)+1)
		x.deliver(r, func(coord.Producer, kafka.ErrorCode) {})
	case stepCommit:
		x.commit()
	case stepMark, stepMarkHeld:
		x.markers(int(s.to), s.kind == stepMarkHeld)
	case stepMove:
		x.Moves--
		x.log = x.log[:x.committed]
		x.begin()
	case stepTick:
		x.advance(little)
	case stepExpire:
		x.Expiries--
		x.fenced++
		x.advance(timeout + little)
	}
	if x.Moves == 0 {
		x.commit()
	}
}

// markers delivers or delays the i-th WriteTxnMarkers request. The coordinator that sent it
// receives the result if it has not moved.
func (x *world) markers(i int, held bool) {
	s := x.sends[i]
	x.sends = slices.Delete(x.sends, i, i+1)
	req := s.send.Body.(*kmsg.WriteTxnMarkersRequest)
	var resp kmsg.Response
	if held {
		x.Late--
		x.late = append(x.late, &request{markers: req})
	} else {
		resp = x.mark(req)
	}
	if s.load == x.load {
		x.give(x.rt.Answered(x.t, x.topics(), s.send.ID, resp))
	}
}

// state returns the hash of all state that affects future behavior.
func (x *world) state() [sha256.Size]byte {
	b := x.machine.AppendState(nil, func(t coord.Token) string {
		if c := x.calls[t]; c != nil {
			return c.what
		}
		return "nobody"
	})
	for _, t := range slices.Sorted(maps.Keys(x.calls)) {
		b = fmt.Appendf(b, "call %s;", x.calls[t].what)
	}
	last := map[string][]byte{}
	for _, rec := range x.log[:x.committed] {
		last[string(rec.Key)] = rec.Value
	}
	for _, key := range slices.Sorted(maps.Keys(last)) {
		b = append(b, last[key]...)
	}
	for _, rec := range x.log[x.committed:] {
		b = append(append(b, '+'), rec.Value...)
	}
	for _, p := range x.parts {
		b = fmt.Appendf(b, "partition %v %+v", p.log, p.table.Entries())
		for _, a := range p.asks {
			b = fmt.Appendf(b, " asks %v", *a)
		}
	}
	for _, c := range x.clients {
		b = fmt.Appendf(b, "client %d %v %d %d %t %t %t %t %v;", c.stage, c.by, c.count, c.next, c.decided, c.commit, c.waits, c.since == x.fenced, c.responses)
	}
	for _, s := range x.sends {
		b = fmt.Appendf(b, "%s %t;", describe(s.send.Body.(*kmsg.WriteTxnMarkersRequest)), s.load == x.load)
	}
	for _, r := range x.late {
		b = append(append(b, r.String()...), ';')
	}
	b = fmt.Appendf(b, "%d %d %d %d %d", x.Repeats, x.Renewals, x.Late, x.Moves, x.Expiries)
	return sha256.Sum256(b)
}

// restsMax is the maximum number of steps until nothing is in progress.
const restsMax = 100

// heal lets the world converge without producers and returns the violation that remains, if any.
func (x *world) heal() string {
	x.Repeats, x.Renewals, x.Late, x.Moves = 0, 0, 0, 0
	for _, d := range []stepKind{stepTick, stepExpire} {
		x.do(step{kind: d})
		for n := 0; len(x.sends) > 0 || n < 3; n++ {
			if n > restsMax {
				return "markers are sent indefinitely"
			}
			for len(x.sends) > 0 {
				x.markers(0, false)
				x.commit()
			}
			x.do(step{kind: stepTick})
		}
	}
	return x.check()
}

// check checks the transactions as a read_committed consumer sees them.
func (x *world) check() string {
	if x.violation != "" {
		return x.violation
	}
	committed, aborted := map[int]bool{}, map[int]bool{}
	for i, p := range x.parts {
		if p.table.FirstUnstable() >= 0 {
			return fmt.Sprintf("a transaction stays open in partition %d indefinitely", i)
		}
		open := map[int64][]int{}
		for _, e := range p.log {
			if e.txn > 0 {
				open[e.by.ID] = append(open[e.by.ID], e.txn)
				continue
			}
			for _, t := range open[e.by.ID] {
				committed[t], aborted[t] = committed[t] || e.commit, aborted[t] || !e.commit
			}
			delete(open, e.by.ID)
		}
	}
	for _, t := range slices.Sorted(maps.Keys(committed)) {
		if committed[t] && aborted[t] {
			return fmt.Sprintf("transaction %d is torn", t)
		}
	}
	for _, c := range x.clients {
		for _, responses := range c.responses {
			var t int
			var commit bool
			if _, err := fmt.Sscan(responses, &t, &commit); err != nil {
				panic(err)
			}
			if committed[t] != commit {
				return fmt.Sprintf("transaction %d: the producer received commit=%t, but the outcome differs", t, commit)
			}
		}
	}
	return ""
}
