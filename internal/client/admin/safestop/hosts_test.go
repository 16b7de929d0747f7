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
		partitions := []Partition{{"t", 0, all, c.isr, c.minISR}}
		got := Check(Cluster{c.running, voters(true, true, true), partitions, c.hosts}, 1)
		if (len(got) == 0) != (c.want == "") || len(got) > 0 && (!strings.Contains(got[0].Reason, c.want) || got[0].Permanent) {
			t.Errorf("%s: %+v", c.name, got)
		}
	}
}

// voters returns voters whose IDs count from 1.
func voters(caughtUp ...bool) (list []Voter) {
	for i, ok := range caughtUp {
		list = append(list, Voter{ID: int32(i + 1), CaughtUp: ok})
	}
	return list
}

// Node 1 is to be stopped, and node 3 has the fault.
func TestRemainingVotersMustBeAbleToElect(t *testing.T) {
	toSecond := func(err string) []healthapi.Link { return []healthapi.Link{{Node: 2, Address: "n:1", Error: err}} }
	for _, c := range []struct {
		third healthapi.Host
		want  string // the end of the reason, or empty if the node is safe to stop
	}{
		{healthapi.Host{Demotion: healthapi.Disk, DiskMs: 1010}, ""},
		{healthapi.Host{Demotion: healthapi.Network, NetworkMs: 1010}, ""},
		{healthapi.Host{DiskFault: true}, ""}, // another log directory is offline
		{healthapi.Host{Disk: "/d", DiskMs: 3000}, "voter 3 is too slow for an election: a sync in /d takes 3000 ms"},
		{healthapi.Host{NetworkMs: 2000}, "voter 3 is too slow for an election: a round trip takes 2000 ms"},
		{healthapi.Host{DiskStalled: true}, "voter 3 has a stalled disk"},
		{healthapi.Host{Controllers: toSecond("i/o timeout")}, "node 3 cannot reach node 2 at n:1"},
		{healthapi.Host{Controllers: toSecond("TLS handshake: i/o timeout")}, "at n:1: check the MTU"},
	} {
		cluster := Cluster{Voters: voters(true, true, true), Hosts: Hosts{3: c.third}}
		var reason string
		for _, o := range Check(cluster, 1) {
			reason += o.Reason
		}
		if (reason == "") != (c.want == "") || !strings.HasSuffix(reason, c.want) {
			t.Errorf("%+v: %q", c.third, reason)
		}
		got := Check(cluster, 3)
		if len(got) > 0 {
			t.Errorf("%+v: the faulty node is not safe to stop: %+v", c.third, got)
		}
	}
	emptied := Cluster{Voters: voters(true, true, true)}
	emptied.Voters[2].Emptied = true
	got := Check(emptied, 1)
	if len(got) != 1 || !strings.HasSuffix(got[0].Reason, "moldau cluster quorum replace 3") {
		t.Errorf("an emptied voter: %+v", got)
	}
}
