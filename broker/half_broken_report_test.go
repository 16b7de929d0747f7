package broker_test

import (
	"fmt"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/prometheus/client_golang/prometheus"

	"github.com/moldau/moldau/broker/config"
	"github.com/moldau/moldau/broker/observe"
	"github.com/moldau/moldau/clock/sysclock"
	"github.com/moldau/moldau/disk/faultfs"
	"github.com/moldau/moldau/internal/protocol/healthapi"
)

// report returns what a node tells operators about its host.
func (c *halfBroken) report(id int32) healthapi.Host {
	var s observe.Snapshot
	c.nodes[id].broker.Snapshot(&s)
	return s.Host
}

// hostMetrics need a half-broken cluster, and are covered in this file.
var hostMetrics = []string{"moldau_unreachable_brokers", "moldau_unreachable_controllers", "moldau_broker_avoided", "moldau_broker_cut_off", "moldau_broker_demoted"}

// wantGauge checks the sum of a node's gauge over all labels.
func (c *halfBroken) wantGauge(id int32, name string, want float64) {
	c.t.Helper()
	registry := prometheus.NewRegistry()
	registry.MustRegister(observe.NewCollector(c.nodes[id].broker, sysclock.New()))
	families, err := registry.Gather()
	got := 0.0
	for _, family := range families {
		for _, m := range family.Metric {
			if family.GetName() == name {
				got += m.GetGauge().GetValue()
			}
		}
	}
	if err != nil || got != want {
		c.t.Errorf("%s of node %d is %v, want %v (%v)", name, id, got, want, err)
	}
}

// wantProblem checks that a node lists a problem, and is ready nevertheless.
func (c *halfBroken) wantProblem(id int32, format string, args ...any) {
	c.t.Helper()
	b := c.nodes[id].broker
	want := fmt.Sprintf(format, args...) + " since "
	listed := slices.ContainsFunc(b.Troubles(), func(p string) bool { return strings.HasPrefix(p, want) && healthapi.IsHostProblem(p) })
	if err := b.Healthy(); err != nil || !listed {
		c.t.Errorf("node %d reports %v and %q, want %q", id, err, b.Troubles(), want)
	}
}

func TestBrokersReportClosedPorts(t *testing.T) {
	withHalfBroken(t, func(c *halfBroken) {
		c.create("t", []int32{c.a, c.b, c.active})
		c.hosts[c.b].block(brokerAddress(c.a), controllerAddress(c.a))
		c.hosts[c.active].block(brokerAddress(c.a), controllerAddress(c.a))
		c.write(c.b, 8*time.Second)
		got := c.report(c.b)
		if len(got.Brokers) != 1 || !got.Brokers[0].Avoided || len(got.Controllers) != 1 || got.Controllers[0].ForMs < 2000 || got.Avoided {
			c.t.Errorf("the follower reports %+v", got)
		}
		c.wantProblem(c.b, "cannot reach broker %d at %s", c.a, brokerAddress(c.a))
		c.wantProblem(c.b, "cannot reach controller %d at %s", c.a, controllerAddress(c.a))
		c.wantProblem(c.a, "avoided as a leader because of broken links")
		c.wantGauge(c.b, "moldau_unreachable_brokers", 1)
		c.wantGauge(c.b, "moldau_unreachable_controllers", 1)
		c.wantGauge(c.a, "moldau_broker_avoided", 1)

		c.hosts[c.a].block(controllerAddress(c.b), controllerAddress(c.active))
		pass(3 * time.Second)
		c.wantProblem(c.a, "cut off from the cluster")
		c.wantGauge(c.a, "moldau_broker_cut_off", 1)

		for _, h := range c.hosts {
			h.block()
		}
		for _, n := range c.nodes {
			c.await("the end of the problems", func() bool { return len(n.broker.Troubles()) == 0 })
		}
		for _, name := range hostMetrics {
			c.wantGauge(c.a, name, 0)
			c.wantGauge(c.b, name, 0)
		}
	})
}

func TestBrokersReportWhetherADemotedBrokerKeepsUp(t *testing.T) {
	withHalfBroken(t, func(c *halfBroken) {
		c.create("t", []int32{c.b, c.a, c.active})
		c.slowDisk(c.a)
		c.write(c.b, 10*time.Second)
		c.wantProblem(c.a, "demoted because of a slow disk")
		c.wantGauge(c.a, "moldau_broker_demoted", 1)
		if got := c.report(c.a); got.Demotion != healthapi.Disk || got.Disk == "" || got.DiskMs < 200 || got.DiskFault {
			c.t.Errorf("the slow node reports %+v", got)
		}
		if got := c.report(c.b); len(got.Behind) > 0 || got.Demotion != "" {
			c.t.Errorf("the leader reports %+v", got)
		}

		repair := c.hosts[c.a].disk.Add(faultfs.Rule{Ops: []faultfs.Op{faultfs.OpSync}, Delay: 10 * time.Second})
		defer repair()
		c.write(c.b, 8*time.Second)
		if own, leader := c.report(c.a), c.report(c.b); !own.DiskFault || !slices.Equal(leader.Behind, []int32{c.a}) {
			c.t.Errorf("the stalled node reports %+v, and the leader %+v", own, leader)
		}
	})
}

// The properties keep elections and ISR changes from ending the stall.
func TestLeaderReportsTheReplicaThatDelaysItsCommits(t *testing.T) {
	withHalfBroken(t, func(c *halfBroken) {
		c.create("t", []int32{c.b, c.a}, "min.insync.replicas=2")
		for _, stalled := range []int32{c.a, c.b} {
			pass(2 * healthapi.StallLimit)
			idle := c.report(c.b).Stalls
			repair := c.hosts[stalled].disk.Add(faultfs.Rule{Ops: []faultfs.Op{faultfs.OpSync}, Delay: 7 * time.Second})
			c.try(c.b)
			early := c.report(c.b).Stalls
			pass(healthapi.StallLimit)
			got := c.report(c.b).Stalls
			repair()
			if len(idle)+len(early) > 0 {
				c.t.Errorf("the leader reports %+v while idle, and %+v after a second", idle, early)
			}
			if len(got) != 1 || got[0].Replica != stalled || got[0].Partitions != 1 {
				c.t.Errorf("with a stalled disk on node %d, the leader reports %+v", stalled, got)
			}
		}
	}, config.Property{Name: "moldau.disk.stall.ms", Value: "60000"},
		config.Property{Name: "replica.lag.time.max.ms", Value: "60000"},
		config.Property{Name: "moldau.demotion.enable", Value: "false"})
}
