package server

import (
	"errors"
	"time"

	"github.com/moldau/moldau/net/transport"
)

// A connection rests when no request has arrived for restAfter. It then releases its buffers and its
// writer goroutine, and waits on a new goroutine, whose stack has not grown by serving requests. A
// short read timeout detects the pause. When that timeout expires, the idle timeout replaces it.

const (
	// restAfter is the read timeout that detects a pause.
	restAfter = 5 * time.Second
	// restRenewal is the minimum interval between two renewals of that timeout.
	restRenewal = time.Second
)

// errRest stops the reader of a connection that starts to rest.
var errRest = errors.New("no request has arrived for a while")

// mayRest reports whether the connection rests during pauses. The controller's few connections do not.
func (c *Conn) mayRest() bool {
	limit := c.srv.cfg.IdleTimeout
	return c.Listener.sniffer == nil && !c.Trusted && (limit <= 0 || limit >= idleRenewals*restAfter)
}

// watchForPause restarts the timeout that detects a pause.
func (c *Conn) watchForPause() error {
	now := c.now()
	if c.watching && now.Sub(c.readIdle) < restRenewal {
		return nil
	}
	c.watching, c.readIdle = true, now
	return c.setReadTimeout(restAfter)
}

// setReadTimeout sets the read timeout. It fails if it may have overwritten the timeout with which
// SendAway wakes the reader.
func (c *Conn) setReadTimeout(d time.Duration) error {
	err := c.tc.SetReadTimeout(d)
	if err == nil && c.draining.Load() {
		return errDrained
	}
	return err
}

// read reads from the stream. If it detects a pause, it sets the rest of the idle timeout and reports
// paused instead of an error.
func (c *Conn) read(p []byte) (n int, paused bool, err error) {
	n, err = c.tc.Read(p)
	if err == nil || !c.watching || !errors.Is(err, transport.ErrTimeout) || c.draining.Load() {
		return n, false, err
	}
	c.watching = false
	var left time.Duration
	if limit := c.srv.cfg.IdleTimeout; limit > 0 {
		if left = limit + limit/idleRenewals - c.now().Sub(c.readIdle); left <= 0 {
			return n, false, err
		}
	}
	err = c.setReadTimeout(left)
	return n, err == nil, err
}

// release frees the buffers and stops the writer goroutine. It does nothing and returns false if a
// response is pending.
func (c *Conn) release() bool {
	c.mu.Lock()
	if len(c.ring) > 0 {
		c.mu.Unlock()
		return false
	}
	writing := c.writing
	c.writing, c.ring = false, nil
	c.mu.Unlock()
	if writing {
		c.wakeWriter()
		<-c.finished
	}
	c.in, c.inFrom, c.readBuf, c.out = nil, 0, nil, nil
	return true
}

// rest runs the reader goroutine of a resting connection. Its frame must stay small.
func (c *Conn) rest() {
	h := hold{&c.srv.wg}
	defer h.release()
	n, err := c.tc.Read(c.first[:])
	c.resume(&h, n, err)
}

// resume continues with the result of the read that ended a rest.
func (c *Conn) resume(h *hold, n int, err error) {
	if n == 0 && err != nil {
		c.finish(err)
		return
	}
	c.readBuf = make([]byte, readBufferBytes)
	c.in = append(c.readBuf[:0], c.first[:n]...)
	c.serve(h)
}
