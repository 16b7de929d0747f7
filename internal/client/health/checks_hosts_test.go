package health

import (
	"slices"
	"testing"

	"github.com/moldau/moldau/internal/client/admin"
	"github.com/moldau/moldau/internal/protocol/healthapi"
)

// threeNodes returns a healthy cluster. Node 1 is the active controller, and leads the only partition.
func threeNodes() *Facts {
	all := []int32{1, 2, 3}
	f := &Facts{Quorum: &admin.Quorum{LeaderID: 1}, Topics: []Topic{{Name: "t", Partitions: []Partition{{Leader: 1, Replicas: all, ISR: all}}}}}
	for _, node := range all {
		f.Brokers = append(f.Brokers, Broker{ID: node, Report: &healthapi.Node{}, Host: healthapi.Host{Disk: "/data", DiskMs: 2, NetworkMs: 0.3}})
		f.Quorum.Voters = append(f.Quorum.Voters, admin.QuorumReplica{ReplicaID: node, LastFetch: dayMs})
	}
	return f
}

func TestHalfBrokenHosts(t *testing.T) {
	const underReplicated = "under-replicated: Partitions of t are under-replicated."
	toThird := func(address string, avoided bool) []healthapi.Link {
		return []healthapi.Link{{Node: 3, Address: address, ForMs: 3000, Avoided: avoided}}
	}
	shrink := func(f *Facts) { f.Topics[0].Partitions[0].ISR = []int32{1, 2} }
	for _, c := range []struct {
		name   string
		change func(f *Facts, first, second, third *Broker)
		want   []string
	}{
		{"healthy", func(*Facts, *Broker, *Broker, *Broker) {}, nil},
		{"a closed broker port", func(_ *Facts, first, second, _ *Broker) {
			first.Host.Brokers, second.Host.Brokers = toThird("n3:9092", true), toThird("n3:9092", true)
			first.Report.Problems = []string{healthapi.ProblemUnreachable + "broker 3"}
		}, []string{"peer-unreachable: Brokers 1 and 2 cannot reach node 3 at n3:9092, its inter-broker listener. The controller avoids broker 3 as a leader. Its leaderships have moved to other brokers."}},
		{"the source is avoided", func(_ *Facts, first, _, _ *Broker) {
			first.Host.Brokers, first.Host.Avoided = toThird("n3:9092", false), true
		}, []string{"peer-unreachable: Broker 1 cannot reach node 3 at n3:9092, its inter-broker listener. The controller avoids broker 1 as a leader. It still leads 1 partition."}},
		{"a closed controller port", func(f *Facts, _, second, _ *Broker) {
			second.Host.Controllers = toThird("n3:9093", false)
			f.Quorum.Voters[2].LastFetch -= 3000
		}, []string{"controller-unreachable: Broker 2 cannot reach node 3 at n3:9093, its controller listener. Node 1 is the active controller."}},
		{"a link between dedicated controllers", func(f *Facts, _, _, _ *Broker) {
			f.Quorum.Dedicated = healthapi.VoterReports{
				5: {Unreachable: []healthapi.Link{{Node: 6, Address: "n6:9093", ForMs: 3000}, {Node: 7, Address: "n7:9093", ForMs: 3000}}},
				6: {AgeMs: 1000},
				7: {AgeMs: 8000}, // it may be down
			}
		}, []string{"controller-unreachable: Controller 5 cannot reach node 6 at n6:9093, its controller listener."}},
		{"a node is down", func(f *Facts, first, _, third *Broker) {
			first.Host.Brokers, first.Host.Controllers = toThird("n3:9092", false), toThird("n3:9093", false)
			*third = Broker{ID: 3, Fenced: true}
			f.Quorum.Voters[2].LastFetch -= 3000
		}, []string{"broker-down: Broker 3 is not in service. Its disks and its services were not checked."}},
		{"a cut-off broker", func(f *Facts, _, _, third *Broker) {
			*third = Broker{ID: 3, Fenced: true, Host: healthapi.Host{CutOff: true, Controllers: []healthapi.Link{{Node: 1, Address: "n1:9093", ForMs: 3000}}}}
			shrink(f)
		}, []string{
			"broker-cut-off: Broker 3 is running, but is cut off from the cluster. It names no leaders, so that its clients try other brokers. The controller has fenced it. That leaves 1 partition with 2 in-sync replicas.",
			underReplicated,
			"controller-unreachable: Broker 3 cannot reach node 1 at n1:9093, its controller listener. Node 1 is the active controller.",
		}},
		{"a demoted broker", func(f *Facts, _, _, third *Broker) {
			third.Host.Demotion, third.Host.DiskMs = healthapi.Disk, 200
			shrink(f)
		}, []string{
			underReplicated,
			"broker-slow: Broker 3 is demoted because of its slow disk. A sync in /data takes 200 ms. Its leaderships have moved to other brokers. That leaves 1 partition with 2 in-sync replicas.",
		}},
		{"a slow broker that is not demoted", func(_ *Facts, _, _, third *Broker) { third.Host.NetworkMs = 120 }, []string{
			"broker-slow: The network of broker 3 is much slower than that of its peers. A round trip to the nearest controller takes 120 ms. The broker is not demoted, so it delays writes with acks=all.",
		}},
		{"most are slow", func(_ *Facts, _, second, third *Broker) { second.Host.DiskMs, third.Host.DiskMs = 200, 200 }, nil},
		{"the peers send no figures", func(_ *Facts, first, second, third *Broker) {
			first.Host, second.Host, third.Host.DiskMs = healthapi.Host{}, healthapi.Host{}, 200
		}, nil},
	} {
		f := threeNodes()
		c.change(f, &f.Brokers[0], &f.Brokers[1], &f.Brokers[2])
		var got []string
		for _, finding := range Evaluate(f, false).Findings {
			got = append(got, finding.Check+": "+finding.Cause)
		}
		if !slices.Equal(got, c.want) {
			t.Errorf("%s:\n got %q\nwant %q", c.name, got, c.want)
		}
	}
}
