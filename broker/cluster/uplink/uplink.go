package uplink

import (
	"errors"
	"fmt"
	"slices"
	"sync"
	"sync/atomic"
	"time"

	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/moldau/moldau/broker/cluster/patience"
	"github.com/moldau/moldau/internal/base/inbox"
	"github.com/moldau/moldau/internal/base/middle"
	"github.com/moldau/moldau/internal/base/retry"
	"github.com/moldau/moldau/internal/simhook/bound"
	"github.com/moldau/moldau/net/transport"
)

// ErrClosed means that the uplink was closed.
var ErrClosed = errors.New("uplink is closed")

// Uplink is a node's connection to the controllers. Create it with New. It follows the metadata log
// immediately, and registers the broker when Register is called.
type Uplink struct {
	cfg    Config
	target target
	state  state
	wall   *middle.Watch // compares this node's wall clock with the cluster's
	ids    idBlocks

	quorumEpoch atomic.Int32  // the latest known epoch of Kafka's controllers
	switched    chan struct{} // closed when Moldau's controllers replace Kafka's

	caughtUp     chan struct{} // see CaughtUp
	caughtUpOnce sync.Once
	caughtUpWith int32 // set before caughtUp is closed

	stop     chan struct{}
	stopOnce sync.Once
	wg       sync.WaitGroup

	removeOnEnd func()

	mu    sync.Mutex
	conns []*link
	idle  []*link       // for forwarded requests
	slots chan struct{} // forwarded requests in flight
	// commits covers the requests that wait for a commit of the controller.
	commits patience.Timeout

	alterations *inbox.Inbox[Alteration]
	rejected    atomic.Uint64 // alterations that were rejected or got no response
}

// New starts an uplink.
func New(cfg Config) (*Uplink, error) {
	if err := cfg.validate(); err != nil {
		return nil, err
	}
	u := &Uplink{
		cfg: cfg, target: newTarget(cfg.Controllers), stop: make(chan struct{}), caughtUp: make(chan struct{}),
		slots:       make(chan struct{}, bound.Of("uplink.connections", forwardConnsMax, 2, 3)),
		alterations: inbox.New[Alteration](alterationsLen), wall: middle.NewWatch(cfg.ClockDifferenceMax),
	}
	u.switched = make(chan struct{})
	u.commits = patience.Timeout{Min: requestTimeout, Max: requestTimeoutMax}
	u.state.init()
	u.ids.init()
	u.removeOnEnd = cfg.Life.OnEnd(u.end)
	for _, run := range []func(){u.follow, u.session, u.allocate, u.alter, u.enroll, u.checkNamed} {
		u.start(run)
	}
	return u, nil
}

func (u *Uplink) start(run func()) {
	u.wg.Add(1)
	go func() {
		defer u.wg.Done()
		run()
	}()
}

// Close stops the uplink and waits for its goroutines. Requests in flight fail.
func (u *Uplink) Close() {
	u.end()
	u.closeAll()
	u.wg.Wait()
	u.removeOnEnd()
}

// end cancels all waits.
func (u *Uplink) end() { u.stopOnce.Do(func() { close(u.stop) }) }

func (u *Uplink) closed() bool {
	select {
	case <-u.stop:
		return true
	default:
		return false
	}
}

// link is a connection to one controller.
type link struct {
	*client
	endpoint
	// bound is set if the link is for this controller whether or not it is active.
	bound bool
}

var errNoController = errors.New("no controller is known")

var errMoved = errors.New("another controller became active")

// dial opens a connection to a controller. If changes is not nil, the connection is for the
// controller that was active when changes was obtained. Otherwise it is for this controller whether
// or not it is active.
func (u *Uplink) dial(p endpoint, changes <-chan struct{}) (*link, error) {
	l, err := u.connect(p, changes)
	if err != nil {
		return nil, err
	}
	err = u.checkCluster(l)
	if err != nil {
		u.target.unreachable(p)
		u.hangUp(l)
		return nil, err
	}
	u.target.reached(p)
	return l, nil
}

// connect is like dial, but does not check the controller.
func (u *Uplink) connect(p endpoint, changes <-chan struct{}) (*link, error) {
	if p.addr == "" {
		return nil, errNoController
	}
	moved, done := u.stopOr(changes)
	defer done()
	conn, err := u.cfg.Network.Dial(p.addr, dialTimeout, moved)
	if err != nil && isClosed(changes) {
		return nil, errMoved
	}
	u.state.noteDial(u.cfg.Clock.Mono(), p, err)
	if err != nil {
		u.target.unreachable(p)
		return nil, fmt.Errorf("dial controller %s: %w", p.addr, err)
	}
	l := &link{client: newClient(conn), endpoint: p, bound: changes == nil}
	if err := u.track(l, changes); err != nil {
		return nil, errors.Join(err, conn.Close())
	}
	return l, nil
}

// stopOr returns a channel that is closed when the uplink stops or changes is closed. Without it, a
// dial to a controller that drops packets would run until its timeout. Call done when the channel
// is no longer needed.
func (u *Uplink) stopOr(changes <-chan struct{}) (either <-chan struct{}, done func()) {
	if changes == nil {
		return u.stop, func() {}
	}
	stop, over := make(chan struct{}), make(chan struct{})
	go func() {
		select {
		case <-u.stop:
		case <-changes:
		case <-over:
		}
		close(stop)
	}()
	return stop, func() { close(over); <-stop }
}

