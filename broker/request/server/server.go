package server

import (
	"cmp"
	"errors"
	"fmt"
	"maps"
	"net/netip"
	"slices"
	"sync"
	"sync/atomic"
	"time"

	"github.com/moldau/moldau/acl"
	"github.com/moldau/moldau/broker/event"
	"github.com/moldau/moldau/clock"
	"github.com/moldau/moldau/internal/base/life"
	"github.com/moldau/moldau/internal/base/reuse"
	"github.com/moldau/moldau/net/transport"
)

// Handler serves the requests of a listener.
type Handler interface {
	// Serve handles one request on the connection's reader goroutine. If later is true, the
	// response is delivered through the request's Slot. Otherwise the server sends body, or nothing
	// if body is nil. An error closes the connection.
	Serve(req *Request) (body Body, later bool, err error)
	// LimitsConcurrency reports whether requests with this API key must wait for one of a limited
	// number of turns. It should return true for requests that can have large responses and do not
	// block while they are computed.
	LimitsConcurrency(key int16) bool
	// Gone is called once after the connection has closed.
	Gone(c *Conn)
}

// Sniffer takes over connections whose first four bytes are a negative int32, which no Kafka frame
// starts with. Take receives the bytes that were already read.
type Sniffer interface {
	Take(tc transport.Conn, who acl.Caller, first []byte)
}

// Entering is an optional interface for connections that identify their client before any request
// is served, such as TLS connections.
type Entering interface {
	// Enter performs the handshake and returns the client's principal. If plain is true, the client
	// is exempt from the listener's authentication.
	Enter() (who acl.Principal, plain bool, err error)
}

// Config configures a Server. Clock, Events and Budget are required.
type Config struct {
	Clock  clock.Clock
	Events event.Sink
	Budget *Budget
	// RecordBytes is the memory for the records that responses hold until they are sent; see Claim.
	// Zero selects RecordBytesDefault.
	RecordBytes int64
	// MaxFrameBytes is socket.request.max.bytes.
	MaxFrameBytes int
	// Limits, if not nil, returns the limits for a listener and a client address. It is called for
	// every connection, so the limits may change at run time.
	Limits func(listener, host string) Limits
	// Protected is the name of the inter-broker listener, which may exceed the node's connection
	// limit.
	Protected string
	// Trusted is the name of the in-process listener, or empty if there is none.
	Trusted string
	// IdleTimeout closes a connection after this long without receiving data, or without the client
	// reading any of a response. Zero disables it.
	IdleTimeout time.Duration
	// Turns is the number of requests with large responses that are computed concurrently. The
	// minimum is 1.
	Turns int
	// Unproven reports whether a listener's clients must authenticate. If it is nil, none must.
	Unproven func(listener string) bool
	// Life, if not nil, cancels all waits when the node is abandoned.
	Life *life.Life
}

// Server serves connections. Create it with New.
type Server struct {
	cfg    Config
	keys   *keyTable
	budget *Budget // for clients
	// followers is the budget for overlapping connections. It also limits any client that claims to
	// be a follower.
	followers  *Budget
	turns      *turns
	claims     *claims
	stats      counters
	rejections rejections
	// gatherBuffers holds the buffers of sendStreamed.
	gatherBuffers gatherPool
	slots         reuse.Pool[Slot]
	// blockedAt is the clock.Mono of the last AcceptBlocked event.
	blockedAt atomic.Int64
	// drainDeadline is the clock.Mono at which draining connections are closed, or 0 if none is
	// draining.
	drainDeadline atomic.Int64

	mu         sync.Mutex
	conns      map[uint64]*Conn
	hosts      map[string]int
	pace       pace
	hostQuotas hostQuotas
	freed      chan struct{} // closed when a connection closes; nil if there are no waiters
	nextID     uint64
	lists      []*Listener
	closed     bool
	stop       chan struct{}
	wg         sync.WaitGroup

	removeOnEnd func()
}

