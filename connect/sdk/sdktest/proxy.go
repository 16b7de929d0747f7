package sdktest

import (
	"fmt"
	"net"
	"sync"
	"testing"
	"time"
)

// Proxy forwards TCP connections to a server on 127.0.0.1. It stands for the network, and for an
// address that a failover moves.
type Proxy struct {
	// Port is the port on 127.0.0.1 on which the proxy listens.
	Port int

	mu      sync.Mutex
	changed *sync.Cond
	target  int
	frozen  bool
	delay   time.Duration
	trips   int
	links   map[*link]bool
}

// link is a forwarded connection.
type link struct {
	client, server net.Conn
	abandoned      bool
	asked          bool // the client has sent data since the server last did
}

// NewProxy forwards connections to a port until the test ends.
func NewProxy(t *testing.T, port int) *Proxy {
	t.Helper()
	listener, err := net.Listen("tcp", "127.0.0.1:0")
	if err != nil {
		t.Fatal(err)
	}
	p := &Proxy{Port: listener.Addr().(*net.TCPAddr).Port, target: port, links: map[*link]bool{}}
	p.changed = sync.NewCond(&p.mu)
	var accepting, forwarding sync.WaitGroup
	accepting.Go(func() {
		for {
			client, err := listener.Accept()
			if err != nil {
				return
			}
			if l := p.connect(client); l != nil {
				forwarding.Go(func() { p.forward(l, l.client, l.server) })
				forwarding.Go(func() { p.forward(l, l.server, l.client) })
			}
		}
	})
	t.Cleanup(func() {
		_ = listener.Close() // ends Accept
		accepting.Wait()
		p.Cut()
		forwarding.Wait()
	})
	return p
}

// connect opens the link for a client. It closes the client and returns nil if the server is down.
func (p *Proxy) connect(client net.Conn) *link {
	p.mu.Lock()
	defer p.mu.Unlock()
	server, err := net.Dial("tcp", fmt.Sprint("127.0.0.1:", p.target))
	if err != nil {
		_ = client.Close() // nothing was written
		return nil
	}
	l := &link{client: client, server: server}
	p.links[l] = true
	return l
}

func (p *Proxy) forward(l *link, from, to net.Conn) {
	buffer := make([]byte, 64<<10)
	for {
		n, err := from.Read(buffer)
		p.mu.Lock()
		for p.links[l] && (p.frozen || l.abandoned) {
			p.changed.Wait()
		}
		if n > 0 && from == l.client && !l.asked {
			p.trips++
		}
		l.asked = from == l.client
		delay := p.delay
		p.mu.Unlock()
		if from == l.server {
			time.Sleep(delay) // the latency that Delay has set
		}
		if err == nil {
			_, err = to.Write(buffer[:n])
		}
		if err != nil {
			p.update(func() { p.close(l) })
			return
		}
	}
}

func (p *Proxy) close(l *link) {
	_, _ = l.client.Close(), l.server.Close() // either may be closed already
	delete(p.links, l)
}

func (p *Proxy) update(change func()) {
	p.mu.Lock()
	defer p.mu.Unlock()
	change()
	p.changed.Broadcast()
}

// Freeze holds back all data until Thaw. Like a frozen server, the proxy still accepts connections.
func (p *Proxy) Freeze() { p.update(func() { p.frozen = true }) }

// Thaw ends Freeze.
func (p *Proxy) Thaw() { p.update(func() { p.frozen = false }) }

// Delay sets the time by which each response is delayed.
func (p *Proxy) Delay(d time.Duration) { p.update(func() { p.delay = d }) }

// RoundTrips returns how often a client has started to send after a response. A long pipeline can count
// several times, because its first responses arrive while the client still sends.
func (p *Proxy) RoundTrips() int {
	p.mu.Lock()
	defer p.mu.Unlock()
	return p.trips
}

// Cut closes the open connections.
func (p *Proxy) Cut() {
	p.update(func() {
		for l := range p.links { //det:ok links are independent
			p.close(l)
		}
	})
}

// Abandon makes the open connections silent forever without telling the clients, as the loss of a
// host does. The server sees them close. New connections work.
func (p *Proxy) Abandon() {
	p.update(func() {
		for l := range p.links { //det:ok links are independent
			l.abandoned = true
			_ = l.server.Close() // it may be closed already
		}
	})
}

// Switch sends new connections to another port. Call Cut or Abandon to end the open connections.
func (p *Proxy) Switch(port int) { p.update(func() { p.target = port }) }
