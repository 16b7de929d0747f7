package wire

import "bytes"

// Cursor reads the fields of a packet. After a read beyond the end, Failed is set and all reads
// return zero values.
type Cursor struct {
	B      []byte
	Failed bool
}

// Err returns ErrMalformed if a read has failed.
func (c *Cursor) Err() error {
	if c.Failed {
		return ErrMalformed
	}
	return nil
}

// Fail marks the data as malformed.
func (c *Cursor) Fail() { c.B, c.Failed = nil, true }

// Take returns the next n bytes.
func (c *Cursor) Take(n int) []byte {
	if n < 0 || n > len(c.B) {
		c.Fail()
		return nil
	}
	out := c.B[:n:n]
	c.B = c.B[n:]
	return out
}

// Uint returns a little-endian integer of n bytes.
func (c *Cursor) Uint(n int) (v uint64) {
	for i, b := range c.Take(n) {
		v |= uint64(b) << (8 * i)
	}
	return v
}

// BigEndian returns a big-endian integer of n bytes.
func (c *Cursor) BigEndian(n int) (v uint64) {
	for _, b := range c.Take(n) {
		v = v<<8 | uint64(b)
	}
	return v
}

// Length returns a length-encoded integer.
func (c *Cursor) Length() int {
	n := c.Uint(1)
	switch n {
	case 0xfc:
		n = c.Uint(2)
	case 0xfd:
		n = c.Uint(3)
	case 0xfe:
		n = c.Uint(8)
	}
	return int(n)
}

// Bytes returns a length-encoded string.
func (c *Cursor) Bytes() []byte { return c.Take(c.Length()) }

// Terminated returns a string that ends with a zero byte or with the packet.
func (c *Cursor) Terminated() (out []byte) {
	out, c.B, _ = bytes.Cut(c.B, []byte{0})
	return out
}
