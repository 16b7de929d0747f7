// Package policy decides which tasks the balancer starts and stops. It is pure: the engine passes it
// the time, the cluster and the shared state.
package policy

import (
	"fmt"
	"maps"
	"regexp"
	"slices"
	"time"

	"github.com/moldau/moldau/internal/client/balance"
)

// Config holds the settings of the policy.
type Config struct {
	ProposeOnly bool
	Actions     []Kind // the findings to look for
	// Windows limits automatic tasks, except those of the kinds in Exempt. Empty means always.
	Windows []Window
	Exempt  []Kind
	Zone    *time.Location
	// DeadAfter is how long a broker must be offline before its replicas are replaced. NewAfter is
	// how long an empty broker must be in service before it is filled.
	DeadAfter, NewAfter time.Duration
	// Backoff is the pause of automatic tasks after a task has failed or a user has canceled it.
	Backoff time.Duration
	// RemovedFor and DemotedFor are how long a removal or a demotion by a user applies.
	RemovedFor, DemotedFor time.Duration
	Planner                balance.Options
	Excluded               *regexp.Regexp // the topics that never move; may be nil
}

// View is the cluster as one instance sees it.
type View struct {
	Cluster     balance.Cluster
	Reassigning int
	// Steady holds how long the instance has seen each broker continuously online or offline.
	Steady map[int32]time.Duration
}

// Next returns the view after a sample. elapsed is the time since the previous sample.
func (v View) Next(c balance.Cluster, reassigning int, elapsed time.Duration) View {
	next := View{c, reassigning, map[int32]time.Duration{}}
	for _, b := range c.Brokers {
		if slices.ContainsFunc(v.Cluster.Brokers, func(was balance.Broker) bool { return was.ID == b.ID && was.Offline == b.Offline }) {
			next.Steady[b.ID] = v.Steady[b.ID] + elapsed
		}
	}
	return next
}

// Maintenance returns the new value of State.Maintenance. An offline broker cannot report its mark,
// so it keeps its previous state.
func (v View) Maintenance(s State) (ids []int32) {
	for _, b := range v.Cluster.Brokers {
		if b.Demoted || b.Offline && slices.Contains(s.Maintenance, b.ID) {
			ids = append(ids, b.ID)
		}
	}
	return ids
}

// Dead returns the brokers that a running task must not wait for, because the task would delay the
// replacement of their replicas.
func (c *Config) Dead(v View, s State) (ids []int32) {
	for _, b := range v.Cluster.Brokers {
		if b.Offline && c.expired(b.ID, v, s) && !c.ProposeOnly && slices.Contains(c.Actions, DeadBroker) {
			ids = append(ids, b.ID)
		}
	}
	return ids
}

// expired reports whether an offline broker counts as dead.
func (c *Config) expired(id int32, v View, s State) bool {
	return v.Steady[id] >= c.DeadAfter && !slices.Contains(s.Maintenance, id)
}

// Removed returns the brokers that a user has removed recently.
func (c *Config) Removed(s State, nowMs int64) []int32 {
	return recent(s.RemovedMs, nowMs, c.RemovedFor)
}

// Demoted returns the brokers that a user has demoted recently.
func (c *Config) Demoted(s State, nowMs int64) []int32 {
	return recent(s.DemotedMs, nowMs, c.DemotedFor)
}

func recent(times map[int32]int64, nowMs int64, within time.Duration) []int32 {
	ids := []int32{}
	for _, id := range slices.Sorted(maps.Keys(times)) {
		if nowMs-times[id] < within.Milliseconds() {
			ids = append(ids, id)
		}
	}
	return ids
}

