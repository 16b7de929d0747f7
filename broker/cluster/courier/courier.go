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

	"github.com/moldau/moldau/broker/cluster/uplink"
	"github.com/moldau/moldau/broker/metadata/metaimage"
	"github.com/moldau/moldau/broker/metadata/metarecord"
	"github.com/moldau/moldau/clock"
	"github.com/moldau/moldau/internal/base/life"
	"github.com/moldau/moldau/internal/simhook/bound"
	"github.com/moldau/moldau/internal/simhook/yield"
	"github.com/moldau/moldau/net/transport"
)

const (
	// connsMax is the maximum number of connections to one broker for one API key.
	connsMax = 8
	// waitingMax is the maximum number of queued requests for one broker. Further requests fail
	// with a nil response.
	waitingMax = 16 << 10
	// dialTimeout is the timeout for opening a connection and for checking an idle one.
	dialTimeout = time.Second
	// idleTrusted is the longest idle time after which a connection is reused without a check.
	idleTrusted = 2 * time.Second
)

// Config configures a Courier. All fields except Clock, OnFailure and Life are required.
type Config struct {
	NodeID  int32
	Network transport.Network
	// Clock measures how long connections are idle. If it is nil, idle connections are not checked.
	Clock clock.Clock
	// Listener is the name of the inter-broker listener (inter.broker.listener.name).
	Listener string
	// Timeout is how long to wait for a response (request.timeout.ms).
	Timeout time.Duration
	// Image returns the metadata image that holds the brokers' addresses.
	Image func() *metaimage.Image
	// Inside handles requests to this broker itself. It may block.
	Inside func(req kmsg.Request) kmsg.Response
	// OnFailure, if not nil, is called when a request to a broker gets no response. It must not block.
	OnFailure func(broker int32)
	// Life, if not nil, cancels all waits when the node is abandoned.
	Life *life.Life
}

// Courier sends requests to brokers.
type Courier struct {
	cfg  Config
	stop chan struct{}
	wg   sync.WaitGroup

	mu     sync.Mutex
	closed bool
	queues map[route]*queue
	conns  []brokerConn
	sent   []sentRequest    // those without a response
	image  *metaimage.Image // of the last call to Apply

	removeOnEnd func()
}

// brokerConn is an open connection to a broker.
type brokerConn struct {
	transport.Conn
	broker int32
}

// route identifies a broker and an API key. Each route has its own queue, so that transaction
// markers do not wait behind verification requests for later transactions.
type route struct{ to, key int32 }

// queue holds the waiting requests and idle connections of one route.
type queue struct {
	waiting []call
	idle    []idleConn // most recently used last
	busy    int        // number of worker goroutines
}

// idleConn is an open connection and the time of its last response.
type idleConn struct {
	client *uplink.Client
	since  clock.Mono
}

type call struct {
	req  kmsg.Request
	done func(kmsg.Response)
}

// New returns a Courier.
func New(cfg Config) *Courier {
	c := &Courier{cfg: cfg, stop: make(chan struct{}), queues: make(map[route]*queue)}
	c.removeOnEnd = cfg.Life.OnEnd(func() { c.end() })
	return c
}

// Send sends a request to a broker without blocking. done receives the response, or nil if none
// arrived. It is called exactly once, on another goroutine, and must not block.
func (c *Courier) Send(to int32, req kmsg.Request, done func(kmsg.Response)) {
	c.mu.Lock()
	defer c.mu.Unlock()
	l := c.queues[route{to, int32(req.Key())}]
	if l == nil {
		l = &queue{}
		c.queues[route{to, int32(req.Key())}] = l
	}
	if c.closed || len(l.waiting) >= waitingMax {
		go done(nil)
		return
	}
	l.waiting = append(l.waiting, call{req, done})
	if l.busy < bound.Of("courier.connections", connsMax, 1, 2) || to == c.cfg.NodeID && l.busy < insideMax {
		l.busy++
		c.wg.Add(1)
		go c.work(to, l)
	}
}

// insideMax is the maximum number of concurrent requests to this broker itself.
const insideMax = 64

// work sends queued requests to a broker until the queue is empty.
func (c *Courier) work(to int32, l *queue) {
	defer c.wg.Done()
	for {
		e, ok := c.next(l)
		if !ok {
			return
		}
		if to == c.cfg.NodeID {
			yield.Message(kmsg.NameForKey(e.req.Key()), "request")
			resp := c.cfg.Inside(e.req)
			yield.Message(kmsg.NameForKey(e.req.Key()), "response")
			e.done(resp)
			continue
		}
		sent := c.noteSent(to)
		resp, client, err := c.roundTrip(to, c.reuse(l), e.req)
		now := c.now()
		c.mu.Lock()
		c.noteEnded(sent)
		if err == nil {
			l.idle = append(l.idle, idleConn{client, now})
		} else if client != nil {
			c.forget(client.Conn())
		}
		c.mu.Unlock()
		if err != nil && client != nil {
			_ = client.Conn().Close() // the connection has no pending requests
		}
		if err != nil && c.cfg.OnFailure != nil {
			c.cfg.OnFailure(to)
		}
		e.done(resp)
	}
}

