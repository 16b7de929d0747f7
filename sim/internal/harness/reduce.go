package harness

import (
	"fmt"
	"math/rand/v2"
	"slices"
	"strconv"
	"strings"
	"time"

	"github.com/moldau/moldau/broker/config"
	"github.com/moldau/moldau/sim/internal/replay"
	"github.com/moldau/moldau/sim/internal/world"
)

// reduce applies Options.Reduction to the plan.
func (r *run) reduce() error {
	for _, round := range r.o.Reduction.Rounds {
		if !round.Scripted() && !slices.Contains(r.plan.Faults.Names(), round.Track) {
			return fmt.Errorf("rounds: the run does not have the fault %q; its faults are %v", round.Track, r.plan.Faults.Names())
		}
	}
	if n := r.o.Reduction.Nodes; n > 0 && n < len(r.plan.Nodes) {
		return r.plan.keepNodes(n)
	}
	return nil
}

// keepNodes removes all nodes except the first n. It lowers the replication settings to the number
// of remaining brokers.
func (p *Plan) keepNodes(n int) error {
	removed, brokers := p.Nodes[n:], 0
	p.Nodes = p.Nodes[:n]
	for _, node := range p.Nodes {
		if node.Roles != world.ControllerOnly {
			brokers++
		}
	}
	if brokers == 0 || p.Later > 0 {
		return fmt.Errorf("nodes=%d: the scenario needs more nodes", n)
	}
	for i := range p.Nodes {
		own := slices.Clone(p.Nodes[i].Own)
		for k := range own {
			own[k].Value = reducedValue(own[k], removed, brokers)
		}
		p.Nodes[i].Own = own
	}
	for i := range p.Topics {
		t := &p.Topics[i]
		t.Replicas, t.MinInsync = min(t.Replicas, int16(brokers)), min(t.MinInsync, brokers)
	}
	return nil
}

// reducedValue returns the value of a property in a cluster without the removed nodes.
func reducedValue(p config.Property, removed []world.NodeConfig, brokers int) string {
	switch {
	case p.Name == "controller.quorum.voters" || p.Name == "controller.quorum.bootstrap.servers":
		return strings.Join(slices.DeleteFunc(strings.Split(p.Value, ","), func(address string) bool {
			return slices.ContainsFunc(removed, func(n world.NodeConfig) bool { return strings.Contains(address, fmt.Sprintf("n%d:", n.ID)) })
		}), ",")
	case strings.HasSuffix(p.Name, "replication.factor") || strings.HasSuffix(p.Name, "min.isr") || p.Name == "min.insync.replicas":
		if count, err := strconv.Atoi(p.Value); err == nil {
			return strconv.Itoa(min(count, brokers))
		}
	}
	return p.Value
}

// idle reports whether a client does not run.
func (r *run) idle(host string) bool { return slices.Contains(r.o.Reduction.Idle, host) }

// checkIdle returns an error if an idle client does not exist.
func (r *run) checkIdle() error {
	for _, host := range r.o.Reduction.Idle {
		if !slices.Contains(r.hosts, host) {
			return broken("idle: unknown client %q; the clients are %v", host, r.hosts)
		}
	}
	return nil
}

// running returns the hosts of the recorded clients that run.
func (r *run) running() []string { return slices.DeleteFunc(slices.Clone(r.hosts), r.idle) }

// startSchedule creates the schedule of the faults and scripts, which end when stop is closed.
func (r *run) startSchedule(stop <-chan struct{}) {
	now := r.watch.Latest
	if r.o.Reduction.Fixed {
		now = r.watch.Now // such a run differs from the seed's own run anyway
	}
	began := now()
	r.record.Began, r.record.Clients, r.record.Nodes = began.Sub(r.origin), r.running(), len(r.plan.Nodes)
	r.schedule = &replay.Schedule{
		Now:       func() time.Duration { return now().Sub(began) },
		Sleep:     func(d time.Duration) bool { return r.world.Sleep(d, stop) },
		Reduction: r.o.Reduction,
		Journal:   r.o.Rounds,
	}
	r.schedule.Start(r.record)
}

// play gives the stage its own track and random stream.
func (s *Stage) play(name string, stream func(name string) *rand.Rand) *Stage {
	s.track = s.schedule.Track(name, func() *rand.Rand { return stream(name) })
	s.Rand = s.track.Rand
	return s
}

// Next waits for the next round of the script's main loop. It returns false if the run ends first.
// Shrinking can remove each round.
func (s *Stage) Next(wait time.Duration) bool { return s.track.Next(wait) }

// perform runs a script, and ends its last round.
func (s *Stage) perform(script func(*Stage)) {
	script(s)
	s.track.End()
}
