package fetcher

import (
	"errors"
	"math"
	"net"
	"slices"
	"strconv"
	"sync"
	"sync/atomic"
	"time"

	"github.com/moldau/moldau/broker/kafka"
	"github.com/moldau/moldau/broker/partition/replica"
	"github.com/moldau/moldau/broker/partition/shard"
	"github.com/moldau/moldau/broker/policy/quota"
	"github.com/moldau/moldau/clock"
	"github.com/moldau/moldau/internal/base/inbox"
	"github.com/moldau/moldau/internal/base/invariant"
	"github.com/moldau/moldau/internal/base/retry"
	"github.com/moldau/moldau/internal/base/reuse"
	"github.com/moldau/moldau/internal/simhook/bound"
	"github.com/moldau/moldau/net/transport"
)

// peerInboxLen is the length at which Put would block. Senders use Offer, which ignores the limit;
// the number of replicas limits the messages instead.
const peerInboxLen = 1 << 10

// message is a message to a peer. The set of implementations is closed.
type message interface{ on(p *peer) }

// peer is a broker that leads some of this broker's replicas.
type peer struct {
	f     *Fetcher
	id    int32
	in    *inbox.Inbox[message]
	timer clock.Timer
	pool  pool

	// The peer goroutine owns the remaining fields. addTo also reads parts, under mu.
	mu    sync.Mutex
	parts []*part // in order of arrival; removed parts stay until dropRemoved
	byKey map[*shard.Handle]*part
	left  bool         // parts contains removed parts
	dirs  []*directory // the log directories of the parts

	now      clock.Mono
	due      []*part // to be requested
	paused   []*part // backing off; may contain parts whose backoff has ended
	reports  []*part // with an update for the leader
	forgets  []kafka.TopicPartition
	awaiting int        // number of parts that have not applied this round's response
	hold     clock.Mono // the next fetch waits for those parts until this time
	round    uint64     // ends when the fetch stops waiting

	link      *link // nil if no connection is open or being opened
	linkTries int
	linkAt    clock.Mono // earliest time for the next connection attempt
	endPoint  int        // index of the leader's endpoint to try; see address
	connected atomic.Bool
	// lostAt is when the leader ended a connection that had worked, or nil once another connection
	// works. The link sets it without a message, because clients notice the loss at the same time.
	lostAt atomic.Pointer[clock.Mono]
	// heardAt is the clock.Mono of the last response, or of the arrival of the first replica. It is 0
	// while there are no replicas.
	heardAt atomic.Int64
	// timeouts counts the consecutive sessions that have timed out before any response to a real fetch.
	timeouts atomic.Int32

	body      []byte                   // request buffer, reused
	positions []kafka.ReportedPosition // reused

	spareMoves     reuse.Pool[moves]
	spareResponses reuse.Pool[response]
	spareAnswers   reuse.Pool[shard.FollowAnswers]
}

// part is one replica that follows the peer.
type part struct {
	h     *shard.Handle
	dir   *directory
	ask   replica.Ask
	ready bool // ask is the next request
	armed bool // the leader has ask and will respond when there is data
	// request is the number of the request that armed the part. streams is set while the leader continues
	// after its response, whatever ask is.
	request uint64
	streams bool
	// awaits is set if the replica has received a response but not yet applied it.
	awaits    bool
	round     uint64 // the round of that response
	queued    bool   // in due
	pausing   bool   // backing off until the time in until
	listed    bool   // in paused
	until     clock.Mono
	tries     int
	report    replica.Position
	reporting bool // in reports
	inSession bool // a Kafka leader has it in the session
	gone      bool
	arrival   quota.Arrival
	lag       atomic.Int64 // records by which the replica trails the leader's high watermark
	failed    atomic.Bool
}

// disarm records that the leader will send nothing usable without another request.
func (x *part) disarm() {
	x.armed = false
	x.streams = false
}

// requestable reports whether a queued replica still needs a request.
func (x *part) requestable() bool {
	waits := x.armed || x.awaits || x.pausing
	return !x.gone && !waits && x.ready && !x.dir.full
}

func newPeer(f *Fetcher, id int32) *peer {
	p := &peer{f: f, id: id, in: inbox.New[message](bound.Of("fetcher.inbox", peerInboxLen, 1, 4)), byKey: make(map[*shard.Handle]*part)}
	p.pool.wholeBytesMax = f.cfg.wholeBytesMax()
	p.pool.allotment = f.allotment
	p.pool.freed = func() { p.in.Offer(memoryFreed{}) }
	return p
}

