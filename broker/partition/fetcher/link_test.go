package fetcher

import (
	"encoding/binary"
	"errors"
	"io"
	"testing"
	"time"
)

// lengthOnlyConn is a connection that ends after the length of a response.
type lengthOnlyConn struct {
	discardConn
	length []byte
}

func (*lengthOnlyConn) SetReadTimeout(time.Duration) error { return nil }

func (c *lengthOnlyConn) Read(b []byte) (int, error) {
	if len(c.length) == 0 {
		return 0, io.EOF
	}
	n := copy(b, c.length)
	c.length = c.length[n:]
	return n, nil
}

// TestResponseWithOneLargeBatch checks that a response is read even if its single batch exceeds
// this broker's limit, because the leader accepted the batch.
func TestResponseWithOneLargeBatch(t *testing.T) {
	for size, want := range map[uint32]error{1 << 30: io.EOF, 1 << 31: errMalformed} {
		l := &link{p: testPeer(t), conn: &lengthOnlyConn{length: binary.BigEndian.AppendUint32(nil, size)}}
		if _, err := l.readFrame(); !errors.Is(err, want) {
			t.Errorf("%d bytes: %v, want %v", size, err, want)
		}
	}
}
