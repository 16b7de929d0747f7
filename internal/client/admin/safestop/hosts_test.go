package safestop

import (
	"strings"
	"testing"

	"github.com/moldau/moldau/internal/protocol/healthapi"
)

// Node 1 is to be stopped.
func TestCheckWithHalfBrokenHosts(t *testing.T) {
	const remedy = "broker 3 is demoted because of its slow disk, and does not keep up: repair its host, or set moldau.demotion.enable=false for broker 3"
	all, two := []int32{1, 2, 3}, []int32{1, 2}
	demoted := healthapi.Host{Demotion: healthapi.Disk}
	to := func(node int32) []healthapi.Link { return []healthapi.Link{{Node: node, Address: "n:1"}} }
	for _, c := range []struct {
		name         string
		running, isr []int32
		minISR       int
		hosts        Hosts
		want         string // a part of the reason, or empty if the node is safe to stop
	}{
		{"a demoted broker keeps up", all, two, 2, Hosts{1: {}, 2: {}, 3: demoted}, ""},
		{"it is behind", all, two, 2, Hosts{1: {}, 2: {Behind: []int32{3}}, 3: demoted}, remedy},
		{"a leader sends no report", all, two, 2, Hosts{1: {}, 3: demoted}, remedy},
		{"its disk is stalled", all, two, 2, Hosts{1: {}, 2: {}, 3: {Demotion: healthapi.Disk, DiskFault: true}}, remedy},
		{"it has a broken link", all, two, 2, Hosts{1: {}, 2: {}, 3: {Demotion: healthapi.Disk, Brokers: to(1)}}, remedy},
		{"the shutdown would not wait for it", []int32{1, 3}, two, 1, Hosts{1: {}, 2: {}, 3: demoted}, "0 in-sync replicas"},
		{"it is only catching up", all, two, 2, Hosts{1: {}, 2: {}, 3: {}}, "1 in-sync replicas"},
		{"one remaining replica can lead", all, all, 2, Hosts{2: {Brokers: to(3)}}, ""},
		{"the remaining replicas are separated", all, all, 2, Hosts{2: {Brokers: to(3)}, 3: {Brokers: to(2)}}, "needs 2; node 3 cannot reach node 2 at n:1"},
		{"the remaining voters are separated", all, all, 2, Hosts{2: {Controllers: to(3)}, 3: {Controllers: to(2)}}, "voters and needs 2; node 2 cannot reach node 3"},
		{"the node itself is unreachable", all, all, 2, Hosts{2: {Brokers: to(1), Controllers: to(1)}, 3: {Brokers: to(1), Controllers: to(1)}}, ""},
	} {
		got := Check(Cluster{c.running, []Voter{{1, true}, {2, true}, {3, true}}, []Partition{{"t", 0, all, c.isr, c.minISR}}, c.hosts}, 1)
		if (len(got) == 0) != (c.want == "") || len(got) > 0 && (!strings.Contains(got[0].Reason, c.want) || got[0].Permanent) {
			t.Errorf("%s: %+v", c.name, got)
		}
	}
}
