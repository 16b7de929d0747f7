package courier

import (
	"errors"
	"fmt"
	"net"
	"slices"
	"strconv"
	"sync"
	"time"

	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/moldau/moldau/broker/metaimage"
	"github.com/moldau/moldau/broker/metarecord"
	"github.com/moldau/moldau/broker/uplink"
	"github.com/moldau/moldau/clock"
	"github.com/moldau/moldau/internal/life"
	"github.com/moldau/moldau/net/transport"
)

const (
	// connsMax connections are open to one broker for one kind of request.
	connsMax = 8
	// waitingMax requests wait for one broker. Beyond it they go unanswered.
	waitingMax = 16 << 10
	// dialTimeout bounds the opening of a connection, and the check of one that was idle.
	dialTimeout = time.Second
	// idleTrusted is how long a connection may be idle and then be used without a check.
	idleTrusted = 2 * time.Second
)

// Config of a Courier; all fields must be set but Clock and Life.
type Config struct {
	NodeID  int32
	Network transport.Network
	// Clock tells how long a connection was idle; with nil, none is checked.
	Clock clock.Clock
	// Listener is the name of the listener between brokers (inter.broker.listener.name).
	Listener string
	// Timeout is how long an answer may take (request.timeout.ms).
	Timeout time.Duration
	// Image says where brokers are.
	Image func() *metaimage.Image
	// Inside answers what is for this broker itself; it may wait.
	Inside func(req kmsg.Request) kmsg.Response
	// Life ends what waits when the node is gone; nil never ends.
	Life *life.Life
}

// Courier carries requests to brokers.
type Courier struct {
	cfg  Config
	stop chan struct{}
	wg   sync.WaitGroup

	mu     sync.Mutex
	closed bool
	lines  map[way]*line
	conns  map[transport.Conn]struct{}

	forgetLife func()
}

// way is a broker and a kind of request. What ends transactions does not wait behind
// questions about the next ones.
type way struct{ to, key int32 }

// line is what goes one way.
type line struct {
	waiting []errand
	idle    []idler // the one that was used last at the end
	busy    int     // goroutines at work for it
}

// idler is an open connection, and when its last answer came.
type idler struct {
	client *uplink.Client
	since  clock.Mono
}

type errand struct {
	req      kmsg.Request
	answered func(kmsg.Response)
}

// New returns a Courier.
func New(cfg Config) *Courier {
	c := &Courier{cfg: cfg, stop: make(chan struct{}), lines: make(map[way]*line), conns: make(map[transport.Conn]struct{})}
	c.forgetLife = cfg.Life.OnEnd(func() { c.end() })
	return c
}

// Send sends a request to a broker. answered gets the answer, nil if none came; it is called
// once, by another goroutine, and must not wait. Send does not wait either.
func (c *Courier) Send(to int32, req kmsg.Request, answered func(kmsg.Response)) {
	c.mu.Lock()
	defer c.mu.Unlock()
	l := c.lines[way{to, int32(req.Key())}]
	if l == nil {
		l = &line{}
		c.lines[way{to, int32(req.Key())}] = l
	}
	if c.closed || len(l.waiting) >= waitingMax {
		go answered(nil)
		return
	}
	l.waiting = append(l.waiting, errand{req, answered})
	if l.busy < connsMax || to == c.cfg.NodeID && l.busy < insideMax {
		l.busy++
		c.wg.Add(1)
		go c.work(to, l)
	}
}

// insideMax requests to this broker itself are under way at a time.
const insideMax = 64

// work carries requests to a broker until none waits.
func (c *Courier) work(to int32, l *line) {
	defer c.wg.Done()
	for {
		e, ok := c.next(l)
		if !ok {
			return
		}
		if to == c.cfg.NodeID {
			e.answered(c.cfg.Inside(e.req))
			continue
		}
		resp, client, err := c.carry(to, c.reuse(l), e.req)
		now := c.now()
		c.mu.Lock()
		if err == nil {
			l.idle = append(l.idle, idler{client, now})
		} else if client != nil {
			delete(c.conns, client.Conn())
		}
		c.mu.Unlock()
		if err != nil && client != nil {
			_ = client.Conn().Close() // nothing on it matters any more
		}
		e.answered(resp)
	}
}

