package server

import (
	"encoding/binary"
	"fmt"
	"io"

	"github.com/moldau/moldau/broker/storage/buffer"
)

// errFrame reports an invalid frame length.
type errFrame struct{ text string }

func (e errFrame) Error() string { return e.text }

// readFrame reads the next frame without its length field.
func (c *Conn) readFrame() (*buffer.Frame, error) {
	if err := c.renewIdle(); err != nil {
		return nil, err
	}
	if err := c.fill(4); err != nil {
		return nil, err
	}
	declared := int64(int32(binary.BigEndian.Uint32(c.in[c.inFrom:])))
	if declared < 0 || declared > int64(c.srv.cfg.MaxFrameBytes) {
		return nil, errFrame{fmt.Sprintf("frame length %d is not between 0 and socket.request.max.bytes=%d", declared, c.srv.cfg.MaxFrameBytes)}
	}
	if int(declared) > c.trusted { // a length alone gets no memory
		if err := c.fill(min(4+int(declared), readBufferBytes)); err != nil {
			return nil, err
		}
	}
	c.inFrom += 4
	frame, err := c.readBody(int(declared))
	if err == nil {
		c.srv.stats.bytesIn.Add(uint64(declared) + 4)
	}
	return frame, err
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
