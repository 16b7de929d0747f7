package fetcher

import (
	"slices"
	"sync"
	"sync/atomic"
	"time"

	"github.com/moldau/moldau/broker/metadata/metaimage"
	"github.com/moldau/moldau/broker/metadata/metarecord"
	"github.com/moldau/moldau/broker/partition/shard"
	"github.com/moldau/moldau/clock"
	"github.com/moldau/moldau/net/transport"
)

// Fetcher fetches records for a broker's follower replicas. It implements shard.Fetcher.
type Fetcher struct {
	cfg   Config
	image atomic.Pointer[metaimage.Image]
	stop  chan struct{}
	wg    sync.WaitGroup

	mu     sync.Mutex
	peers  map[int32]*peer
	conns  []transport.Conn
	closed bool

	leaders     atomic.Int32  // the length of peers
	requests    atomic.Uint64 // numbers the Fetch requests to all leaders
	bytesIn     atomic.Uint64
	streamed    atomic.Uint64
	corrupt     atomic.Uint64
	removeOnEnd func()
}

// Stats holds a Fetcher's counters and the lag of its replicas.
type Stats struct {
	// BytesIn counts the fetched record bytes. Corrupt counts the partition responses with invalid
	// records. Both only increase.
	BytesIn, Corrupt uint64
	// Streamed counts the part of BytesIn that arrived without a request.
	Streamed uint64
	// MaxLag is the largest number of records by which a replica trails its leader's high
	// watermark.
	MaxLag int64
	// Failed is the number of replicas whose fetch was rejected or that are backing off after a
	// failure.
	Failed int
	// Partitions is the number of follower replicas.
	Partitions int
	// Disconnected is the number of leaders without a connection.
	Disconnected int
}

// New returns a Fetcher. It is idle until Moved reports replicas.
func New(cfg Config) (*Fetcher, error) {
	if err := cfg.validate(); err != nil {
		return nil, err
	}
	f := &Fetcher{cfg: cfg, stop: make(chan struct{}), peers: make(map[int32]*peer)}
	f.removeOnEnd = cfg.Life.OnEnd(func() { f.end() })
	return f, nil
}

// Moved implements shard.Fetcher.
func (f *Fetcher) Moved(leader int32, list []shard.Move) {
	if p := f.peer(leader); p != nil {
		m := p.spareMoves.Get()
		m.list = append(m.list, list...)
		p.in.Offer(m)
	}
}

// peer returns the peer for a leader and creates it on first use.
func (f *Fetcher) peer(leader int32) *peer {
	f.mu.Lock()
	defer f.mu.Unlock()
	if f.closed {
		return nil
	}
	p := f.peers[leader]
	if p == nil {
		p = newPeer(f, leader)
		f.peers[leader] = p
		f.leaders.Add(1)
		f.wg.Add(1)
		go p.run()
	}
	return p
}

// Apply applies a newer image, in which brokers may have new addresses.
func (f *Fetcher) Apply(img *metaimage.Image) {
	old := f.image.Swap(img)
	f.mu.Lock()
	defer f.mu.Unlock()
	for id, p := range f.peers { //det:ok the peers are independent
		if old == nil || old.Broker(id) != img.Broker(id) {
			p.in.Offer(imageChanged{})
		}
	}
}

// endPoints returns a broker's endpoints. The endpoint that matches this broker's inter-broker
// listener comes first, and named reports whether there is one.
func (f *Fetcher) endPoints(broker int32) (all []metarecord.BrokerEndpoint, named bool) {
	img := f.image.Load()
	if img == nil {
		return nil, false
	}
	b := img.Broker(broker)
	if b == nil {
		return nil, false
	}
	own := slices.IndexFunc(b.EndPoints, func(e metarecord.BrokerEndpoint) bool { return e.Name == f.cfg.Listener })
	if own <= 0 {
		return b.EndPoints, own == 0
	}
	return slices.Concat(b.EndPoints[own:own+1], b.EndPoints[:own], b.EndPoints[own+1:]), true
}

// Close closes all connections and waits for the fetcher's goroutines to exit.
func (f *Fetcher) Close() {
	for _, c := range f.end() {
		_ = c.Close() // stops its reader; the error is irrelevant
	}
	f.wg.Wait()
	f.removeOnEnd()
}

// end cancels all waits, once, and returns the open connections.
func (f *Fetcher) end() []transport.Conn {
	f.mu.Lock()
	defer f.mu.Unlock()
	if f.closed {
		return nil
	}
	f.closed = true
	close(f.stop)
	for _, p := range f.peers { //det:ok all are stopped
		p.in.Close()
	}
	return slices.Clone(f.conns)
}

// track registers an open connection. It returns false if the fetcher is closed.
func (f *Fetcher) track(c transport.Conn) bool {
	f.mu.Lock()
	defer f.mu.Unlock()
	if !f.closed {
		f.conns = append(f.conns, c)
	}
	return !f.closed
}

// drop closes a connection.
func (f *Fetcher) drop(c transport.Conn) {
	f.mu.Lock()
	f.conns = slices.DeleteFunc(f.conns, func(other transport.Conn) bool { return other == c })
	f.mu.Unlock()
	_ = c.Close() // the error is irrelevant
}

// Lost returns the leaders whose connection broke less than within ago and is not restored, in
// ascending order.
func (f *Fetcher) Lost(within time.Duration) (leaders []int32) {
	now := f.cfg.Clock.Mono()
	f.mu.Lock()
	defer f.mu.Unlock()
	for id, p := range f.peers { //det:ok sorted below
		if at := p.lostAt.Load(); at != nil && now.Sub(*at) < within {
			leaders = append(leaders, id)
		}
	}
	slices.Sort(leaders)
	return leaders
}

// Silent returns the leaders whose response is overdue, in ascending order. A leader responds within
// WaitMax even if it has no records.
func (f *Fetcher) Silent() (leaders []int32) {
	now := f.cfg.Clock.Mono()
	f.mu.Lock()
	defer f.mu.Unlock()
	for id, p := range f.peers { //det:ok sorted below
		at := clock.Mono(p.heardAt.Load())
		if at != 0 && now.Sub(at) > f.cfg.WaitMax+overdueAfter {
			leaders = append(leaders, id)
		}
	}
	slices.Sort(leaders)
	return leaders
}

// stuckAfter is the number of consecutive sessions that must time out before a leader is stuck.
const stuckAfter = 2

// Stuck returns the leaders that accept sessions, but whose responses to fetches do not arrive, in ascending order.
// An idle or throttled replica gets empty responses, so it does not make a leader stuck.
func (f *Fetcher) Stuck() (leaders []int32) {
	f.mu.Lock()
	defer f.mu.Unlock()
	for id, p := range f.peers { //det:ok sorted below
		if p.timeouts.Load() >= stuckAfter {
			leaders = append(leaders, id)
		}
	}
	slices.Sort(leaders)
	return leaders
}

// Stats returns the current statistics.
func (f *Fetcher) Stats() Stats {
	s := Stats{BytesIn: f.bytesIn.Load(), Corrupt: f.corrupt.Load(), Streamed: f.streamed.Load()}
	f.mu.Lock()
	defer f.mu.Unlock()
	for _, p := range f.peers { //det:ok sums and a maximum
		p.addTo(&s)
	}
	return s
}
