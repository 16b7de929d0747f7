package raftmeta

import (
	"testing"
	"time"

	"github.com/moldau/moldau/net/transport"
)

// silent is a connection whose peer reads everything and sends nothing.
type silent struct {
	transport.Conn
	writeLimit time.Duration
	closed     bool
}

func (*silent) Read([]byte) (int, error)           { return 0, transport.ErrTimeout }
func (*silent) SetReadTimeout(time.Duration) error { return nil }
func (*silent) Write(p []byte) (int, error)        { return len(p), nil }
func (s *silent) Close() error                     { s.closed = true; return nil }
func (s *silent) SetWriteTimeout(d time.Duration) error {
	s.writeLimit = d
	return nil
}

// TestOneTimeoutForASnapshot checks that a peer that stalls during a snapshot costs only one
// timeout, although Raft reads again after an error.
func TestOneTimeoutForASnapshot(t *testing.T) {
	for _, waited := range []bool{false, true} {
		s := &silent{}
		c := &raftConn{Conn: s, timeout: time.Second, done: make(chan struct{}), closed: func(*raftConn) {}}
		c.waited.Store(waited)
		if _, err := c.Read(make([]byte, 1)); err == nil || s.closed != waited {
			t.Errorf("raft waits for it: %t; closed: %t, %v", waited, s.closed, err)
		}
	}
}

// TestTimeToStoreASnapshot checks that a follower may stop reading while it syncs the data received
// since its last sync, regardless of the snapshot's size.
func TestTimeToStoreASnapshot(t *testing.T) {
	s := &silent{}
	c := &raftConn{Conn: s, dialed: true, timeout: time.Second}
	for i := range 100 {
		if _, err := c.Write(make([]byte, raftTimeoutScaleBytes)); err != nil {
			t.Fatal(err)
		}
		if want := time.Duration(min(i+1, writeTimeoutsMax)) * time.Second; s.writeLimit != want {
			t.Errorf("write %d may take %s, want %s", i+1, s.writeLimit, want)
		}
	}
}