// next dequeues the oldest request.
func (c *Courier) next(l *queue) (e call, ok bool) {
	c.mu.Lock()
	defer c.mu.Unlock()
	if len(l.waiting) == 0 {
		l.busy--
		return call{}, false
	}
	e = l.waiting[0]
	l.waiting[0] = call{}
	l.waiting = l.waiting[1:]
	return e, true
}

// reuse returns an idle connection, or nil. It first checks a connection that has been idle for a
// while. The network may have dropped it silently, and a request on it would block a transaction
// for the full timeout.
func (c *Courier) reuse(l *queue) *uplink.Client {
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

// roundTrip sends one request and waits for its response. If a reused connection fails, it may have
// been closed while idle, so roundTrip tries a new one. It does not if Apply or Abort has ended the request.
func (c *Courier) roundTrip(to int32, client *uplink.Client, req kmsg.Request) (kmsg.Response, *uplink.Client, error) {
	if client != nil {
		resp, err := client.RoundTrip(req, c.cfg.Timeout)
		if err == nil || errors.Is(err, transport.ErrTimeout) || errors.Is(err, transport.ErrClosed) {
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
	if !c.track(conn, to) {
		_ = conn.Close() // the node is stopping
		return nil, transport.ErrClosed
	}
	// The kernel accepts connections for a paused process. Apply closes only those that were tracked in time.
	if !inService(c.cfg.Image(), to) {
		c.drop(conn)
		return nil, fmt.Errorf("broker %d is fenced", to)
	}
	return uplink.NewClient(conn), nil
}

// track registers an open connection. It returns false if the Courier is closed.
func (c *Courier) track(conn transport.Conn, to int32) bool {
	c.mu.Lock()
	defer c.mu.Unlock()
	if !c.closed {
		c.conns = append(c.conns, brokerConn{conn, to})
	}
	return !c.closed
}

// forget stops tracking a connection. The caller holds mu.
func (c *Courier) forget(conn transport.Conn) {
	c.conns = slices.DeleteFunc(c.conns, func(b brokerConn) bool { return b.Conn == conn })
}

func (c *Courier) drop(conn transport.Conn) {
	c.mu.Lock()
	c.forget(conn)
	c.mu.Unlock()
	_ = conn.Close() // the connection has no pending requests
}

// Apply closes the connections to the brokers that img fences. A broker that has lost power never
// responds, and its requests would block their transactions for the full timeout.
func (c *Courier) Apply(img *metaimage.Image) {
	c.mu.Lock()
	defer c.mu.Unlock()
	before := c.image
	c.image = img
	if before == nil || c.closed {
		return
	}
	for _, conn := range c.conns {
		if inService(before, conn.broker) && !inService(img, conn.broker) {
			c.wg.Go(func() { _ = conn.Close() }) // unblocks its reader
		}
	}
}

// Abort fails the queued and pending requests to a broker that has become unreachable. They would block
// their transactions for the full timeout, although the broker's partitions get other leaders. Idle
// connections stay open, because they may still work.
func (c *Courier) Abort(broker int32) {
	c.mu.Lock()
	defer c.mu.Unlock()
	if c.closed {
		return
	}
	idle := map[transport.Conn]bool{}
	for key := range int32(kmsg.MaxKey + 1) {
		l := c.queues[route{broker, key}]
		if l == nil {
			continue
		}
		for _, e := range l.waiting {
			go e.done(nil)
		}
		l.waiting = nil
		for _, i := range l.idle {
			idle[i.client.Conn()] = true
		}
	}
	for _, conn := range c.conns {
		if conn.broker == broker && !idle[conn.Conn] {
			c.wg.Go(func() { _ = conn.Close() }) // unblocks its reader
		}
	}
}

func inService(img *metaimage.Image, id int32) bool {
	b := img.Broker(id)
	return b != nil && !b.Fenced
}

// Close closes all connections and waits for the requests in flight to finish.
func (c *Courier) Close() {
	for _, conn := range c.end() {
		_ = conn.Close() // unblocks its reader
	}
	c.wg.Wait()
	c.removeOnEnd()
}

// end stops accepting requests and returns the open connections.
func (c *Courier) end() []brokerConn {
	c.mu.Lock()
	defer c.mu.Unlock()
	if c.closed {
		return nil
	}
	c.closed = true
	close(c.stop)
	return slices.Clone(c.conns)
}
