package simnet

import (
	"errors"
	"time"

	"github.com/moldau/moldau/internal/simhook/simcore"
)

const (
	// ringBytesMin is the initial size of a pipe's ring, a power of two.
	ringBytesMin = 4 << 10
	// segmentsMax is the maximum number of segments in a pipe. Beyond it, a segment is merged with
	// the next one.
	segmentsMax = 4096
)

// ErrReset is the error for a connection that the peer or the network has reset.
var ErrReset = errors.New("connection reset by peer")

// segment is a number of bytes that arrive together.
type segment struct {
	bytes int
	at    instant
}

// pipe is one direction of a connection. The fabric's mu guards it, except that the writer fills
// its reserved part of the ring without the lock.
type pipe struct {
	link           *link
	from           *conn // the writing end
	window         int
	reader, writer side

	ring   []byte // its length is a power of two
	head   int    // index of the oldest unread byte
	length int    // number of unread bytes, including those in flight
	ready  int    // number of unread bytes that have arrived

	queue []segment // segments in flight, starting at index first
	first int
	last  instant // latest scheduled arrival

	fin, rst     instant // arrival of the end of the stream and of a reset; held if not sent or held back
	finSent      bool
	rstSent      bool
	rstNow       bool    // the reset arrives even if the link is blocked
	silent       bool    // half-open: nothing arrives any more
	silentSince  instant // when the pipe became silent
	readerClosed bool
	dropped      int // bytes written after the reader was closed

	holding bool // see Written.Hold
	passing int  // while holding, the number of unread bytes before the held bytes
}

// side is the reader or the writer of a pipe.
type side struct {
	wake     chan struct{} // capacity 1
	alarm    simcore.Alarm
	waiting  bool
	limited  bool // deadline is set
	deadline instant
}

func newPipe(l *link) *pipe {
	window := l.props.WindowBytes
	if window == 0 {
		window = windowBytesDefault
	}
	return &pipe{
		link: l, window: window, fin: held, rst: held,
		reader: side{wake: make(chan struct{}, 1)}, writer: side{wake: make(chan struct{}, 1)},
	}
}

func (s *side) signal() {
	select {
	case s.wake <- struct{}{}:
	default:
	}
}

// notify wakes the side if it is waiting.
func (s *side) notify() {
	if s.waiting {
		s.signal()
	}
}

func (s *side) expired(now instant) bool { return s.limited && now >= s.deadline }

// wait releases mu and blocks until the side is notified, the time until is reached, or the
// deadline passes. The end of the connection also notifies the side.
func (f *Fabric) wait(s *side, until instant) {
	s.waiting = true
	if s.limited {
		until = min(until, s.deadline)
	}
	now := f.now()
	f.mu.Unlock()
	if until != held {
		d := max(time.Duration(until-now), 0)
		if s.alarm == nil {
			s.alarm = f.base.AfterFunc(d, s.signal)
		} else {
			s.alarm.Reset(d)
		}
		<-s.wake
		s.alarm.Stop()
	} else {
		<-s.wake
	}
	f.mu.Lock()
	s.waiting = false
}

// arrived reports whether data with the arrival time at has arrived.
func (p *pipe) arrived(at, now instant) bool {
	if p.silent {
		return at <= p.silentSince
	}
	if p.link.blocked && at > p.link.since {
		return false
	}
	return at <= now
}

func (p *pipe) segments() []segment { return p.queue[p.first:] }

// advance moves the segments that have arrived to ready.
func (p *pipe) advance(now instant) {
	for p.first < len(p.queue) && p.arrived(p.queue[p.first].at, now) {
		p.ready += p.queue[p.first].bytes
		p.first++
	}
	if p.first == len(p.queue) {
		p.queue, p.first = p.queue[:0], 0
	}
}

// isReset reports whether a reset has arrived. Nothing arrives after it.
func (p *pipe) isReset(now instant) bool {
	if !p.rstSent || (!p.rstNow && !p.arrived(p.rst, now)) {
		return false
	}
	p.advance(min(now, p.rst))
	p.queue, p.first, p.length = p.queue[:0], 0, p.ready
	return true
}