// run is the peer's goroutine.
func (p *peer) run() {
	defer p.f.wg.Done()
	p.timer = p.f.cfg.Clock.NewTimer(p.f.cfg.WaitMax)
	defer p.timer.Stop()
	var turn []message
	for {
		items, open := p.in.Take(turn)
		turn = items
		if !open {
			return
		}
		p.now = p.f.cfg.Clock.Mono()
		for _, m := range items {
			m.on(p)
			p.recycle(m)
		}
		next := p.act()
		if invariant.Enabled {
			p.audit(next)
		}
		if len(items) > 0 {
			continue // more messages may have arrived
		}
		p.timer.Reset(next)
		select {
		case <-p.in.Wake():
			p.timer.Stop()
		case <-p.timer.C():
		case <-p.f.stop:
			return
		}
	}
}

// recycle keeps a message that has been handled for its next use, if it is of a frequent kind.
func (p *peer) recycle(handled message) {
	switch m := handled.(type) {
	case *moves:
		m.list = reuse.Emptied(m.list)
		p.spareMoves.Put(m)
	case *response:
		*m = response{parts: reuse.Emptied(m.parts)}
		p.spareResponses.Put(m)
	}
}

// act sends any due requests and returns the delay until it should run again.
func (p *peer) act() time.Duration {
	p.dropRemoved()
	next := p.resumePaused(p.pool.trim(p.now))
	if len(p.byKey) == 0 {
		p.heardAt.Store(0)
		p.timeouts.Store(0)
		p.hangUp()
		return next
	}
	p.heardAt.CompareAndSwap(0, int64(p.now))
	if p.link != nil && p.link.session != 0 && p.link.broker != p.f.cfg.BrokerEpoch() {
		p.hangUp() // reported positions are valid only for the old broker epoch
	}
	if p.link == nil {
		return min(next, p.connect())
	}
	if !p.link.up {
		return next
	}
	next = min(next, p.fetch())
	p.sendReports()
	return next
}

// resumePaused queues the replicas whose backoff has ended.
func (p *peer) resumePaused(next time.Duration) time.Duration {
	kept := p.paused[:0]
	for _, x := range p.paused {
		if x.pausing && !x.gone && x.until <= p.now {
			x.pausing = false
			x.failed.Store(false)
			p.consider(x) // pauses it again if it is still throttled; it is still listed
		}
		if x.listed = x.pausing && !x.gone; x.listed {
			next = min(next, x.until.Sub(p.now))
			kept = append(kept, x)
		}
	}
	clear(p.paused[len(kept):])
	p.paused = kept
	return next
}

// consider queues a replica if it is ready to be requested.
func (p *peer) consider(x *part) {
	if x.ready && !x.armed && !x.awaits && !x.queued && !x.pausing && !x.gone && !x.dir.full {
		if t := p.f.cfg.Throttle; t != nil && !x.arrival.Near(x.ask.Offset, p.now, p.f.cfg.ArrivalMax) {
			if wait := t.Owes(x.h.ID, p.f.cfg.NodeID); wait > 0 {
				p.pause(x, wait)
				return
			}
		}
		x.queued = true
		p.due = append(p.due, x)
	}
}

// backOff delays a replica's next request after a failure.
func (p *peer) backOff(x *part) {
	x.failed.Store(true)
	p.pause(x, p.f.backoff(x.tries))
	x.tries++
}

func (p *peer) pause(x *part, d time.Duration) {
	x.until, x.pausing = p.now.Add(d), true
	if !x.listed {
		x.listed = true
		p.paused = append(p.paused, x)
	}
}

// backoff returns the delay after the nth consecutive failure. The delay doubles each time, and up
// to 25% of jitter spreads the retries.
func (f *Fetcher) backoff(n int) time.Duration {
	return retry.Jitter(retry.Between(backoffMin, max(f.cfg.BackoffMax, backoffMin)).Delay(n), f.cfg.Entropy)
}

// connect starts to open a connection if the backoff has elapsed.
func (p *peer) connect() time.Duration {
	if p.linkAt > p.now {
		return p.linkAt.Sub(p.now)
	}
	addr, ok := p.address()
	if !ok {
		return time.Hour // until an image provides an address
	}
	p.link = &link{p: p, addr: addr, correlation: bound.Raise[int32]("fetcher.correlation-id", 0, math.MaxInt32), sentFetch: make(map[kafka.TopicPartition]sentFetch)}
	p.link.kafka = p.isKafka()
	p.f.wg.Add(1)
	go p.link.run()
	return time.Hour
}

