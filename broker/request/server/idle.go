package server

import (
	"time"

	"github.com/moldau/moldau/clock"
	"github.com/moldau/moldau/disk/vfs"
	"github.com/moldau/moldau/net/transport"
)

const (
	// idleRenewals is how often the idle timeout is renewed within its duration, instead of on
	// every read or write. A connection may therefore close one renewal interval late, but never
	// early, because the client's own idle timeout should expire first.
	idleRenewals = 8
	// idleBytesMax is the most that is written under one timeout. A client that reads less in that
	// time is considered idle.
	idleBytesMax = 1 << 20
	// authTimeout is how long a client may take to authenticate.
	authTimeout = 30 * time.Second
)

// renewIdle restarts the idle timeout for reads.
func (c *Conn) renewIdle() error {
	if c.Unproven {
		if c.readIdle != 0 {
			return nil // one timeout covers the whole authentication
		}
		c.readIdle, c.authenticating = c.now(), true
		return c.tc.SetReadTimeout(authTimeout)
	}
	if c.authenticating { // authenticated: cancel the authentication timeout
		c.readIdle, c.authenticating = 0, false
	}
	if c.mayRest() {
		return c.watchForPause()
	}
	if limit, due := c.idleDue(&c.readIdle); due {
		return c.tc.SetReadTimeout(limit)
	}
	return nil
}

// idleDue returns the timeout to set for one direction, and whether its renewal is due.
func (c *Conn) idleDue(since *clock.Mono) (limit time.Duration, due bool) {
	limit = c.srv.cfg.IdleTimeout
	if limit <= 0 {
		return 0, false
	}
	now := c.now()
	if *since != 0 && now.Sub(*since) < limit/idleRenewals {
		return 0, false
	}
	*since = now
	return limit + limit/idleRenewals, true
}

// outgoing wraps a connection for writing responses. A client that does not read them is idle, and
// its connection is closed like one on which nothing arrives.
type outgoing struct{ c *Conn }

func (o outgoing) renew() error {
	if limit, due := o.c.idleDue(&o.c.writeIdle); due {
		return o.c.tc.SetWriteTimeout(limit)
	}
	return nil
}

// step returns the most that is written with one call.
func (o outgoing) step() int {
	if o.c.claim.bytes.Load() > 0 {
		return claimedWriteBytes
	}
	return idleBytesMax
}

// progressed records that the client has read a part of a response.
func (o outgoing) progressed() {
	if o.c.claim.bytes.Load() > 0 {
		o.c.claim.progress.Store(int64(o.c.now()))
	}
}

// Write writes all of p or fails.
func (o outgoing) Write(p []byte) (done int, err error) {
	step := o.step()
	for done < len(p) && err == nil {
		if err = o.renew(); err == nil {
			n := 0
			n, err = o.c.tc.Write(p[done:min(len(p), done+step)])
			done += n
		}
		o.progressed()
		if done < len(p) {
			o.c.srv.turns.taken(o.c)
		}
	}
	return done, err
}

// SendFile sends n bytes of f from off, or fails.
func (o outgoing) SendFile(f vfs.File, off, n int64) (done int64, err error) {
	o.c.sendingFile.Store(true)
	defer o.c.sendingFile.Store(false)
	if o.c.gone.Load() {
		return 0, transport.ErrClosed
	}
	step := int64(o.step())
	for done < n && err == nil {
		if err = o.renew(); err == nil {
			k := int64(0)
			k, err = o.c.tc.SendFile(f, off+done, min(n-done, step))
			done += k
		}
		o.progressed()
	}
	return done, err
}
