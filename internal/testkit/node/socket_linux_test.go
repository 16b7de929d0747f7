package node

import (
	"net"
	"os"
	"testing"
)

func TestPeerOfAConnection(t *testing.T) {
	listener, err := net.Listen("tcp", "127.0.0.1:0")
	if err != nil {
		t.Fatal(err)
	}
	defer listener.Close()
	dialed, err := net.Dial("tcp", listener.Addr().String())
	if err != nil {
		t.Fatal(err)
	}
	defer dialed.Close()
	accepted, err := listener.Accept()
	if err != nil {
		t.Fatal(err)
	}
	defer accepted.Close()
	for _, want := range []int32{Client, 2} {
		pids := map[int32]int{want: os.Getpid()}
		got := newWires(func(id int32) int { return pids[id] }).peerNode(accepted)
		if got != want {
			t.Errorf("the peer is %d, want %d", got, want)
		}
	}
}