// Restrict returns the cluster with the excluded topics fixed, the removed brokers cordoned and the
// demoted brokers marked. excluded may be nil.
func Restrict(c balance.Cluster, excluded *regexp.Regexp, removed, demoted []int32) balance.Cluster {
	c.Brokers = slices.Clone(c.Brokers)
	for i := range c.Brokers {
		b := &c.Brokers[i]
		b.Cordoned, b.Demoted = b.Cordoned || slices.Contains(removed, b.ID), b.Demoted || slices.Contains(demoted, b.ID)
	}
	if excluded == nil {
		return c
	}
	return c.Fix(func(p *balance.Partition) bool { return excluded.MatchString(p.Topic) })
}

// CheckDemotion returns an error if only the given brokers are in the leader racks of a partition. A demotion
// reorders the replicas, which the controller would ignore for that partition.
func CheckDemotion(c balance.Cluster, ids []int32) error {
	for i := range c.Partitions {
		p := &c.Partitions[i]
		favored := c.InLeaderRacks(p)
		hasSuccessor := slices.ContainsFunc(favored, func(id int32) bool { return !slices.Contains(ids, id) })
		if !p.Fixed && !hasSuccessor && slices.Contains(favored, p.Leader) {
			return fmt.Errorf("the leader racks of topic %s keep partition %d on broker %d: run moldau broker maintenance %[3]d instead", p.Topic, p.Partition, p.Leader)
		}
	}
	return nil
}

// Restricted returns the cluster on which automatic tasks are planned.
func (c *Config) Restricted(v View, s State, nowMs int64) balance.Cluster {
	return Restrict(v.Cluster, c.Excluded, c.Removed(s, nowMs), c.Demoted(s, nowMs))
}

// Wait returns the reason why the task for a finding must not start yet, or "". It does not
// consider a running task.
func (c *Config) Wait(f Finding, v View, s State, nowMs int64) string {
	switch {
	case len(f.Moves) == 0:
		return "no move helps"
	case c.ProposeOnly:
		return "the balancer only proposes"
	case !c.open(f.Kind, nowMs):
		return "the time window is closed"
	case c.backingOff(s, nowMs):
		return "the previous task failed or was canceled a short time ago"
	case f.Kind.urgent():
		return ""
	case v.Reassigning > 0:
		return "other partitions are being reassigned"
	case slices.ContainsFunc(v.Cluster.Loads(), func(l balance.Load) bool { return l.Offline && l.Replicas > 0 }):
		return "a broker is offline"
	}
	return ""
}

func (c *Config) backingOff(s State, nowMs int64) bool {
	if len(s.History) == 0 {
		return false
	}
	last := s.History[0]
	since := (time.Duration(nowMs-last.EndMs) * time.Millisecond).Abs() // another instance's clock may be ahead
	return (last.Outcome == Failed || last.Stop == Cancel) && since < c.Backoff
}

// Choose returns the most urgent finding whose task may start, or nil.
func (c *Config) Choose(findings []Finding, v View, s State, nowMs int64) *Finding {
	for i, f := range findings {
		if c.Wait(f, v, s, nowMs) == "" {
			return &findings[i]
		}
	}
	return nil
}

// Interrupt returns the reason why the running task must start no further moves, or "". It never
// interrupts a task that a user has requested.
func (c *Config) Interrupt(findings []Finding, v View, s State, nowMs int64) string {
	t := s.Task
	switch {
	case t == nil || !t.Automatic || t.Stop != "":
		return ""
	case c.ProposeOnly:
		return "the balancer only proposes"
	case !c.open(t.Kind, nowMs):
		return "the time window has closed"
	case t.Kind == DeadBroker && !slices.ContainsFunc(v.Cluster.Brokers, func(b balance.Broker) bool { return b.Offline && slices.Contains(t.Brokers, b.ID) }) &&
		slices.ContainsFunc(v.Cluster.Brokers, func(b balance.Broker) bool { return slices.Contains(t.Brokers, b.ID) }):
		return "the broker is back in service"
	}
	if next := c.Choose(findings, v, s, nowMs); next != nil && next.Kind.urgent() && !t.Kind.urgent() {
		return next.Reason
	}
	return ""
}