// next takes the request that has waited longest.
func (c *Courier) next(l *line) (e errand, ok bool) {
	c.mu.Lock()
	defer c.mu.Unlock()
	if len(l.waiting) == 0 {
		l.busy--
		return errand{}, false
	}
	e = l.waiting[0]
	l.waiting[0] = errand{}
	l.waiting = l.waiting[1:]
	return e, true
}

// reuse takes an open connection; nil if there is none. One that was idle for a while is checked
// first: the network may have dropped it without a word, and a request on it would hold up a
// transaction for the whole of its time limit.
func (c *Courier) reuse(l *line) *uplink.Client {
	c.mu.Lock()
	n := len(l.idle)
	if n == 0 {
		c.mu.Unlock()
		return nil
	}
	last := l.idle[n-1]
	l.idle = l.idle[:n-1]
	c.mu.Unlock()
	if c.now().Sub(last.since) <= idleTrusted {
		return last.client
	}
	if _, err := last.client.RoundTrip(kmsg.NewPtrApiVersionsRequest(), dialTimeout); err != nil {
		c.drop(last.client.Conn())
		return nil
	}
	return last.client
}

func (c *Courier) now() clock.Mono {
	if c.cfg.Clock == nil {
		return 0
	}
	return c.cfg.Clock.Mono()
}

// carry sends one request and waits for its answer. A connection that was idle may have ended
// meanwhile, so that a new one is tried after it.
func (c *Courier) carry(to int32, client *uplink.Client, req kmsg.Request) (kmsg.Response, *uplink.Client, error) {
	if client != nil {
		resp, err := client.RoundTrip(req, c.cfg.Timeout)
		if err == nil || errors.Is(err, transport.ErrTimeout) {
			return resp, client, err
		}
		c.drop(client.Conn())
	}
	client, err := c.dial(to)
	if err != nil {
		return nil, nil, err
	}
	resp, err := client.RoundTrip(req, c.cfg.Timeout)
	return resp, client, err
}

func (c *Courier) dial(to int32) (*uplink.Client, error) {
	b := c.cfg.Image().Broker(to)
	if b == nil || len(b.EndPoints) == 0 {
		return nil, fmt.Errorf("broker %d is not registered", to)
	}
	at := max(slices.IndexFunc(b.EndPoints, func(e metarecord.BrokerEndpoint) bool { return e.Name == c.cfg.Listener }), 0)
	e := &b.EndPoints[at]
	conn, err := c.cfg.Network.Dial(net.JoinHostPort(e.Host, strconv.Itoa(int(e.Port))), dialTimeout, c.stop)
	if err != nil {
		return nil, fmt.Errorf("dial broker %d: %w", to, err)
	}
	if !c.keep(conn) {
		_ = conn.Close() // the node stops
		return nil, transport.ErrClosed
	}
	return uplink.NewClient(conn), nil
}

// keep notes an open connection; false if the courier has been closed.
func (c *Courier) keep(conn transport.Conn) bool {
	c.mu.Lock()
	defer c.mu.Unlock()
	if !c.closed {
		c.conns[conn] = struct{}{}
	}
	return !c.closed
}

func (c *Courier) drop(conn transport.Conn) {
	c.mu.Lock()
	delete(c.conns, conn)
	c.mu.Unlock()
	_ = conn.Close() // nothing on it matters any more
}

// Close ends all connections, and waits until what was under way has ended.
func (c *Courier) Close() {
	for _, conn := range c.end() {
		_ = conn.Close() // ends who reads from it
	}
	c.wg.Wait()
	c.forgetLife()
}

// end refuses what comes, and returns the open connections.
func (c *Courier) end() []transport.Conn {
	c.mu.Lock()
	defer c.mu.Unlock()
	if c.closed {
		return nil
	}
	c.closed = true
	close(c.stop)
	open := make([]transport.Conn, 0, len(c.conns))
	for conn := range c.conns { //det:ok all are closed
		open = append(open, conn)
	}
	return open
}
