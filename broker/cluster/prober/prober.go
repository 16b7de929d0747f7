package prober

import (
	"net"
	"slices"
	"strconv"
	"sync"
	"sync/atomic"
	"time"

	"github.com/moldau/moldau/broker/cluster/peerhealth"
	"github.com/moldau/moldau/broker/event"
	"github.com/moldau/moldau/broker/metadata/metaimage"
	"github.com/moldau/moldau/clock"
	"github.com/moldau/moldau/net/transport"
)

const (
	// stepInterval is the shortest interval at which the prober looks for work.
	stepInterval = 250 * time.Millisecond
	// cutOffAfter is the shortest time without a controller after which a broker can be cut off. An
	// election of the active controller takes less.
	cutOffAfter = time.Second
)

// Config configures a Prober. All fields are required. Only Run calls the functions, except Answered.
type Config struct {
	NodeID  int32
	Clock   clock.Clock
	Network transport.Network
	Events  event.Sink
	// Listener is the name of the inter-broker listener.
	Listener string
	// Heartbeat and Session are broker.heartbeat.interval.ms and broker.session.timeout.ms.
	Heartbeat, Session time.Duration
	// CutOff is moldau.broker.cutoff.enable.
	CutOff bool
	// Image returns the newest metadata.
	Image func() *metaimage.Image
	// Answered returns the time of the last response from an active controller.
	Answered func() clock.Mono
	// Silent returns the brokers that do not respond to this broker's fetches or other requests.
	Silent func() []int32
	// Stuck returns the leaders from which this broker repeatedly fails to fetch.
	Stuck func() []int32
	// Disks returns the open log directories, always in the same order.
	Disks func() []Disk
	// Demotable returns moldau.demotion.enable.
	Demotable func(*metaimage.Image) bool
	// OnUnreachable is called when a peer becomes unreachable.
	OnUnreachable func(broker int32)
	// OnCutOff is called when the broker becomes cut off, with its time without a controller.
	OnCutOff func(silence time.Duration)
}

// Prober probes a broker's peers and measures its latencies. Its methods are safe for concurrent use.
type Prober struct {
	cfg    Config
	status atomic.Pointer[Status]

	mu         sync.Mutex
	suspects   []int32            // since the last step
	verdict    peerhealth.Verdict // from the last heartbeat response
	roundTrips []roundTrips

	// The goroutine of Run owns the remaining fields.
	reach     peerhealth.Reach
	isolation peerhealth.Isolation
	mode      mode
	period    int // numbers the periods with one mode
	disks     []diskMeter
}

// mode is the purpose of the probes.
type mode int8

const (
	withController mode = iota
	withoutController
)

// result is the outcome of a probe.
type result struct {
	period  int
	mode    mode
	broker  int32
	silence time.Duration // the peer's time without a controller
	err     error
}

// New returns a Prober, which probes nothing until Run is called.
func New(cfg Config) *Prober {
	p := &Prober{cfg: cfg}
	p.status.Store(&Status{})
	return p
}

// cutOffLimit returns the time without a controller after which the broker can be cut off.
func (p *Prober) cutOffLimit(now clock.Mono) time.Duration {
	if !p.cfg.CutOff {
		return peerhealth.Never
	}
	_, farthest := p.networkLatencies(now)
	return max(cutOffAfter, p.cfg.Session, 4*(p.cfg.Heartbeat+farthest))
}

// Run probes until stop is closed.
func (p *Prober) Run(stop <-chan struct{}) {
	var probes sync.WaitGroup
	results := make(chan result)
	interval := max(stepInterval, p.cfg.Heartbeat)
	timer := p.cfg.Clock.NewTimer(interval)
	defer timer.Stop()
	for {
		select {
		case <-timer.C():
			timer.Reset(interval)
			p.sampleDisks()
		case r := <-results:
			p.record(r)
		case <-stop:
			probes.Wait()
			return
		}
		img := p.cfg.Image()
		for _, broker := range p.step(img) {
			r := result{period: p.period, mode: p.mode, broker: broker}
			address := p.address(img, broker)
			probes.Go(func() { p.probe(r, address, results, stop) })
		}
	}
}