// track registers an open connection. It fails if the uplink has stopped or the active controller
// has changed.
func (u *Uplink) track(l *link, changes <-chan struct{}) error {
	u.mu.Lock()
	defer u.mu.Unlock()
	if u.closed() {
		return ErrClosed
	}
	select {
	case <-changes: // redirect missed this connection or has not run yet
		return errMoved
	default:
	}
	u.conns = append(u.conns, l)
	return nil
}

// redirect closes the connections that wait for any controller other than the active one. A hung
// controller might not respond for a long time.
func (u *Uplink) redirect(active endpoint) {
	u.mu.Lock()
	var wrong []transport.Conn
	for _, l := range u.conns {
		if !l.bound && l.endpoint != active {
			wrong = append(wrong, l.conn)
		}
	}
	u.mu.Unlock()
	for _, conn := range wrong {
		_ = conn.Close() // its user dials again
	}
}

// hangUp closes a connection.
func (u *Uplink) hangUp(l *link) {
	if l == nil {
		return
	}
	u.mu.Lock()
	u.conns = slices.DeleteFunc(u.conns, func(other *link) bool { return other == l })
	u.mu.Unlock()
	_ = l.conn.Close() // nothing on it is needed any longer
}

// call sends one request to the active controller over l. It dials if l is nil or leads elsewhere,
// and returns the connection for the next call. After a failure it closes the connection, and the
// next call tries another controller.
func (u *Uplink) call(l *link, req kmsg.Request, timeout time.Duration) (*link, kmsg.Response, error) {
	var err error
	changes := u.target.changes()
	to := u.target.next()
	if l != nil && l.endpoint != to {
		u.hangUp(l)
		l = nil
	}
	if l == nil {
		if l, err = u.dial(to, changes); err != nil {
			return nil, nil, fmt.Errorf("%w: %w", errNotSent, err)
		}
	}
	resp, err := u.roundTrip(l, req, timeout)
	if err != nil {
		u.target.wrong(l.endpoint)
		u.hangUp(l)
		return nil, nil, err
	}
	if f, ok := resp.(*kmsg.FetchResponse); ok && u.underKafka() {
		u.followLeader(l.endpoint, f)
	}
	if notController(resp) {
		u.target.wrong(l.endpoint)
		if f, ok := resp.(*kmsg.FetchResponse); ok && u.takeHint(l.endpoint, f) {
			return l, nil, errTakenForActive
		}
		return l, nil, errNotController // the next call closes it if it goes elsewhere
	}
	return l, resp, nil
}

// roundTrip sends a request on a link. If its timeout is requestTimeout, that adapts to the controller's commits.
// A broker that gave up on a heartbeat would be fenced, which takes further commits.
func (u *Uplink) roundTrip(l *link, req kmsg.Request, timeout time.Duration) (kmsg.Response, error) {
	if timeout != requestTimeout {
		return l.roundTrip(req, timeout)
	}
	began := u.cfg.Clock.Mono()
	u.mu.Lock()
	timeout = u.commits.At(began)
	u.mu.Unlock()
	resp, err := l.roundTrip(req, timeout)
	now := u.cfg.Clock.Mono()
	u.mu.Lock()
	defer u.mu.Unlock()
	switch {
	case err == nil:
		u.commits.Observe(now, 2*now.Sub(began)) // a commit through a distant voter adds two round trips
	case errors.Is(err, transport.ErrTimeout):
		u.commits.Needed(now, timeout)
	}
	return resp, err
}

// takeHint learns the active controller from another controller's response. It reports whether the
// hint names this node, which is fetching precisely because it is not active.
func (u *Uplink) takeHint(from endpoint, resp *kmsg.FetchResponse) (duplicate bool) {
	for _, t := range resp.Topics {
		for _, p := range t.Partitions {
			for _, b := range resp.Brokers {
				if b.NodeID == p.CurrentLeader.LeaderID {
					u.target.hint(from, b.NodeID, b.Host, b.Port)
					duplicate = duplicate || b.NodeID == u.cfg.NodeID && from.node != u.cfg.NodeID
				}
			}
		}
	}
	return duplicate
}

// errNotSent means that no part of the request left this node.
var errNotSent = errors.New("not sent")

var errNotController = errors.New("not the active controller")

// errTakenForActive means that another controller names this node as the active controller,
// although it is not. That resolves quickly if this node has just lost leadership. Otherwise
// another node has its id.
var errTakenForActive = fmt.Errorf("%w; another node with this id may be active", errNotController)

// backoff is the delay between attempts. It doubles up to a maximum.
type backoff struct{ next time.Duration }

// fail stops the node. The node learns the cause before the waiting callers do, because its startup
// would otherwise end with a less specific error.
func (u *Uplink) fail(err error) {
	u.cfg.OnFailure(err)
	u.state.update(func() { u.state.failed = err })
}

// wait sleeps for the backoff, and returns false if the uplink was closed. It returns early if
// another controller becomes active or elected is signaled.
func (u *Uplink) wait(b *backoff, request string, err error, elected <-chan struct{}) bool {
	u.cfg.Events.Emit(Retrying{Request: request, Reason: err.Error()})
	u.state.noteRetry(request, err)
	if errors.Is(err, errMoved) {
		b.next = 0 // the active controller is known
	}
	b.next = retry.Between(retryBackoffMin, retryBackoffMax).Next(b.next)
	timer := u.cfg.Clock.NewTimer(b.next)
	defer timer.Stop()
	select {
	case <-timer.C():
	case <-u.target.changes():
		b.next = 0
	case <-elected:
		b.next = 0
	case <-u.stop:
		return false
	}
	return true
}
