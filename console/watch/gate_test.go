package watch

import (
	"context"
	"errors"
	"io"
	"net"
	"testing"
)

func TestGateEndsTheWaitsForASilentBroker(t *testing.T) {
	var g Gate
	dial := g.Wrap(func(context.Context, string, string) (net.Conn, error) {
		near, _ := net.Pipe()
		return near, nil
	})
	connect := func(ctx context.Context, address string) error {
		_, err := dial(ctx, "tcp", address)
		return err
	}
	conn, err := dial(t.Context(), "tcp", "a:1")
	if err != nil {
		t.Fatal(err)
	}
	g.block("a:1")
	_, err = conn.Read(make([]byte, 1))
	if !errors.Is(err, io.ErrClosedPipe) {
		t.Errorf("a read from the silent broker returned %v", err)
	}
	if !errors.Is(connect(t.Context(), "a:1"), errSilent) {
		t.Error("the gate has opened a connection to the silent broker")
	}
	err = errors.Join(connect(t.Context(), "b:1"), connect(context.WithValue(t.Context(), probeKey{}, true), "a:1"))
	g.unblock("a:1")
	err = errors.Join(err, connect(t.Context(), "a:1"))
	if err != nil {
		t.Errorf("another broker, a probe or the returned broker: %v", err)
	}
}
