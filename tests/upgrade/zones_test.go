package upgrade

import (
	"context"
	"fmt"
	"path/filepath"
	"slices"
	"strings"
	"testing"

	"github.com/moldau/moldau/internal/testkit/node"
	"github.com/moldau/moldau/internal/testkit/wait"
)

// zonesKind is a cluster in three racks. Its topic has leader racks, and replicates through bundles in the store.
var zonesKind = kind{
	suffix:  "-zones",
	onHosts: true,
	start:   startZones,
	parts:   []part{{since: v05, write: (*system).writeZones, advance: (*system).advanceZones}},
}

// zonesLeader is the broker in the topic's leader rack.
const zonesLeader = 2

func startZones(t *testing.T, at place) *system {
	var members []node.Member
	for i := range node.Nodes {
		data := filepath.Join(at.dir, fmt.Sprint("node-", i+1))
		members = append(members, node.Member{Host: at.network.AddHost(), Binary: at.binary, Data: data})
	}
	store := "moldau.store.url=file://" + filepath.Join(at.dir, "store")
	cluster := node.NewOnHosts(t, members, append(node.SetFlags(nodeProperties...), node.SetFlags(store)...)...)
	for id := int32(1); id <= node.Nodes; id++ {
		cluster.Set(id, node.SetFlags("broker.rack="+node.Rack(id))...)
	}
	must(t, cluster.Restart(1, 2, 3))
	ctx, cancel := context.WithTimeout(t.Context(), timeout)
	t.Cleanup(cancel)
	return &system{t: t, ctx: ctx, dir: at.dir, binary: at.binary, node: cluster.Node(1), cluster: cluster}
}

func (s *system) writeZones() {
	s.run("", "config alter broker -c moldau.replication.path=store")
	s.await("topic create events -r 3 --if-not-exists -c moldau.leader.racks="+node.Rack(zonesLeader), "")
	s.advanceZones(0)
}

// advanceZones writes until the leader has sent records through the store.
func (s *system) advanceZones(round int) {
	s.expect("config describe topic events --all", "moldau.replication.path store")
	client := s.client()
	must(s.t, wait.Until(s.ctx, func() error {
		_, elected := s.try("", "topic elect events") // it fails until the preferred replica is in sync
		leader, err := node.Leader(s.ctx, client, "events", 0)
		return wait.Expect(leader == zonesLeader, "the leader is %d: %v, %v", leader, elected, err)
	}))
	s.run(fmt.Sprintln("round", round), "produce events")
	before := s.newestBundle()
	must(s.t, wait.Until(s.ctx, func() error {
		s.run(strings.Repeat(".", 1000)+"\n", "produce events -z none") // small appends use the network
		return wait.Expect(s.newestBundle() > before, "the leader uploads no bundles")
	}))

	var want []string
	for i := range round + 1 {
		want = append(want, fmt.Sprint("round ", i))
	}
	got := strings.Join(strings.Fields(strings.ReplaceAll(s.run("", "consume events -e"), ".", "")), " ")
	if got != strings.Join(want, " ") {
		s.t.Errorf("the topic has %q, want %q", got, want)
	}
	s.await("topic verify events", "")
}

// newestBundle returns the last name of the leader's bundles, which start with their time, or "".
func (s *system) newestBundle() string {
	return slices.Max(append(s.glob(fmt.Sprint("store/*/bundles/", zonesLeader, "/*")), ""))
}
