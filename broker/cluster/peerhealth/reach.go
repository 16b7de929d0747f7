package peerhealth

import (
	"errors"
	"slices"
	"time"

	"github.com/moldau/moldau/clock"
)

const (
	// unreachableAfter is how long all probes of a peer must fail. It exceeds the timeout of one probe,
	// so that a single lost packet has no effect.
	unreachableAfter = 1500 * time.Millisecond
	// recoveryProbes is the number of consecutive successes after which a peer is reachable again.
	recoveryProbes = 3
	// failingInterval, suspectInterval and surveyInterval separate the starts of two probes of a peer.
	failingInterval = 250 * time.Millisecond
	suspectInterval = time.Second
	surveyInterval  = 10 * time.Second
)

// errStuck replaces the success of a probe, which proves less than the failure of real fetches.
var errStuck = errors.New("it responds to probes, but its responses with records do not arrive")

// reachState is what a broker knows about new connections to a peer.
//
//	unknown ─ success ─► reached ◄── recoveryProbes successes ──┐
//	   └─ failure ─► failing ─ failures for unreachableAfter ─► unreachable
type reachState int8

const (
	unknown reachState = iota
	reached
	failing
	unreachable
)

type peer struct {
	id        int32
	state     reachState
	probing   bool
	stuck     bool       // see Doubts.Stuck
	probedAt  clock.Mono // start of the last probe; valid unless state is unknown
	since     clock.Mono // start of the first failed probe
	successes int        // consecutive, while unreachable
	err       error      // of the last failed probe
}

// Reach tracks which peers a broker can reach. It requests no probes while nothing is suspect, so a
// healthy cluster has no additional connections.
type Reach struct {
	peers []peer
}

// Doubts are the reasons to probe peers.
type Doubts struct {
	// Suspects are the peers that do not respond to the broker's own requests.
	Suspects []int32
	// Stuck are the peers from which this broker repeatedly fails to fetch. No probe of them succeeds.
	Stuck []int32
	// Survey is set while the controller needs to know about all peers.
	Survey bool
}

// Due returns the peers to probe now. The caller must call Probed for each. available lists the other
// brokers that are in service. The rest are forgotten, because the controller has already dealt with them.
func (r *Reach) Due(now clock.Mono, available []int32, doubts Doubts) (due []int32) {
	before := *r
	r.peers = make([]peer, len(available))
	for i, id := range available {
		p := &r.peers[i]
		p.id = id
		if old := before.find(id); old != nil {
			*p = *old
		}
		p.stuck = slices.Contains(doubts.Stuck, id)
		interval, needed := p.interval(doubts)
		if p.probing || p.state != unknown && now < p.probedAt.Add(interval) {
			continue
		}
		if !needed {
			p.state = unknown // the last success is too old
			continue
		}
		p.probing = true
		p.probedAt = now
		due = append(due, id)
	}
	return due
}

// interval returns the time between probes of the peer, and whether it needs any.
func (p *peer) interval(doubts Doubts) (d time.Duration, needed bool) {
	switch {
	case p.state == failing:
		return failingInterval, true
	case p.state == unreachable, p.stuck, slices.Contains(doubts.Suspects, p.id):
		return suspectInterval, true
	}
	return surveyInterval, doubts.Survey
}

func (r *Reach) find(id int32) *peer {
	i := slices.IndexFunc(r.peers, func(p peer) bool { return p.id == id })
	if i < 0 {
		return nil
	}
	return &r.peers[i]
}

// Probed records the result of a probe.
func (r *Reach) Probed(now clock.Mono, id int32, err error) {
	p := r.find(id)
	if p == nil || !p.probing {
		return
	}
	p.probing = false
	if err == nil && p.stuck {
		err = errStuck
	}
	if err == nil {
		p.succeed()
		return
	}
	p.err = err
	p.successes = 0
	switch {
	case p.state == unknown, p.state == reached:
		p.state = failing
		p.since = p.probedAt
	case now.Sub(p.since) >= unreachableAfter:
		p.state = unreachable
	}
}

func (p *peer) succeed() {
	p.successes++
	if p.state != unreachable || p.successes >= recoveryProbes {
		p.state = reached
	}
}

// Suspend discards the probes in progress and all results except the unreachable peers. Call it while
// the broker has no controller: its probes then probably fail because of its own network.
func (r *Reach) Suspend() {
	r.peers = slices.DeleteFunc(r.peers, func(p peer) bool { return p.state != unreachable })
	for i := range r.peers {
		r.peers[i].probing = false
	}
}

// Reached returns the peers whose recent probes have succeeded.
func (r *Reach) Reached() (ids []int32) {
	for _, p := range r.peers {
		if p.state == reached {
			ids = append(ids, p.id)
		}
	}
	return ids
}

// Failure describes a peer that is unreachable.
type Failure struct {
	Broker int32
	Since  clock.Mono
	Err    error
}

// Failures returns the unreachable peers.
func (r *Reach) Failures() (list []Failure) {
	for _, p := range r.peers {
		if p.state == unreachable {
			list = append(list, Failure{Broker: p.id, Since: p.since, Err: p.err})
		}
	}
	return list
}
