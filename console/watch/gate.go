package watch

import (
	"context"
	"errors"
	"net"
	"sync"
)

// Dial opens a connection.
type Dial = func(ctx context.Context, network, address string) (net.Conn, error)

// errSilent is the reason why a Gate rejects a connection.
var errSilent = errors.New("the broker does not respond")

// Gate makes the connections to a silent broker fail at once. A host without power neither accepts nor refuses
// a connection, so each request of each page would otherwise wait for its timeout. The zero value is ready for use.
type Gate struct {
	mu     sync.Mutex
	routes map[string]route // by address
}

// route holds a context that is canceled while an address is silent.
type route struct {
	open  context.Context
	close context.CancelFunc
}

// probeKey marks the context of a probe, which passes a closed Gate.
type probeKey struct{}

func (g *Gate) route(address string) route {
	g.mu.Lock()
	defer g.mu.Unlock()
	r, known := g.routes[address]
	if !known {
		if g.routes == nil {
			g.routes = map[string]route{}
		}
		r.open, r.close = context.WithCancel(context.Background())
		g.routes[address] = r
	}
	return r
}

// block closes the connections to an address, and rejects new ones.
func (g *Gate) block(address string) { g.route(address).close() }

func (g *Gate) unblock(address string) {
	g.mu.Lock()
	defer g.mu.Unlock()
	r, known := g.routes[address]
	if known && r.open.Err() != nil {
		delete(g.routes, address)
	}
}

// Wrap returns a Dial whose connections pass through the Gate.
func (g *Gate) Wrap(dial Dial) Dial {
	return func(ctx context.Context, network, address string) (net.Conn, error) {
		if ctx.Value(probeKey{}) != nil {
			return dial(ctx, network, address)
		}
		silent := &net.OpError{Op: "dial", Net: network, Err: errSilent} // the client then tries another broker
		open := g.route(address).open
		if open.Err() != nil {
			return nil, silent
		}
		ctx, cancel := context.WithCancel(ctx)
		defer cancel()
		defer context.AfterFunc(open, cancel)()
		conn, err := dial(ctx, network, address)
		switch {
		case err == nil:
			return gatedConn{conn, context.AfterFunc(open, func() { _ = conn.Close() })}, nil
		case open.Err() != nil:
			return nil, silent
		}
		return nil, err
	}
}

type gatedConn struct {
	net.Conn
	release func() bool
}

func (c gatedConn) Close() error {
	c.release()
	return c.Conn.Close()
}
