package simnet

import (
	"fmt"
	"math/rand/v2"
	"time"

	"github.com/moldau/moldau/internal/base/invariant"
	"github.com/moldau/moldau/internal/simhook/simcore"
)

const (
	// windowBytesDefault is the default limit on a pipe's unread bytes.
	windowBytesDefault = 256 << 10
	// windowBytesMax is the maximum of Link.WindowBytes.
	windowBytesMax = 16 << 20
)

// Link describes the traffic from one host to another. A zero field has no effect. Each share is a
// probability from 0 to 1.
type Link struct {
	// A write arrives after Delay plus up to Jitter. With probability SpikeShare, it takes up to
	// SpikeMax longer.
	Delay, Jitter time.Duration
	SpikeShare    float64
	SpikeMax      time.Duration
	// BytesPerSecond is shared by all connections of the link.
	BytesPerSecond int64
	// WindowBytes limits the unread bytes in one direction of a connection. Zero means 256 KiB. It
	// applies to new connections.
	WindowBytes int
	// FragmentShare is the share of reads that return only a part of the available bytes.
	FragmentShare float64
	// ResetShare is the share of writes that deliver a part of their bytes and then reset the
	// connection.
	ResetShare float64
	// LoseReplyShare is the share of writes by the accepting end that appear to succeed but never
	// arrive. The connection is then reset or becomes half-open.
	LoseReplyShare float64
	// WriteBytesMax is the size above which a write is lost and leaves its connection half-open, as with a wrong
	// MTU. Zero means no limit.
	WriteBytesMax int64
	// RefuseShare is the share of connection attempts that fail with "connection refused".
	RefuseShare float64
}

func (l Link) check() {
	ok := l.Delay >= 0 && l.Jitter >= 0 && l.SpikeMax >= 0 && l.BytesPerSecond >= 0 &&
		l.WindowBytes >= 0 && l.WindowBytes <= windowBytesMax
	for _, share := range []float64{l.SpikeShare, l.FragmentShare, l.ResetShare, l.LoseReplyShare, l.RefuseShare} {
		ok = ok && share >= 0 && share <= 1
	}
	invariant.Check(ok, "link of a simulated network: %s", fmt.Sprintf("%+v", l))
}

type linkKey struct{ from, to *host }

// link is the path from one host to another.
type link struct {
	fabric   *Fabric
	from, to *host
	props    Link
	own      bool // props was set for this link
	cut      bool
	closed   []int            // ports of to at which connection attempts get no response
	blocked  bool             // nothing arrives
	since    instant          // when it was blocked
	why      *simcore.Counter // the fault that blocks it
	freeAt   instant          // when all bytes sent so far have left
	late     bool             // the last send was delayed by a fault
	latest   instant          // latest arrival
	latestOf *pipe
	overdue  bool // the latest arrival was delayed by a fault
}

// link returns the link from one host to another. The caller must hold mu.
func (f *Fabric) link(from, to *host) *link {
	key := linkKey{from, to}
	l := f.links[key]
	if l == nil {
		l = &link{fabric: f, from: from, to: to}
		if from != to {
			l.props = f.normal
		}
		f.links[key] = l
		f.refresh(l)
	}
	return l
}

// happens returns true with probability share.
func happens(stream *rand.Rand, share float64) bool { return share > 0 && stream.Float64() < share }

func upTo(stream *rand.Rand, d time.Duration) instant {
	if d <= 0 {
		return 0
	}
	return instant(stream.Int64N(int64(d) + 1))
}

// depart returns the time at which n bytes that are sent now have left the sender.
func (l *link) depart(now instant, n int) instant {
	if l.props.BytesPerSecond == 0 {
		return now
	}
	if l.freeAt > now {
		l.fabric.marks.throttle.Add()
	}
	l.freeAt = max(now, l.freeAt) + instant(int64(n)*int64(time.Second)/l.props.BytesPerSecond)
	return l.freeAt
}

// transit returns the arrival time of n bytes that are sent now, ignoring earlier bytes of the
// pipe.
func (l *link) transit(now instant, n int) instant {
	left := l.depart(now, n)
	takes := instant(l.props.Delay) + upTo(l.fabric.draw.delay, l.props.Jitter)
	if happens(l.fabric.draw.delay, l.props.SpikeShare) {
		takes += upTo(l.fabric.draw.delay, l.props.SpikeMax)
		l.fabric.marks.spike.Add()
	}
	if l.late = takes > instant(l.fabric.normal.Delay+l.fabric.normal.Jitter); l.late {
		l.fabric.marks.delay.Add()
	}
	if l.late || left > now {
		l.impaired(l.fabric.marks.delay, now, left+takes)
	}
	return left + takes
}

// passes records an arrival, and marks a reordering if it overtakes a delayed arrival on another
// pipe.
func (l *link) passes(p *pipe, at instant) {
	if at < l.latest && l.latestOf != p && l.overdue {
		l.fabric.marks.reorder.Add()
	}
	if at > l.latest {
		l.latest, l.latestOf, l.overdue = at, p, l.late
	}
}

// refresh recomputes whether a link is blocked, and blocks or heals it. The caller must hold mu.
func (f *Fabric) refresh(l *link) {
	l.why = nil
	switch m := &f.marks; {
	case l.from == l.to:
	case l.from.clogged || l.to.clogged:
		l.why = m.clog
	case l.from.isolated || l.to.isolated:
		l.why = m.isolate
	case l.cut:
		l.why = m.oneWay
		if back := f.links[linkKey{l.to, l.from}]; back != nil && back.cut {
			l.why = m.partition
		}
	}
	blocked := l.from != l.to && (l.from.clogged || l.to.clogged || l.from.isolated || l.to.isolated || l.cut)
	if blocked == l.blocked {
		return
	}
	now, since := f.now(), l.since
	l.blocked, l.since = blocked, now
	if !blocked {
		l.impaired(f.marks.partition, since, now+instant(retransmitMax))
	}
	for _, pair := range f.pairs {
		for _, p := range []*pipe{pair.client.out, pair.server.out} {
			switch {
			case p.link != l:
			case blocked:
				p.advance(now)
				if len(p.segments()) > 0 {
					l.blocks("in flight")
				}
			default:
				p.retime(now, since)
			}
		}
	}
}

// blocks marks that the link's block affected an operation.
func (l *link) blocks(what string) { l.why.Hit(l.from.name + ">" + l.to.name + " " + what) }

// impaired reports the time during which a fault affects the link's traffic.
func (l *link) impaired(fault *simcore.Counter, from, to instant) {
	origin := l.fabric.origin
	fault.Lasted(l.from.name, l.to.name, origin.Add(time.Duration(from)), origin.Add(time.Duration(to)))
}
