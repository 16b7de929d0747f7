package server

import (
	"encoding/binary"
	"fmt"
	"io"

	"github.com/moldau/moldau/broker/storage/buffer"
	"github.com/moldau/moldau/clock"
)

// errFrame reports an invalid frame length.
type errFrame struct{ text string }

func (e errFrame) Error() string { return e.text }

// readFrame reads the next frame without its length field. queued is the time from which the frame has waited
// for earlier responses, or 0.
func (c *Conn) readFrame() (frame *buffer.Frame, queued clock.Mono, err error) {
	if err := c.renewIdle(); err != nil {
		return nil, 0, err
	}
	if err := c.fill(4); err != nil {
		return nil, 0, err
	}
	declared := int64(int32(binary.BigEndian.Uint32(c.in[c.inFrom:])))
	if declared < 0 || declared > int64(c.srv.cfg.MaxFrameBytes) {
		const text = "frame length %d is not between 0 and socket.request.max.bytes=%d"
		return nil, 0, errFrame{fmt.Sprintf(text, declared, c.srv.cfg.MaxFrameBytes)}
	}
	if int(declared) > c.trusted { // a length alone gets no memory
		if err := c.fill(min(4+int(declared), readBufferBytes)); err != nil {
			return nil, 0, err
		}
	}
	if c.Raw == nil && declared >= keyLen {
		if queued, err = c.awaitPipeline(); err != nil {
			return nil, 0, err
		}
	}
	c.inFrom += 4
	frame, err = c.readBody(int(declared))
	if err == nil {
		c.srv.stats.bytesIn.Add(uint64(declared) + 4)
	}
	return frame, queued, err
}

// keyLen is the size of the API key, with which a request starts.
const keyLen = 2

// awaitPipeline waits until the connection may serve the next request, and returns when the wait began, or 0.
// The request has no memory yet, because the wait does not end while the client reads no responses.
func (c *Conn) awaitPipeline() (queued clock.Mono, err error) {
	if err := c.fill(4 + keyLen); err != nil {
		return 0, err
	}
	key := int16(binary.BigEndian.Uint16(c.in[c.inFrom+4:]))
	if key == keyDurableReport { // it bypasses waiting requests
		return 0, nil
	}
	queued = c.now()
	waited, err := c.admit(c.pipelineLen(key))
	switch {
	case err != nil || !waited:
		return 0, err
	case c.draining.Load():
		return 0, errDrained
	}
	return queued, c.renewIdle() // the wait does not count against the client
}

// fill reads until n bytes are buffered. n must not exceed readBufferBytes. It returns errRest if
// the client pauses before it sends the first of them.
func (c *Conn) fill(n int) error {
	for len(c.in)-c.inFrom < n {
		if c.readBuf == nil {
			c.readBuf = make([]byte, readBufferBytes)
		}
		if c.inFrom > 0 || c.in == nil {
			c.in = append(c.readBuf[:0], c.in[c.inFrom:]...)
			c.inFrom = 0
		}
		k, paused, err := c.read(c.readBuf[len(c.in):])
		c.in = c.readBuf[:len(c.in)+k]
		if paused && len(c.in) == 0 && c.release() {
			return errRest
		}
		if err != nil && len(c.in)-c.inFrom < n {
			if err == io.EOF && len(c.in) > c.inFrom {
				err = io.ErrUnexpectedEOF
			}
			return err
		}
	}
	return nil
}
