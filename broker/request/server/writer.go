package server

import (
	"errors"

	"github.com/moldau/moldau/clock"
	"github.com/moldau/moldau/internal/simhook/yield"
)

// Slot reserves the position of one response in the connection's response order.
type Slot struct {
	conn  *Conn
	resp  response
	done  bool
	kind  int16
	times times
}

// Slot reserves the position of this request's response, which any goroutine may complete later. It
// must be called on the reader goroutine, and only for Produce or on an overlapping connection.
func (r *Request) Slot() *Slot {
	c := r.Conn
	s := c.srv.slots.Get()
	*s = Slot{conn: c, resp: r.response(nil), kind: r.kind(), times: r.times}
	s.times.worked = c.now()
	c.mu.Lock()
	c.ring = append(c.ring, s)
	if !c.writing {
		c.writing = true
		if c.wake == nil { // a late Complete may still use the channel of an earlier writer
			c.wake = make(chan struct{}, 1)
		}
		c.finished = make(chan struct{})
		c.srv.wg.Add(1)
		go c.writeLoop()
		if c.ended { // the node was abandoned, so nothing else would wake the writer
			c.wakeWriter()
		}
	}
	c.mu.Unlock()
	return s
}

// Complete supplies the response. A nil body sends no response (acks=0). Complete never blocks.
// The slot must not be used afterwards.
func (s *Slot) Complete(body Body) { s.complete(body, false) }

// Disconnect closes the connection instead of responding.
func (s *Slot) Disconnect() { s.complete(nil, true) }

func (s *Slot) complete(body Body, disconnect bool) {
	yield.Point()
	c := s.conn
	s.times.completed = c.now()
	c.mu.Lock()
	s.resp.body, s.resp.disconnect, s.done = body, disconnect, true
	head := len(c.ring) > 0 && c.ring[0].done
	c.mu.Unlock()
	if head {
		c.wakeWriter()
	}
}

// wakeWriter signals the writer goroutine without blocking.
func (c *Conn) wakeWriter() {
	select {
	case c.wake <- struct{}{}:
	default:
	}
}

// writeLoop runs the writer goroutine. It sends all completed responses at the head of the ring in
// one write.
func (c *Conn) writeLoop() {
	defer c.srv.wg.Done()
	defer close(c.finished)
	var batch []*Slot
	for range c.wake {
		c.mu.Lock()
		n := 0
		for n < len(c.ring) && c.ring[n].done {
			n++
		}
		batch = append(batch[:0], c.ring[:n]...)
		ended := c.ended || !c.writing
		c.mu.Unlock()
		if ended {
			return
		}
		if n == 0 {
			continue
		}
		err := c.writeBatch(batch)
		c.mu.Lock()
		left := copy(c.ring, c.ring[n:])
		clear(c.ring[left:])
		c.ring = c.ring[:left]
		more := left > 0 && c.ring[0].done
		c.failed = c.failed || err != nil
		c.mu.Unlock()
		c.drained.Broadcast()
		for _, s := range batch {
			*s = Slot{}
			c.srv.slots.Put(s)
		}
		clear(batch)
		if err != nil {
			c.Close()
			return
		}
		if more {
			c.wakeWriter()
		}
	}
}

func (c *Conn) writeBatch(batch []*Slot) error {
	c.out = c.out[:0]
	taken, from := c.now(), 0 // when the writer picked up batch[from:]
	for i, s := range batch {
		if d, ok := s.resp.body.(Deferred); ok {
			if err := c.flush(); err != nil {
				return err
			}
			c.sent(batch[from:i], taken)
			if err := c.await(s, d); err != nil {
				return err
			}
			taken, from = c.now(), i
			s.times.completed = taken
		}
		if s.resp.disconnect {
			return errDisconnect
		}
		if err := c.add(s.resp); err != nil {
			return err
		}
	}
	if err := c.flush(); err != nil {
		return err
	}
	c.sent(batch[from:], taken)
	return nil
}

// await replaces the body of a slot with the last response of d, and sends any earlier ones.
func (c *Conn) await(s *Slot, d Deferred) error {
	serial, _ := d.(Serial)
	for {
		body, ok := d.Await()
		if !ok {
			return errDisconnect
		}
		s.resp.body = body
		if serial == nil || !serial.More() {
			return nil
		}
		if err := c.add(s.resp); err != nil {
			return err
		}
		if err := c.flush(); err != nil {
			return err
		}
	}
}

// add encodes a response for the next flush, or sends it if it is streamed.
func (c *Conn) add(r response) error {
	switch body := r.body.(type) {
	case nil:
	case Streamed:
		if err := c.flush(); err != nil {
			body.Sent()
			return err
		}
		n, err := sendStreamed(outgoing{c}, r, body, &c.srv.gatherBuffers)
		c.countSent(uint64(n))
		return err
	default:
		c.out = r.appendFrame(c.out)
		if reusable, ok := body.(Reusable); ok {
			reusable.Encoded()
		}
	}
	return nil
}

// sent records the times of responses that were written together.
func (c *Conn) sent(batch []*Slot, taken clock.Mono) {
	if len(batch) == 0 {
		return
	}
	end := c.now()
	for _, s := range batch {
		s.times.taken = taken
		c.recordTimes(s.kind, &s.times, end)
	}
}

// flush sends what the writer has encoded.
func (c *Conn) flush() error {
	if len(c.out) == 0 {
		return nil
	}
	n, err := outgoing{c}.Write(c.out)
	c.countSent(uint64(n))
	c.out = c.out[:0]
	c.trimOut()
	return err
}

var errDisconnect = errors.New("connection closed instead of a response")
