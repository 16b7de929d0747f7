package batch

import (
	"github.com/klauspost/compress/gzip"

	"github.com/moldau/moldau/broker/storage/batch/internal/unpack"
)

// decompressGzip tries the fast decoder first. The complete decoder handles unusual streams, grows the
// buffer, and describes errors.
func (c *Codecs) decompressGzip(src []byte) error {
	if c.inflater == nil {
		c.inflater = new(unpack.Inflater)
	}
	if n, ok := c.inflater.Gzip(c.buf[:cap(c.buf)], src); ok {
		c.buf = c.buf[:n]
		return nil
	}
	c.src.Reset(src)
	if c.gunzip == nil {
		c.gunzip = new(gzip.Reader)
	}
	if err := c.gunzip.Reset(&c.src); err != nil {
		return corrupt("%v", err)
	}
	return c.readAllInto(c.gunzip)
}

// appendGzip maps level 0 to Kafka's default, -1.
func (c *Codecs) appendGzip(dst, src []byte, level int) ([]byte, error) {
	if level == 0 {
		level = gzip.DefaultCompression
	}
	c.out.b = dst
	w := c.gzip[level]
	if w == nil {
		var err error
		if w, err = gzip.NewWriterLevel(&c.out, level); err != nil {
			return nil, err
		}
		if c.gzip == nil {
			c.gzip = make(map[int]*gzip.Writer)
		}
		c.gzip[level] = w
	} else {
		w.Reset(&c.out)
	}
	_, err := w.Write(src)
	if err == nil {
		err = w.Close()
	}
	dst, c.out.b = c.out.b, nil
	return dst, err
}