// address returns the leader's address. A leader accepts followers on only one listener, and only
// its own configuration specifies which. During a rolling change of the inter-broker listener, that
// can differ from this broker's listener. The leader then rejects the connection and the peer tries
// the next endpoint.
func (p *peer) address() (string, bool) {
	all, _ := p.f.endPoints(p.id)
	if len(all) == 0 {
		return "", false
	}
	e := &all[p.endPoint%len(all)]
	return net.JoinHostPort(e.Host, strconv.Itoa(int(e.Port))), true
}

// hangUp closes the connection. Later messages from it are dropped.
func (p *peer) hangUp() {
	l := p.link
	if l == nil {
		return
	}
	p.link = nil
	p.connected.Store(false)
	l.end()
	p.forgets = nil
	for _, x := range p.parts {
		x.disarm()
		x.inSession = false
		p.consider(x)
	}
}

// moves reports the new states of replicas.
type moves struct{ list []shard.Move }

func (m *moves) on(p *peer) {
	for i := range m.list {
		p.applyMove(&m.list[i])
	}
}

func (p *peer) applyMove(m *shard.Move) {
	if invariant.Enabled {
		defer p.auditMove(m)()
	}
	x := p.byKey[m.Handle]
	if m.Gone {
		if x != nil {
			p.remove(x)
		}
		return
	}
	if x == nil {
		x = &part{h: m.Handle, dir: p.directory(m.Handle.Dir())}
		p.byKey[m.Handle] = x
		p.mu.Lock()
		p.parts = append(p.parts, x)
		p.mu.Unlock()
	}
	p.setDirectory(x, m.Handle.Dir())
	if m.Report {
		x.report = m.Position
		if !x.reporting {
			x.reporting = true
			p.reports = append(p.reports, x)
		}
	}
	if m.Done {
		p.applied(x)
	}
	if x.streams && m.StreamEnded >= x.request {
		x.disarm()
	}
	if x.ready = m.Ready; m.Ready {
		if !x.streams && !sameState(&x.ask, &m.Ask) {
			x.armed, x.tries, x.until = false, 0, p.now
			x.pausing = false
			x.failed.Store(false)
		}
		x.ask = m.Ask
	}
	if m.Backoff {
		p.backOff(x)
	}
	p.consider(x)
}

// await records that a replica has received a response that it must apply.
func (p *peer) await(x *part) {
	if !x.awaits || x.round != p.round {
		x.awaits, x.round = true, p.round
		p.awaiting++
	}
	p.hold = p.now.Add(stragglerWait)
	if p.link != nil && p.link.kafka {
		p.hold = p.now.Add(busyWait)
	}
}

// applied records that a replica has applied its response or never will.
func (p *peer) applied(x *part) {
	if x.awaits && x.round == p.round {
		p.awaiting--
	}
	x.awaits = false
}

// endRound stops waiting for replicas that have not applied their response, because their disk may
// be stalled or failed.
func (p *peer) endRound() {
	p.round++
	p.awaiting = 0
}

// sameState reports whether two requests would get the same response.
func sameState(a, b *replica.Ask) bool {
	return a.LeaderEpoch == b.LeaderEpoch && a.Offset == b.Offset && a.LastEpoch == b.LastEpoch &&
		a.LogStart == b.LogStart && a.Incarnation == b.Incarnation
}

// remove stops fetching for a replica.
func (p *peer) remove(x *part) {
	x.gone = true
	delete(p.byKey, x.h)
	p.applied(x)
	if p.link != nil { // the link and the leader both still hold the replica's request
		p.forgets = append(p.forgets, x.h.ID)
	}
	p.left = true
}

// dropRemoved drops the replicas that were removed in this turn. It makes one pass for all of them,
// because there may be thousands.
func (p *peer) dropRemoved() {
	if !p.left {
		return
	}
	p.left = false
	p.mu.Lock()
	p.parts = slices.DeleteFunc(p.parts, func(x *part) bool { return x.gone })
	p.mu.Unlock()
}

// imageChanged reports that the peer may have a new address or be a new incarnation.
type imageChanged struct{}