// Listener is one of a server's listeners.
type Listener struct {
	// Name is the listener's name in the listeners property.
	Name    string
	ln      transport.Listener
	handler Handler
	sniffer Sniffer
	open    int // connections; guarded by the server's lock
	pace    pace
}

// Addr returns the bound address, including the actual port.
func (l *Listener) Addr() string { return l.ln.Addr() }

// New returns a server without listeners and starts its janitor.
func New(cfg Config) *Server {
	s := &Server{
		cfg: cfg, keys: newKeyTable(), budget: cfg.Budget, followers: NewBudget(cfg.Clock, followerBytes), turns: newTurns(cfg.Clock, cfg.Turns),
		conns: map[uint64]*Conn{}, hosts: map[string]int{}, stop: make(chan struct{}),
	}
	s.claims = newClaims(cmp.Or(cfg.RecordBytes, RecordBytesDefault))
	s.gatherBuffers.lentMax = s.claims.max / gatherShare / gatherBytesMax
	s.wg.Add(1)
	go s.janitor()
	s.removeOnEnd = cfg.Life.OnEnd(s.abandon)
	return s
}

func (s *Server) janitor() {
	defer s.wg.Done()
	reported := s.cfg.Clock.Mono()
	previous, paused := reported, false
	for every := janitorEvery; s.cfg.Clock.Sleep(every, s.stop); {
		woken := s.cfg.Clock.Mono()
		// After a pause of the whole process, the connections get one round to make progress.
		paused = !paused && woken.Sub(previous) >= stalledAfter
		if !paused {
			s.budget.sweep()
			s.followers.sweep()
			s.turns.sweep()
			s.claims.sweep(woken)
		}
		previous = woken
		s.budget.trim()
		s.followers.trim()
		s.closeDraining(woken)
		every = janitorEvery
		if s.budget.contended() || s.followers.contended() || s.turns.contended() || s.claims.contended() {
			every = contendedEvery
		}
		if now := s.cfg.Clock.Mono(); now.Sub(reported) >= janitorEvery {
			reported = now
			s.reportRejections()
		}
	}
}

// Serve accepts connections from ln and passes their requests to handler until Close is called.
// sniffer may be nil.
func (s *Server) Serve(name string, ln transport.Listener, handler Handler, sniffer Sniffer) *Listener {
	l := &Listener{Name: name, ln: ln, handler: handler, sniffer: sniffer}
	s.mu.Lock()
	s.lists = append(s.lists, l)
	s.wg.Add(1)
	s.mu.Unlock()
	go s.acceptLoop(l)
	return l
}

const (
	// acceptPause is the pause after a failed accept, such as when no file descriptors are left.
	acceptPause = 20 * time.Millisecond
	// acceptReportEvery is the minimum interval between two reports of a listener's failed accepts.
	acceptReportEvery = 10 * time.Second
)

func (s *Server) acceptLoop(l *Listener) {
	defer s.wg.Done()
	failures, reported := 0, clock.Mono(0)
	for {
		tc, err := l.ln.Accept()
		if errors.Is(err, transport.ErrClosed) {
			return
		}
		if err != nil {
			failures++
			if now := s.cfg.Clock.Mono(); reported == 0 || now.Sub(reported) >= acceptReportEvery {
				s.cfg.Events.Emit(AcceptFailed{Listener: l.Name, Err: err, Failures: failures, Connections: s.stats.connections.Load()})
				failures, reported = 0, now
			}
			if !s.cfg.Clock.Sleep(acceptPause, s.stop) {
				return
			}
			continue
		}
		s.admit(l, tc)
	}
}

// hold is a reader goroutine's count in Server.wg. Its release is deferred, because the goroutines of an
// abandoned node exit in any call.
type hold struct{ wg *sync.WaitGroup }

// release lets Close continue. Later calls do nothing.
func (h *hold) release() {
	if h.wg != nil {
		h.wg.Done()
		h.wg = nil
	}
}

