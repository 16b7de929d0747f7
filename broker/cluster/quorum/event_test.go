package quorum

import (
	"io"
	"net"
	"testing"
)

func TestBrokenRaftConnectionsAreOneCondition(t *testing.T) {
	condition := func(port int) string {
		key, _ := RaftRefused{Err: &net.OpError{Op: "write", Addr: &net.TCPAddr{Port: port}, Err: io.ErrClosedPipe}}.Lasts()
		return key
	}
	if condition(1) != condition(2) {
		t.Errorf("each retry is logged: %q, then %q", condition(1), condition(2))
	}
}
