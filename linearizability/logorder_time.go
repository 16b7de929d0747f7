package linearizability

import (
	"github.com/moldau/moldau/linearizability/history"
)

// epochNode identifies a leader and its leader epoch, as known to a client.
type epochNode struct {
	node  int32
	epoch int32
}

// highWatermarks checks that a leader's high watermark never decreases in real time within an
// epoch. The checker beliefs checks all replicas, because it knows when a follower opens or truncates its log.
func (c *logOrder) highWatermarks() {
	best := map[epochNode]*history.Op{}
	key := func(op *history.Op) (epochNode, bool) {
		term, known := c.term(op)
		return epochNode{op.Node, term}, known && op.Read.HighWatermark >= 0 && !op.Read.Follower
	}
	sweep(c.p.reads, func(op *history.Op) {
		if k, known := key(op); known && (best[k] == nil || best[k].Read.HighWatermark < op.Read.HighWatermark) {
			best[k] = op
		}
	}, func(op *history.Op) {
		if k, known := key(op); known && best[k] != nil && best[k].Read.HighWatermark > op.Read.HighWatermark {
			c.violation("high-watermark-back", []*history.Op{best[k], op}, "%s node %d epoch %d: the high watermark went from %d back to %d",
				c.p, op.Node, op.Read.LeaderEpoch, best[k].Read.HighWatermark, op.Read.HighWatermark)
		}
	})
}

// term returns the leader epoch of a read. Old protocol versions do not report the epoch. For such
// reads, term returns a number below Unknown that counts the events that may have started a new
// epoch. The term is unknown if the node has stepped down, because it then responds as a follower.
func (c *logOrder) term(op *history.Op) (term int32, known bool) {
	if op.Read.LeaderEpoch >= 0 {
		return op.Read.LeaderEpoch, true
	}
	term, known = history.Unknown-1, true
	for _, event := range c.events {
		switch event.Kind {
		case history.EventLeader, history.EventUnclean, history.EventDamage:
			if !affects(event, c.p) {
				continue
			}
		case history.EventCrash, history.EventPowerLoss, history.EventRestart:
			if event.Node != op.Node && event.Node != history.Unknown {
				continue
			}
		default:
			continue
		}
		if event.At > op.Return {
			break
		}
		if event.At >= op.Invoke {
			return 0, false
		}
		term--
		if event.Kind == history.EventLeader && event.Node == op.Node {
			known = event.Name != history.StaleLeader
		}
	}
	return term, known
}

// shown returns the end offset of the records that an operation exposed as committed, or 0 if it
// exposed none.
func shown(op *history.Op) int64 {
	switch {
	case !op.OK():
	case op.Produce != nil && op.Produce.Acks == -1:
		if n := len(op.Produce.Records); ackedOffset(op, n-1) >= 0 {
			return ackedOffset(op, n-1) + 1
		}
	case op.Read != nil && op.Kind != history.KindScan:
		return max(op.Read.HighWatermark, lastOffset(op)+1)
	case op.ListOffsets != nil && op.ListOffsets.Target == history.Latest:
		return op.ListOffsets.Offset
	}
	return 0
}

// lastOffset returns the highest offset that a read returned, or -1 if it returned no records.
func lastOffset(op *history.Op) int64 {
	if n := len(op.Read.Records); n > 0 {
		return op.Read.Records[n-1].Offset
	}
	return -1
}

// showing returns the operations that can expose committed offsets, sorted by invocation time.
func (p *partition) showing() []*history.Op {
	ops := make([]*history.Op, 0, len(p.produces)+len(p.reads)+len(p.lists))
	ops = append(append(append(ops, p.produces...), p.reads...), p.lists...)
	sortOps(ops)
	return ops
}

// latest checks that a "latest" lookup returns at least every offset that was exposed as committed
// before the request (KIP-207).
func (c *logOrder) latest() {
	if len(c.p.lists) == 0 {
		return
	}
	seen := newExposed(c.p)
	sweep(c.p.showing(), seen.add, func(op *history.Op) {
		if op.ListOffsets == nil || op.ListOffsets.Target != history.Latest {
			return
		}
		best := seen.to(op.ListOffsets)
		if best.op == nil || op.ListOffsets.Offset >= best.end {
			return
		}
		if c.staleLeader(c.p, op.Node, op.Return) {
			return // KIP-207 applies to a new leader, not to an isolated former leader
		}
		if !c.excused(c.p, c.p.committed(), c.writtenSince(best), op.Return) {
			c.violation("latest-back", []*history.Op{best.op, op}, "%s: the latest offset was %d after offset %d had been exposed", c.p, op.ListOffsets.Offset, best.end)
		}
	})
}

// writtenSince returns the earliest time at which the exposed records may have been written. Earlier
// faults cannot have destroyed them.
func (c *logOrder) writtenSince(e exposure) int64 {
	if s, there := c.model[e.end-1]; there {
		if a := c.appends[s.value]; a != nil {
			return min(e.op.Invoke, a.first.Invoke)
		}
	}
	return e.op.Invoke
}
