package services

import (
	"context"
	"encoding/binary"
	"time"

	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/moldau/moldau/net/transport"
	"github.com/moldau/moldau/sim/internal/harness"
	"github.com/moldau/moldau/sim/internal/world"
)

// requestTrap pauses a service just before it sends a request of one API.
type requestTrap struct {
	key kmsg.Key
	// armed holds a token while the next request is to be caught.
	armed  chan struct{}
	caught chan *world.Host
}

func newRequestTrap(key kmsg.Key) *requestTrap {
	return &requestTrap{key: key, armed: make(chan struct{}, 1), caught: make(chan *world.Host, 1)}
}

// addHost adds a host whose requests pass the trap.
func (t *requestTrap) addHost(w *world.World, name string, program world.Program) (host *world.Host) {
	host = w.AddHost(name, func(ctx context.Context, on world.Seams) error {
		on.Net.Network = trappedNetwork{on.Net.Network, func(frame []byte) { t.inspect(host, frame) }}
		return program(ctx, on)
	})
	return host
}

func (t *requestTrap) inspect(host *world.Host, frame []byte) {
	const keyAt, keyEnd = 4, 6 // the key follows the size
	if len(frame) < keyEnd || kmsg.Key(binary.BigEndian.Uint16(frame[keyAt:])) != t.key {
		return
	}
	select {
	case <-t.armed:
		host.Pause()
		t.caught <- host
	default:
	}
}

// pauseNext pauses the first host that sends the request within a while.
func (t *requestTrap) pauseNext(s *harness.Stage, pause time.Duration) {
	t.armed <- struct{}{}
	s.PollUntil(func() bool { return len(t.caught) > 0 })
	select {
	case <-t.armed:
	case host := <-t.caught:
		s.World.Sleep(pause, s.Stop)
		host.Resume()
	}
}

// trappedNetwork shows each write of an outgoing connection to a function.
type trappedNetwork struct {
	transport.Network
	inspect func(frame []byte)
}

// Dial implements transport.Network.
func (n trappedNetwork) Dial(address string, timeout time.Duration, cancel <-chan struct{}) (transport.Conn, error) {
	conn, err := n.Network.Dial(address, timeout, cancel)
	if err != nil {
		return nil, err
	}
	return trappedConn{conn, n.inspect}, nil
}

type trappedConn struct {
	transport.Conn
	inspect func(frame []byte)
}

// Write implements transport.Conn.
func (c trappedConn) Write(frame []byte) (int, error) {
	c.inspect(frame)
	return c.Conn.Write(frame)
}
