package harness

import (
	"fmt"
	"maps"
	"reflect"
	"slices"

	"github.com/moldau/moldau/sim/internal/actor"
	"github.com/moldau/moldau/sim/internal/draws"
	"github.com/moldau/moldau/sim/internal/setup"
	"github.com/moldau/moldau/sim/internal/world"
)

func (r *run) summary() setup.Summary {
	s := setup.Summary{Cluster: describeNodes(r.plan.Nodes), Features: r.plan.features(), Clients: describeActors(r.actors), Faults: r.plan.Faults.Names()}
	for _, t := range r.plan.Topics {
		s.Topics = append(s.Topics, fmt.Sprintf("%s (%s, durability %s)", t.Name, counted(int(t.Partitions), "partition"), t.Durability))
	}
	if r.plan.Script != nil {
		s.Faults = append(s.Faults, "the scenario's script")
	}
	if r.losses.anyPowerLoss() && !slices.Contains(s.Faults, "power") {
		s.Faults = append(s.Faults, "power (as a part of another fault)")
	}
	s.ChecksOff = r.checksOff()
	if c := r.plan.Generated; c != nil {
		s.Offered, s.Features, s.Settings = c.Offered, c.effective(r.effects()), c.Settings
	}
	return s
}

func (r *run) checksOff() (names []string) {
	if r.o.Checks.NoBeliefs {
		names = append(names, "beliefs")
	}
	if r.causes == nil {
		names = append(names, "causes")
	}
	if !r.plan.deadlines {
		names = append(names, "deadlines")
	}
	return names
}

func describeNodes(nodes []world.NodeConfig) string {
	var brokers, controllers int
	for _, n := range nodes {
		if n.Roles != world.ControllerOnly {
			brokers++
		}
		if n.Roles != world.BrokerOnly {
			controllers++
		}
	}
	return fmt.Sprintf("%s (%s, %s)", counted(len(nodes), "node"), counted(brokers, "broker"), counted(controllers, "controller"))
}

// features names the optional features of the brokers that the plan's nodes and topics use.
func (p *Plan) features() (names []string) {
	note := func(name string, used bool) {
		if used && !slices.Contains(names, name) {
			names = append(names, name)
		}
	}
	note("encryption", p.Secrets != nil)
	for _, n := range p.Nodes {
		note("backup", draws.HasProperty(n.Own, "moldau.backup.enable"))
		note("several log directories", len(n.LogDirs) > 1)
	}
	for _, t := range p.Topics {
		note("replication", t.Replicas > 1)
		note("unclean elections", t.Unclean)
		note("retention", t.RetentionMs > 0 || t.RetentionBytes > 0)
		note("compaction", t.Compacted)
		note("transactions", t.Transactional)
		note("tiered storage", t.Tiered())
		note("log append time", t.AppendTime)
	}
	return names
}

// describeActors counts the actors of each type.
func describeActors(actors []actor.Actor) (list []string) {
	counts := map[string]int{}
	for _, a := range actors {
		counts[reflect.Indirect(reflect.ValueOf(a)).Type().Name()]++
	}
	for _, name := range slices.Sorted(maps.Keys(counts)) {
		list = append(list, fmt.Sprintf("%d × %s", counts[name], name))
	}
	return list
}

func counted(n int, noun string) string {
	if n != 1 {
		noun += "s"
	}
	return fmt.Sprintf("%d %s", n, noun)
}