// start performs the connection's handshake, if it has one, and then serves it.
func (s *Server) start(c *Conn) {
	h := hold{&s.wg}
	defer h.release()
	if e, ok := c.tc.(Entering); ok {
		who, plain, err := e.Enter()
		if err != nil {
			c.end()
			s.forget(c, handshakeError{err})
			return
		}
		c.Principal, c.Plain = who, plain
		c.Unproven = c.Unproven && !plain
	}
	c.serve(&h)
}

// handshakeError wraps an error from Entering.Enter.
type handshakeError struct{ error }

func (e handshakeError) Unwrap() error { return e.error }

// errTaken stops the reader of a connection that a Sniffer takes over.
var errTaken = errors.New("taken over")

// sniff peeks at the next bytes and returns errTaken if they do not start a Kafka frame.
func (c *Conn) sniff() error {
	err := c.renewIdle()
	if err == nil {
		err = c.fill(4)
	}
	switch {
	case err != nil:
		return err
	case c.in[c.inFrom]&0x80 == 0:
		return nil
	case c.Unproven:
		return Refused{"the client sent data before authenticating"}
	}
	return errTaken
}

// handOver passes the connection to the Sniffer.
func (c *Conn) handOver(h *hold) {
	c.srv.drop(c)
	h.release()
	_ = c.tc.SetReadTimeout(0) // the next read reports a closed connection
	c.Listener.sniffer.Take(c.tc, c.Caller(), c.in[c.inFrom:])
}

// drop removes a connection from the server.
func (s *Server) drop(c *Conn) {
	s.mu.Lock()
	s.leave(c)
	s.mu.Unlock()
	s.stats.connections.Add(-1)
}

func (s *Server) forget(c *Conn, err error) {
	s.drop(c)
	c.Listener.handler.Gone(c)
	c.mu.Lock()
	evicted := c.evicted
	c.mu.Unlock()
	var header headerError
	var frame errFrame
	var rejected Refused
	var entered handshakeError
	switch {
	case evicted != nil:
		err = evicted
	case errors.As(err, &header), errors.As(err, &frame), errors.As(err, &rejected), errors.As(err, &entered):
	default:
		return // a normal close
	}
	s.stats.rejected.Add(1)
	s.reject(ConnectionRefused{Listener: c.Listener.Name, Host: c.Host, Err: err})
}

// Refused is the error that a Handler returns for a request that it rejects. The server closes the
// connection and reports Text once.
type Refused struct{ Text string }

func (e Refused) Error() string { return e.Text }

// StopAccepting closes the listeners and leaves existing connections open.
func (s *Server) StopAccepting() error {
	s.mu.Lock()
	lists := s.lists
	s.mu.Unlock()
	var err error
	for _, l := range lists {
		if e := l.ln.Close(); e != nil && !errors.Is(e, transport.ErrClosed) {
			err = errors.Join(err, fmt.Errorf("listener %s: %w", l.Name, e))
		}
	}
	return err
}

// open returns the open connections.
func (s *Server) open() []*Conn {
	s.mu.Lock()
	defer s.mu.Unlock()
	return slices.Collect(maps.Values(s.conns)) //det:ok all are closed alike
}

// Close closes the listeners and connections and waits for their goroutines. The handler must have
// completed or failed all of its requests.
func (s *Server) Close() error {
	err := s.StopAccepting()
	s.mu.Lock()
	if s.closed {
		s.mu.Unlock()
		return err
	}
	s.closed = true
	s.mu.Unlock()
	close(s.stop)
	for _, c := range s.open() {
		c.Close()
	}
	s.wg.Wait()
	s.removeOnEnd()
	return err
}

// abandon cancels all waits when the node is abandoned. It treats the connections as closed without
// calling the network.
func (s *Server) abandon() {
	s.mu.Lock()
	s.closed = true
	s.mu.Unlock()
	for _, c := range s.open() {
		c.cancelWaits()
		c.endWriter()
	}
}

// HostOf returns a client's address without the port, in the form that ACLs use.
func HostOf(addr string) string {
	if ap, err := netip.ParseAddrPort(addr); err == nil {
		return ap.Addr().Unmap().String()
	}
	return addr
}