func (p *Prober) probe(r result, address string, results chan<- result, stop <-chan struct{}) {
	if r.mode == withController {
		r.err = probeLink(p.cfg.Network, address, stop)
	} else {
		resp, err := Call(p.cfg.Network, address, peerhealth.NewProbe(0), stop)
		r.silence = peerhealth.ControllerSilence(resp)
		r.err = err
	}
	select {
	case results <- r:
	case <-stop:
	}
}

func (p *Prober) record(r result) {
	now := p.cfg.Clock.Mono()
	switch {
	case r.period != p.period:
	case p.mode == withController:
		p.reach.Probed(now, r.broker, r.err)
	default:
		p.isolation.Probed(now, r.broker, r.silence, r.err)
	}
}

// step updates the status, and returns the peers to probe now.
func (p *Prober) step(img *metaimage.Image) (due []int32) {
	answered := p.cfg.Answered()
	now := p.cfg.Clock.Mono()
	suspects, verdict := p.takeDoubts()
	p.isolation.Limit = p.cutOffLimit(now)
	if p.isolation.Doubts(now.Sub(answered)) {
		p.enter(withoutController)
		registered := p.peers(img, func(*metaimage.Broker) bool { return true })
		due = p.isolation.Due(now, registered, p.peers(img, func(b *metaimage.Broker) bool { return !b.Fenced }))
	} else {
		p.enter(withController)
		doubts := peerhealth.Doubts{
			Suspects: append(suspects, p.cfg.Silent()...),
			Stuck:    p.cfg.Stuck(),
			Survey:   verdict.Inquiry || len(verdict.Avoided) > 0,
		}
		due = p.reach.Due(now, p.peers(img, (*metaimage.Broker).Available), doubts)
	}
	p.publish(now, img, answered, verdict.Avoided)
	return due
}

func (p *Prober) enter(m mode) {
	if m == p.mode {
		return
	}
	p.mode = m
	p.period++
	p.reach.Suspend()
	p.isolation.Reset()
}

// peers returns the other brokers that match. It omits a broker without this broker's inter-broker
// listener, which is being changed: a failed probe of another listener would prove nothing.
func (p *Prober) peers(img *metaimage.Image, match func(*metaimage.Broker) bool) (ids []int32) {
	for id, b := range img.Brokers() {
		_, listens := b.EndPoint(p.cfg.Listener)
		if id != p.cfg.NodeID && listens && match(b) {
			ids = append(ids, id)
		}
	}
	return ids
}

// address returns the address of a broker's inter-broker listener, or "".
func (p *Prober) address(img *metaimage.Image, broker int32) string {
	b := img.Broker(broker)
	if b == nil {
		return ""
	}
	e, _ := b.EndPoint(p.cfg.Listener)
	return net.JoinHostPort(e.Host, strconv.Itoa(int(e.Port)))
}

// Suspect reports that a request to a broker got no response.
func (p *Prober) Suspect(broker int32) {
	p.mu.Lock()
	defer p.mu.Unlock()
	if !slices.Contains(p.suspects, broker) {
		p.suspects = append(p.suspects, broker)
	}
}

// SetVerdict records the active controller's part of a heartbeat.
func (p *Prober) SetVerdict(v peerhealth.Verdict) {
	p.mu.Lock()
	defer p.mu.Unlock()
	p.verdict = v
}

func (p *Prober) takeDoubts() (suspects []int32, verdict peerhealth.Verdict) {
	p.mu.Lock()
	defer p.mu.Unlock()
	suspects = p.suspects
	p.suspects = nil
	return suspects, p.verdict
}

// ControllerSilence returns the time since the last response from an active controller.
func (p *Prober) ControllerSilence() time.Duration {
	answered := p.cfg.Answered()
	return p.cfg.Clock.Mono().Sub(answered)
}

// CutOff reports whether the broker is cut off from the cluster. That ends with the next response from an
// active controller, without waiting for a step.
func (p *Prober) CutOff() bool {
	s := p.Status()
	return s.CutOff && p.cfg.Answered() == s.Answered
}
