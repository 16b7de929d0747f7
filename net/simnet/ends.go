package simnet

import "github.com/moldau/moldau/internal/simhook/simcore"

// This file implements the ways in which a connection ends. The caller of each method must hold the
// fabric's mu.

// shut closes one end as a kernel does. The peer gets the bytes in flight and then the end of the
// stream. If this end has unread bytes, the peer gets a reset instead.
func (c *conn) shut(now instant) {
	c.in.advance(now)
	unread := c.in.ready > 0
	underWay := c.in.length > c.in.ready
	c.leave()
	if c.in.isReset(now) {
		return
	}
	if unread {
		c.out.sendReset(c.out.arrival(now, 0), false)
		return
	}
	c.out.fin, c.out.finSent = c.out.arrival(now, 0), true
	c.out.reader.notify()
	if underWay {
		c.peer().replyWithReset(now)
	}
}

// vanish closes one end without notifying the peer.
func (c *conn) vanish(now instant) {
	c.leave()
	c.lost = true
	c.silence(now)
}

// leave marks one end as closed and wakes its reader and writer.
func (c *conn) leave() {
	if p := c.pair; p.failure != nil && !c.accepted {
		now := c.fabric.now()
		c.out.link.impaired(p.failure, min(p.usedAt, now), now)
	}
	c.closed = true
	c.in.readerClosed = true
	c.in.dropped += c.in.length - c.in.ready
	c.in.length, c.in.ready, c.in.queue, c.in.first = 0, 0, nil, 0
	c.in.reader.notify()
	c.in.writer.notify()
	c.out.writer.notify()
	if c.pair.over() {
		c.fabric.gone++
	}
}

// fail records the fault that ends the connection.
func (c *conn) fail(fault *simcore.Counter, now instant) {
	p := c.pair
	p.failure = fault
	if p.awaitsResponse || p.inUse() {
		p.usedAt = min(p.usedAt, now)
	}
	c.out.link.impaired(fault, now, now)
}

// silence stops all further arrivals at both ends.
func (c *conn) silence(now instant) {
	c.fail(c.fabric.marks.halfOpen, now)
	for _, p := range []*pipe{c.in, c.out} {
		if !p.silent {
			p.advance(now)
			p.silent, p.silentSince = true, now
		}
	}
}

// resetBoth immediately resets both ends, and discards the bytes in flight.
func (c *conn) resetBoth(now instant) {
	c.fail(c.fabric.marks.reset, now)
	c.in.sendReset(now, true)
	c.out.sendReset(now, true)
}

// replyWithReset sends a reset in response to a write to a closed end.
func (c *conn) replyWithReset(now instant) {
	unheard := c.out.silent && !c.pair.stale
	if unheard || c.in.rstSent || c.out.link.blocked || c.in.link.blocked {
		return // the peer is silent, the reset is in flight, or it follows after healing
	}
	if c.pair.stale {
		c.fabric.marks.stale.Hit(c.local + ">" + c.remote)
		c.in.silent = false
		c.in.queue, c.in.first, c.in.length = c.in.queue[:0], 0, c.in.ready
	}
	c.in.sendReset(c.in.link.transit(c.out.link.transit(now, 0), 0), false)
}

// replyLate sends that reset for bytes that were written before the link healed or the other host
// restarted.
func (c *conn) replyLate(now instant) {
	if c.out.dropped > 0 && !c.closed {
		c.replyWithReset(now)
	}
}

// probe sends a keep-alive probe to a restarted peer if one is due. It returns the time at which
// the reader must wake.
func (c *conn) probe(now instant) instant {
	if !c.pair.stale || c.in.rstSent {
		return c.in.next()
	}
	if due := c.in.silentSince + instant(keepAliveTime); now < due {
		return due
	}
	c.replyWithReset(now)
	return c.in.next()
}