// next returns the time of the next arrival, or held if it is unknown.
func (p *pipe) next() instant {
	if p.silent || p.link.blocked {
		return held
	}
	at := min(p.fin, p.rst)
	if p.first < len(p.queue) {
		at = min(at, p.queue[p.first].at)
	}
	return at
}

// resetTime returns the arrival time of a reset, or held if it is unknown.
func (p *pipe) resetTime() instant {
	if p.silent || p.link.blocked {
		return held
	}
	return p.rst
}

// arrival schedules and returns the arrival time of n bytes that are sent now.
func (p *pipe) arrival(now instant, n int) instant {
	if p.silent || p.link.blocked {
		return held
	}
	p.last = max(p.last, p.link.transit(now, n))
	p.link.passes(p, p.last)
	return p.last
}

// push schedules n bytes that are already in the ring.
func (p *pipe) push(now instant, n int) {
	at := p.arrival(now, n)
	if at == held && !p.silent {
		p.link.blocks("write")
	}
	p.length += n
	waiting := p.segments()
	switch {
	case len(waiting) == 0 && at <= now:
		p.ready += n
	case len(waiting) > 0 && (waiting[len(waiting)-1].at == at || len(waiting) >= segmentsMax):
		p.queue[len(p.queue)-1].bytes += n
		p.queue[len(p.queue)-1].at = at
	default:
		p.enqueue(segment{n, at})
	}
	p.reader.notify()
}

func (p *pipe) enqueue(s segment) {
	if p.first > 0 && len(p.queue) == cap(p.queue) {
		p.queue = p.queue[:copy(p.queue, p.queue[p.first:])]
		p.first = 0
	}
	p.queue = append(p.queue, s)
}

// retime reschedules everything that the link held back while it was blocked.
func (p *pipe) retime(now, since instant) {
	if !p.silent {
		p.advance(since)
		p.last = now + upTo(p.link.fabric.draw.heal, retransmitMax)
		for i := range p.segments() {
			s := &p.segments()[i]
			p.last = max(p.last, p.link.transit(now, s.bytes))
			s.at = p.last
		}
		if p.finSent && p.fin > since {
			p.fin = p.last
		}
		if p.rstSent && p.rst > since {
			p.rst = now + upTo(p.link.fabric.draw.heal, retransmitMax)
		}
	}
	p.from.replyLate(now)
	p.from.peer().replyLate(now)
	p.reader.notify()
	p.writer.notify()
}

// free returns a free part of the ring, of at most want bytes. The caller fills it and calls push.
// The window must have space for at least one byte.
func (p *pipe) free(want int) []byte {
	want = min(want, p.window-p.length)
	size := max(len(p.ring), ringBytesMin)
	for size-p.length < want {
		size *= 2
	}
	if size > len(p.ring) {
		bigger := make([]byte, size)
		n := copy(bigger, p.ring[p.head:min(p.head+p.length, len(p.ring))])
		copy(bigger[n:], p.ring[:p.length-n])
		p.ring, p.head = bigger, 0
	}
	tail := (p.head + p.length) & (size - 1)
	return p.ring[tail:][:min(want, size-p.length, size-tail)]
}

// take copies as many arrived bytes into b as fit.
func (p *pipe) take(b []byte) int {
	b = b[:min(len(b), p.ready)]
	if p.holding {
		b = b[:min(len(b), p.passing)]
		p.passing -= len(b)
	}
	n := copy(b, p.ring[p.head:])
	copy(b[n:], p.ring)
	p.length -= len(b)
	p.ready -= len(b)
	p.head = (p.head + len(b)) & (len(p.ring) - 1)
	p.writer.notify()
	return len(b)
}

// sendReset schedules a reset, unless an earlier one is scheduled.
func (p *pipe) sendReset(at instant, force bool) {
	if p.rstSent && p.rst <= at {
		return
	}
	p.rst, p.rstSent, p.rstNow = at, true, force
	p.reader.notify()
	p.writer.notify()
}
