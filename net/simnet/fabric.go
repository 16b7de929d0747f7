package simnet

import (
	"cmp"
	"maps"
	"math"
	"math/rand/v2"
	"slices"
	"sync"
	"time"

	"github.com/moldau/moldau/internal/base/invariant"
	"github.com/moldau/moldau/internal/simhook/simcore"
)

// instant is a time on the time base, in nanoseconds since the fabric was created.
type instant int64

const (
	// held is the arrival time of data that a cut link holds back or that never arrives.
	held instant = math.MaxInt64
	// retransmitMax is the longest time from the healing of a link to the first arrival. It models
	// retransmission timers.
	retransmitMax = 400 * time.Millisecond
)

// Config configures a Fabric.
type Config struct {
	Timebase simcore.Timebase
	Streams  simcore.Streams
	// Marks may be nil. It gets one counter for each fault, "net.<fault>", which counts the
	// affected operations.
	Marks *simcore.Marks
}

// Fabric is the network of a simulation: all hosts and their links. Create it with New. All methods
// may be called concurrently, from outside the simulated nodes.
type Fabric struct {
	base   simcore.Timebase
	origin time.Time
	marks  marks

	mu     sync.Mutex
	draw   streams
	normal Link
	hosts  map[string]*host
	links  map[linkKey]*link
	pairs  []*pair // connections with an open end, oldest first
	gone   int     // number of pairs that are closed at both ends

	openTap func(client, server, address string) Tap // may be nil
}

// streams holds one random stream for each class of faults.
type streams struct {
	delay, fragment, reset, lose, refuse, heal *rand.Rand
}

// marks holds one counter for each fault.
type marks struct {
	delay, spike, throttle, window, reorder, fragment *simcore.Counter
	partition, oneWay, isolate, clog                  *simcore.Counter
	reset, loseReply, halfOpen, stale                 *simcore.Counter
	refused, backlog, lost, shortFile                 *simcore.Counter
}

// New returns a network without faults, delays and hosts.
func New(config Config) *Fabric {
	invariant.Check(config.Timebase != nil, "simulated network without a timebase")
	counter := func(name string) *simcore.Counter { return config.Marks.Counter("net." + name) }
	stream := func(name string) *rand.Rand { return config.Streams.Stream("net." + name) }
	return &Fabric{
		base: config.Timebase, origin: config.Timebase.Now(),
		hosts: map[string]*host{}, links: map[linkKey]*link{},
		draw: streams{
			delay: stream("delay"), fragment: stream("fragment"), reset: stream("reset"),
			lose: stream("losereply"), refuse: stream("refuse"), heal: stream("heal"),
		},
		marks: marks{
			delay: counter("delay"), spike: counter("spike"), throttle: counter("throttle"), window: counter("slowdrain"),
			reorder: counter("reorder"), fragment: counter("fragment"),
			partition: counter("partition"), oneWay: counter("oneway"), isolate: counter("isolate"), clog: counter("clog"),
			reset: counter("reset"), loseReply: counter("losereply"), halfOpen: counter("halfopen"), stale: counter("stale"),
			refused: counter("refused"), backlog: counter("backlog"), lost: counter("lost"), shortFile: counter("shortfile"),
		},
	}
}

func (f *Fabric) now() instant { return instant(f.base.Now().Sub(f.origin)) }

// host is a named server or client host. It outlives its processes.
type host struct {
	name      string
	listeners map[int]*listener
	nextPort  int
	view      *View // of the latest incarnation

	off         bool // without power
	clogged     bool
	isolated    bool
	refuse      bool
	backlogMax  int // maximum number of connections that wait for Accept
	loseReplies int // number of responses that remain to be dropped
}

// host returns the named host, and creates it on first use. The caller must hold mu.
func (f *Fabric) host(name string) *host {
	h := f.hosts[name]
	if h == nil {
		h = &host{name: name, listeners: map[int]*listener{}, nextPort: portFirst, backlogMax: backlogLenMax}
		f.hosts[name] = h
	}
	return h
}

// Join returns the network as seen by an incarnation on the named host. When the fence crashes, the
// incarnation's connections and listeners end according to the kind of crash. A nil fence never
// crashes.
func (f *Fabric) Join(name string, fence *simcore.Fence) *View {
	f.mu.Lock()
	h := f.host(name)
	v := &View{fabric: f, host: h, fence: fence}
	h.view = v
	if h.off {
		h.off = false
		f.poweredOn(h)
	}
	f.mu.Unlock()
	fence.OnCrash(v.crashed)
	return v
}

// poweredOn makes writes and keep-alive probes on connections from before the host's restart cause
// a reset. The caller must hold mu.
func (f *Fabric) poweredOn(h *host) {
	now := f.now()
	for _, p := range f.pairs {
		for _, c := range []*conn{p.client, p.server} {
			if peer := c.peer(); c.lost && c.view.host == h && !peer.closed {
				p.stale = true
				peer.replyLate(now)
				peer.in.reader.notify()
			}
		}
	}
}

// crashed ends an incarnation's connections and listeners.
func (v *View) crashed(how simcore.Ending) {
	f := v.fabric
	f.mu.Lock()
	defer f.mu.Unlock()
	v.over = true
	if how == simcore.PowerLoss && v.host.view == v {
		v.host.off = true
	}
	now := f.now()
	for _, p := range f.pairs {
		for _, c := range []*conn{p.client, p.server} {
			switch {
			case c.view != v || c.closed:
			case how == simcore.PowerLoss:
				c.vanish(now)
			default:
				c.shut(now)
			}
		}
	}
	// The listeners close last, because they would notify the peers that await Accept, even after a power loss.
	for _, port := range sorted(v.host.listeners) {
		if l := v.host.listeners[port]; l.view == v {
			l.close()
		}
	}
	f.forget() // do not retain the ended incarnation
}

// sorted returns the sorted keys of a map.
func sorted[K cmp.Ordered, V any](m map[K]V) []K { return slices.Sorted(maps.Keys(m)) }

// tidy removes fully closed connections if there are many. The caller must hold mu and must not be
// iterating over pairs.
func (f *Fabric) tidy() {
	const gonePairsMax = 64
	if f.gone > gonePairsMax && f.gone > len(f.pairs)/2 {
		f.forget()
	}
}

// forget removes fully closed connections. The caller must hold mu and must not be iterating over
// pairs.
func (f *Fabric) forget() {
	f.pairs = slices.DeleteFunc(f.pairs, (*pair).over)
	f.gone = 0
}

// InUse returns the number of connections between host and peer that await a response or have bytes
// in flight. An empty peer means all other hosts.
func (f *Fabric) InUse(host, peer string) (n int) {
	f.mu.Lock()
	defer f.mu.Unlock()
	for _, p := range f.pairs {
		from, to := p.client.view.host.name, p.server.view.host.name
		if to == host {
			from, to = to, from
		}
		if from == host && (to == peer || peer == "") && p.inUse() {
			n++
		}
	}
	return n
}

// Open returns the number of connections that have an open end.
func (f *Fabric) Open() int {
	f.mu.Lock()
	defer f.mu.Unlock()
	open := 0
	for _, p := range f.pairs {
		if !p.over() {
			open++
		}
	}
	return open
}
