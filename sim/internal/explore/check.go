package explore

import (
	"math/bits"

	"github.com/moldau/moldau/broker/metadata/metaimage"
)

// controlInfo caches the properties of the metadata that the search needs.
type controlInfo struct {
	leader  int8            // -1 for none
	mayHold bool            // Kafka's controller has elected the leader uncleanly
	epochs  [Brokers]uint8  // broker epochs
	members uint8           // a bit for each member of the ISR or ELR
	fenced  uint8           // a bit for each fenced broker
	roles   [Brokers]uint32 // the role of each broker
}

func (x *worker) controlInfoOf(c *control) controlInfo {
	r := controlInfo{leader: -1, mayHold: x.w.Mixed && c.part.Recovery == metaimage.Recovering}
	if c.part.Leader != metaimage.NoLeader {
		r.leader = int8(c.part.Leader - 1)
	}
	for i := range Brokers {
		r.epochs[i] = uint8(c.broker(i).BrokerEpoch)
		r.roles[i] = x.putRole(x.w.relevantRole(c.role(c.broker(i).BrokerEpoch), idOf(i)))
		if c.broker(i).Fenced {
			r.fenced |= 1 << i
		}
		if c.part.InISR(idOf(i)) || c.part.InELR(idOf(i)) {
			r.members |= 1 << i
		}
	}
	return r
}

// brokerInfo caches the properties of a broker that the search needs.
type brokerInfo struct {
	up     bool
	leads  bool
	asked  bool
	epoch  uint8  // 0 while the broker is down
	leader int8   // the broker that it fetches from, or -1
	role   uint32 // its view of the metadata
	view   uint32 // its observable state
}

func (x *worker) brokerInfoOf(b *broker) brokerInfo {
	v := view{disk: disk{base: b.disk.base, start: b.disk.start, log: b.disk.log}, deleted: b.deleted}
	if b.up {
		v.highWatermark = b.status.HighWatermark
	}
	a := brokerInfo{up: b.up, leads: b.status.Leader, asked: len(b.asked) > 0, epoch: uint8(b.epoch), leader: -1, view: x.views.put(v.encode(nil), &v)}
	if b.up {
		a.role = x.putRole(*b.role)
		if ask, ok := b.r.NextAsk(); ok && ask.Leader >= 1 && ask.Leader <= Brokers {
			a.leader = int8(ask.Leader - 1)
		}
	}
	return a
}

// Special values in the cache of observations. Other values identify the resulting past.
const (
	unseen      = 0
	contradicts = ^uint32(0)
)

// observe adds a broker's observable state to the past.
func (x *worker) observe(p uint32, i int, b uint32) (after uint32, violation string) {
	at := x.recall(&x.seen, p, x.brokerInfos[b].view)
	if *at != unseen && *at != contradicts {
		return *at - 1, ""
	}
	v := x.views.get(x.brokerInfos[b].view)
	if x.w.Deletes == 0 && v.start > 0 {
		return p, "P1: the log start offset of " + name(i) + " increased without a request"
	}
	q, violation := x.pasts.get(p).observe(i, v)
	if violation != "" {
		*at = contradicts
		return p, violation
	}
	after = x.putPast(q)
	*at = after + 1
	return after, ""
}

// recall returns the cache entry for a past and a view.
func (x *worker) recall(table *[][]uint32, p, view uint32) *uint32 {
	for int(p) >= len(*table) {
		*table = append(*table, nil)
	}
	if row := (*table)[p]; int(view) >= len(row) {
		(*table)[p] = append(row, make([]uint32, max(64, int(view)+1))...)
	}
	return &(*table)[p][view]
}

func (x *worker) putPast(p *past) uint32 {
	x.buf = p.encode(x.buf[:0])
	return x.pasts.put(x.buf, p)
}

// undo returns the past after an election that may lose records.
func (x *worker) undo(p uint32) uint32 {
	q := x.pasts.get(p).clone()
	q.undone = true
	return x.putPast(q)
}

// check checks the log of the current leader.
func (x *worker) check(s *state) (violation string) {
	r := &x.controlInfos[s.control]
	if r.leader < 0 {
		return ""
	}
	b := &x.brokerInfos[s.brokers[r.leader]]
	if b.epoch == 0 || b.epoch != r.epochs[r.leader] || (r.mayHold && !b.leads) {
		return ""
	}
	at := x.recall(&x.leads, s.past, b.view)
	if *at == unseen {
		if violation := x.pasts.get(s.past).checkLeader(int(r.leader), x.views.get(b.view)); violation != "" {
			return violation
		}
		*at = 1
	}
	return ""
}

// void reports whether the guarantees no longer apply, because every member of the ISR and ELR has
// lost synced data. That requires at least as many lossy disks as committed data must be stored on.
// With fewer, the ISR and ELR were too small, which is a violation.
func (x *worker) void(s *state) bool {
	lost := uint8(s.spent.get(spentLost))
	return bits.OnesCount8(lost) >= x.w.copies && x.controlInfos[s.control].members&^lost == 0
}

// ruling describes how a controller decision affects the guarantees.
type ruling struct {
	whole  uint8 // a bit for each broker that joins the ISR, is elected or loses its mark
	elects spent // one election, or none
	undoes bool  // an unclean election may lose committed records
}

func (x *worker) ruling(from, to uint32) (r ruling) {
	before, after := x.controls.get(from).part, x.controls.get(to).part
	for i := range Brokers {
		_, was := before.DoubtOf(idOf(i))
		_, is := after.DoubtOf(idOf(i))
		joined := after.InISR(idOf(i)) && !before.InISR(idOf(i)) && !before.InELR(idOf(i))
		if joined || was && !is && after.InISR(idOf(i)) {
			r.whole |= 1 << i
		}
	}
	if after.Leader != metaimage.NoLeader && (after.Leader != before.Leader || after.LeaderEpoch > before.LeaderEpoch) {
		r.elects = of(spentElections)
	}
	r.undoes = after.Recovery == metaimage.Recovering && after.LeaderEpoch > before.LeaderEpoch
	if r.undoes && x.w.Mixed && !x.w.Unclean {
		r.undoes, r.whole = false, 0 // the replica must not lead without committed records (rule K3)
	}
	return r
}

// beyond reports whether the state exceeds the world's budget of elections.
func (x *worker) beyond(s *state) bool { return x.w.left(s.spent)>>(4*spentElections)&8 == 0 }
