package simnet

import (
	"errors"
	"fmt"
	"net"
	"strconv"

	"github.com/moldau/moldau/internal/simhook/simcore"
	"github.com/moldau/moldau/net/transport"
)

const (
	// backlogLenMax is the maximum number of connections that wait for Accept on one listener.
	backlogLenMax = 128
	// portFirst and portLast are the range of ephemeral ports.
	portFirst = 32768
	portLast  = 65535
)

var (
	errInUse    = errors.New("address already in use")
	errNotLocal = errors.New("cannot assign requested address")
)

// View is the network as seen by one incarnation. Fabric.Join creates it.
type View struct {
	fabric *Fabric
	host   *host
	fence  *simcore.Fence

	// over is set when the incarnation has ended, so that a call that started earlier has no
	// effect. The fabric's mu guards it.
	over bool
}

// parse splits an address. Port 0 means any port.
func parse(address string) (host string, port int, err error) {
	host, text, err := net.SplitHostPort(address)
	if err != nil {
		return "", 0, err
	}
	n, err := strconv.ParseUint(text, 10, 16)
	if err != nil {
		return "", 0, fmt.Errorf("address %s: invalid port", address)
	}
	return host, int(n), nil
}

// loopback reports whether name is a loopback name.
func loopback(name string) bool { return name == "127.0.0.1" || name == "localhost" || name == "::1" }

// anyHost reports whether a listening name means all interfaces.
func anyHost(name string) bool { return name == "" || name == "0.0.0.0" || name == "::" }

// freePort returns an unused port. The caller must hold mu.
func (h *host) freePort() int {
	for {
		port := h.nextPort
		if h.nextPort++; h.nextPort > portLast {
			h.nextPort = portFirst
		}
		if h.listeners[port] == nil {
			return port
		}
	}
}

// Listen implements transport.Network. A port can have only one listener.
func (v *View) Listen(address string) (transport.Listener, error) {
	v.fence.Enter(OpListen, address)
	l, err := v.listen(address)
	v.fence.Leave(OpListen, address)
	if err != nil {
		return nil, fmt.Errorf("listen %s: %w", address, err)
	}
	return l, nil
}

func (v *View) listen(address string) (*listener, error) {
	name, port, err := parse(address)
	if err != nil {
		return nil, err
	}
	if name != v.host.name && !loopback(name) && !anyHost(name) {
		return nil, errNotLocal
	}
	f := v.fabric
	f.mu.Lock()
	defer f.mu.Unlock()
	if v.over {
		return nil, transport.ErrClosed
	}
	if port == 0 {
		port = v.host.freePort()
	}
	if v.host.listeners[port] != nil {
		return nil, errInUse
	}
	l := &listener{
		view: v, port: port, address: net.JoinHostPort(name, strconv.Itoa(port)), inside: loopback(name),
		backlog: make(chan *conn, backlogLenMax), closed: make(chan struct{}),
	}
	v.host.listeners[port] = l
	return l, nil
}

// listener implements transport.Listener.
type listener struct {
	view    *View
	port    int
	address string
	inside  bool // accepts only connections from the same host
	backlog chan *conn
	over    bool // guarded by the fabric's mu
	closed  chan struct{}
}

// Accept implements transport.Listener.
func (l *listener) Accept() (transport.Conn, error) {
	fence := l.view.fence
	fence.Enter(OpAccept, l.address)
	c, err := l.accept(fence)
	fence.Leave(OpAccept, l.address)
	if err != nil {
		return nil, err
	}
	return c, nil
}

func (l *listener) accept(fence *simcore.Fence) (*conn, error) {
	select {
	case <-l.closed:
		return nil, transport.ErrClosed
	default:
	}
	select {
	case c := <-l.backlog:
		return c, nil
	case <-l.closed:
	case <-fence.Crashed(): // Leave ends the goroutine
	}
	return nil, transport.ErrClosed
}

// Addr implements transport.Listener.
func (l *listener) Addr() string { return l.address }

// Close implements transport.Listener. It closes the connections that were not accepted. A second
// call does nothing.
func (l *listener) Close() error {
	l.view.fence.Enter(OpClose, l.address)
	f := l.view.fabric
	f.mu.Lock()
	l.close()
	f.mu.Unlock()
	l.view.fence.Leave(OpClose, l.address)
	return nil
}

// close closes the listener. The caller must hold mu.
func (l *listener) close() {
	if l.over {
		return
	}
	l.over = true
	delete(l.view.host.listeners, l.port)
	close(l.closed)
	now := l.view.fabric.now()
	for {
		select {
		case c := <-l.backlog:
			if !c.closed {
				c.shut(now)
			}
		default:
			return
		}
	}
}
