package policy

import (
	"cmp"
	"fmt"
	"slices"
	"strconv"
	"strings"
	"time"

	"github.com/moldau/moldau/internal/client/balance"
	"github.com/moldau/moldau/internal/client/balance/moves"
)

const (
	// deadShareMax is the share of the brokers that may be dead for their replicas to be replaced.
	// More dead brokers indicate an outage, and their data would overload the remaining brokers.
	deadShareMax = 0.4
	// reliefMargin is how far below the disk limit a full disk is brought, so that it does not reach
	// the limit again immediately.
	reliefMargin = 0.05
	// newShare is the share of the average number of replicas below which a broker counts as new.
	newShare = 0.5
	// imbalanceFactor is the multiple of the tolerance beyond which a cluster counts as unbalanced.
	imbalanceFactor = 2
)

// Finding is a problem of the cluster, with the plan that solves it.
type Finding struct {
	Kind    Kind
	Reason  string
	Brokers []int32
	Plan    balance.Plan
	Moves   []moves.Move // the moves of Plan, or moves between log directories
	// Blocked explains why the moves do not solve the problem completely. It is empty if they do.
	Blocked string
}

// Findings returns the problems of a cluster, most urgent first.
func (c *Config) Findings(v View, s State, nowMs int64) (findings []Finding) {
	cluster := c.Restricted(v, s, nowMs)
	loads := cluster.Loads()
	for _, kind := range Kinds() {
		if !slices.Contains(c.Actions, kind) {
			continue
		}
		var f *Finding
		switch kind {
		case DeadBroker:
			f = c.deadBrokers(cluster, loads, v, s)
		case FullDisk:
			f = c.fullDisks(cluster, loads)
		case NewBroker:
			f = c.newBrokers(cluster, loads, v, s)
		case Imbalance:
			f = c.imbalance(cluster)
		}
		if f != nil {
			f.Kind = kind
			findings = append(findings, *f)
		}
	}
	return findings
}

// planned returns a finding with a plan. It is blocked if the plan violates one of the goals.
func planned(reason string, brokers []int32, plan balance.Plan, goals ...balance.Goal) *Finding {
	f := &Finding{Reason: reason, Brokers: brokers, Plan: plan, Moves: plan.ForExecutor()}
	if err := plan.Err(goals...); err != nil {
		f.Blocked = err.Error()
	}
	return f
}

// idle returns a plan without moves.
func idle(loads []balance.Load) balance.Plan {
	return balance.Plan{Moves: []balance.Move{}, Unmet: []balance.Unmet{}, Before: loads, After: loads}
}

// subject returns "broker 1 is" or "brokers 1, 2 are".
func subject(ids []int32) string {
	names := make([]string, len(ids))
	for i, id := range ids {
		names[i] = strconv.Itoa(int(id))
	}
	if len(ids) == 1 {
		return "broker " + names[0] + " is"
	}
	return "brokers " + strings.Join(names, ", ") + " are"
}

func (c *Config) deadBrokers(cluster balance.Cluster, loads []balance.Load, v View, s State) *Finding {
	var dead []int32
	offline, total := 0, 0
	for _, l := range loads {
		if l.Offline && l.Replicas == 0 {
			continue
		}
		if total++; l.Offline {
			offline++
		}
		if l.Offline && c.expired(l.ID, v, s) {
			dead = append(dead, l.ID)
		}
	}
	if len(dead) == 0 {
		return nil
	}
	reason := fmt.Sprintf("%s offline for more than %v", subject(dead), c.DeadAfter.Round(time.Second))
	if float64(offline) > deadShareMax*float64(total) {
		blocked := fmt.Sprintf("%d of %d brokers are offline, which is too many to replace automatically", offline, total)
		return &Finding{Reason: reason, Brokers: dead, Plan: idle(loads), Blocked: blocked}
	}
	cluster, _ = cluster.Only(dead).Mark(dead, func(b *balance.Broker) { b.Drain = true }) // the brokers exist
	o := c.Planner
	o.HardOnly = true
	return planned(reason, dead, balance.Compute(cluster, o), balance.Drain)
}

// fullDisks first moves replicas between the log directories of a broker, because that needs no network.
func (c *Config) fullDisks(cluster balance.Cluster, loads []balance.Load) *Finding {
	limit := cmp.Or(c.Planner.DiskLimit, balance.DefaultDiskLimit)
	target := max(limit-reliefMargin, limit/2)
	var full []int32
	for _, d := range cluster.Dirs {
		if d.Use() > limit && len(d.Partitions) > 0 {
			full = union(full, []int32{d.Broker})
		}
	}
	if len(full) == 0 {
		return nil
	}
	reason := fmt.Sprintf("%s using more than %.0f%% of a disk", subject(full), 100*limit)
	if list := cluster.RelieveDirs(limit, target); len(list) > 0 {
		return &Finding{Reason: reason, Brokers: full, Plan: idle(loads), Moves: list}
	}
	o := c.Planner
	o.HardOnly, o.DiskLimit = true, target
	plan := balance.Compute(cluster.Only(full), o)
	if plan.Err(balance.Capacity) != nil { // the margin is optional
		o.DiskLimit = limit
		plan = balance.Compute(cluster.Only(full), o)
	}
	f := planned(reason, full, plan, balance.Capacity)
	if len(f.Moves) == 0 && f.Blocked == "" {
		f.Blocked = "no other log directory of the broker has room for a replica"
	}
	return f
}

func (c *Config) newBrokers(cluster balance.Cluster, loads []balance.Load, v View, s State) *Finding {
	loads = slices.DeleteFunc(slices.Clone(loads), func(l balance.Load) bool { return l.Offline || l.Cordoned || l.Impaired })
	mean := 0.0
	for _, l := range loads {
		mean += float64(l.Replicas) / float64(len(loads))
	}
	var fresh []int32
	for _, l := range loads {
		if !l.Demoted && v.Steady[l.ID] >= c.NewAfter && (float64(l.Replicas) < newShare*mean || slices.Contains(s.Filling, l.ID)) {
			fresh = append(fresh, l.ID)
		}
	}
	if len(fresh) == 0 {
		return nil
	}
	o := c.Planner
	o.Destinations = fresh
	if plan := balance.Compute(cluster, o); plan.Copies() > 0 {
		return planned(subject(fresh)+" new or nearly empty", fresh, plan)
	}
	return nil
}

func (c *Config) imbalance(cluster balance.Cluster) *Finding {
	loose := c.Planner
	loose.Tolerance = imbalanceFactor * cmp.Or(loose.Tolerance, balance.DefaultTolerance)
	violated := balance.Violations(cluster, loose)
	if len(violated) == 0 || len(balance.Compute(cluster, loose).Moves) == 0 {
		return nil
	}
	if plan := balance.Compute(cluster, c.Planner); len(plan.Moves) > 0 {
		return planned(fmt.Sprintf("the cluster violates the goals %v", violated), nil, plan)
	}
	return nil
}