func (imageChanged) on(p *peer) {
	p.linkAt, p.linkTries = 0, 0
	if p.link == nil {
		p.endPoint = 0
	}
	if addr, ok := p.address(); p.link != nil && (!ok || addr != p.link.addr || p.link.kafka != p.isKafka()) {
		p.hangUp()
	}
}

// memoryFreed reports that a log directory is no longer full.
type memoryFreed struct{}

func (memoryFreed) on(*peer) {}

// linkUp reports that the connection is open.
type linkUp struct{ l *link }

func (m *linkUp) on(p *peer) {
	if p.link == m.l {
		m.l.up = true
		p.connected.Store(true)
		p.f.cfg.Events.Emit(Following{Leader: p.id, Address: m.l.addr})
	}
}

// linkDown reports that the connection was closed or could not be opened.
type linkDown struct {
	l   *link
	err error
}

func (m *linkDown) on(p *peer) {
	if p.link != m.l {
		return
	}
	p.f.cfg.Events.Emit(Disconnected{Leader: p.id, Address: m.l.addr, Err: m.err})
	if m.l.session != 0 && errors.Is(m.err, transport.ErrTimeout) {
		p.timeouts.Add(1)
	}
	p.nextEndPoint(m)
	p.hangUp()
	p.linkAt = p.now.Add(p.f.backoff(p.linkTries))
	p.linkTries++
}

// nextEndPoint moves to the next endpoint if the listener rejected followers. It also moves on if
// the endpoint was only a guess and no session was established. For other failures it keeps
// retrying the listener that this broker's configuration names.
func (p *peer) nextEndPoint(m *linkDown) {
	all, named := p.f.endPoints(p.id)
	tried := p.endPoint > 0 || !named
	if len(all) > 0 && (tried && m.l.session == 0 || errors.Is(m.err, kafka.ErrClusterAuthorizationFailed)) {
		p.endPoint = (p.endPoint + 1) % len(all)
	}
}

// response notifies the peer of a response before the shards receive it.
type response struct {
	l       *link
	session int32
	more    bool // the request has another response
	// delayed is set if the parts have waited for the object store. The rest of their response came earlier.
	delayed bool
	parts   []responsePart
}

// responsePart is the outcome for one replica in a response.
type responsePart struct {
	h       *shard.Handle
	ask     replica.Ask // the request to which the response belongs
	awaits  bool        // the shard will report when it has applied the response
	failed  bool
	step    replica.StreamStep
	request uint64 // the number of the request
	lag     int64  // -1 if unknown
	hw      int64  // the leader's high watermark; valid if lag is known
}

func (m *response) on(p *peer) {
	if invariant.Enabled {
		defer p.auditResponse(m)
	}
	if p.link != m.l {
		// The shards still receive the responses of an abandoned connection.
		m.l = nil
	} else if !m.delayed {
		if p.link.session != 0 { // merely starting a session proves little
			p.linkTries = 0
			p.timeouts.Store(0)
		}
		p.heardAt.Store(int64(p.now))
		p.link.session = m.session
		if !m.more {
			p.link.outstanding--
		}
	}
	for i := range m.parts {
		a := &m.parts[i]
		x := p.byKey[a.h]
		if x == nil {
			continue
		}
		if a.lag >= 0 {
			x.lag.Store(a.lag)
			x.arrival.Responded(a.hw, p.now)
		}
		current := m.l != nil && x.expects(a)
		switch {
		case a.step.Continues() && !a.failed:
			if current {
				x.streams = true
				x.failed.Store(false)
				x.tries = 0
			}
		case a.awaits:
			p.await(x)
			x.failed.Store(false)
			if current {
				x.disarm()
			}
		case a.failed && current:
			x.disarm()
			p.backOff(x)
		case a.failed:
		default:
			x.failed.Store(false)
			x.tries = 0
		}
	}
}

// expects reports whether a response belongs to the request that the part is waiting for.
func (x *part) expects(a *responsePart) bool {
	if x.streams || a.step != replica.StreamNone {
		return x.armed && x.request == a.request
	}
	return sameState(&x.ask, &a.ask)
}

// addTo adds the statistics of the peer's replicas to s.
func (p *peer) addTo(s *Stats) {
	p.mu.Lock()
	defer p.mu.Unlock()
	for _, x := range p.parts {
		s.MaxLag = max(s.MaxLag, x.lag.Load())
		if x.failed.Load() {
			s.Failed++
		}
	}
	s.Partitions += len(p.parts)
	if len(p.parts) > 0 && !p.connected.Load() {
		s.Disconnected++
	}
}
