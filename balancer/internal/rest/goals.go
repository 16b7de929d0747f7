package rest

import (
	"math"
	"slices"
	"strings"

	"github.com/moldau/moldau/internal/client/balance"
)

// goalName relates a goal of Cruise Control to a goal of the planner.
type goalName struct {
	name string
	goal balance.Goal
}

// reportedGoals holds the names under which responses report the planner's goals, in order of priority.
var reportedGoals = [...]goalName{
	{"RackAwareDistributionGoal", balance.Racks}, {"DiskCapacityGoal", balance.Capacity}, {"ReplicaDistributionGoal", balance.Replicas},
	{"DiskUsageDistributionGoal", balance.Disk}, {"NetworkInboundUsageDistributionGoal", balance.NetworkIn},
	{"NetworkOutboundUsageDistributionGoal", balance.NetworkOut}, {"TopicReplicaDistributionGoal", balance.Topics}, {"LeaderReplicaDistributionGoal", balance.Leaders},
}

// otherGoals holds the other names that requests may use. The goals without a counterpart are in
// Cruise Control's default list. They need figures that the Kafka protocol does not report.
var otherGoals = [...]goalName{
	{"RackAwareGoal", balance.Racks}, {"KafkaAssignerEvenRackAwareGoal", balance.Replicas}, {"KafkaAssignerDiskUsageDistributionGoal", balance.Disk},
	{"LeaderBytesInDistributionGoal", balance.NetworkOut}, {"PotentialNwOutGoal", balance.NetworkIn}, {"PreferredLeaderElectionGoal", balance.Leaders},
	{name: "ReplicaCapacityGoal"}, {name: "NetworkInboundCapacityGoal"}, {name: "NetworkOutboundCapacityGoal"},
	{name: "CpuCapacityGoal"}, {name: "CpuUsageDistributionGoal"}, {name: "MinTopicLeadersPerBrokerGoal"},
}

// goals returns the soft goals of a request, or nil for all. The hard goals always apply.
func (p *params) goals() (goals []balance.Goal) {
	if p.flag("kafka_assigner", false) {
		return []balance.Goal{balance.Replicas, balance.Disk}
	}
	known := slices.Concat(reportedGoals[:], otherGoals[:])
	for _, name := range p.list("goals") {
		i := slices.IndexFunc(known, func(g goalName) bool { return strings.EqualFold(g.name, name[strings.LastIndexByte(name, '.')+1:]) })
		if i < 0 {
			p.fail("goal %s is not supported", name)
			return nil
		}
		goals = append(goals, known[i].goal)
	}
	return goals
}

// selected reports whether a plan with the given soft goals pursues g.
func (g goalName) selected(soft []balance.Goal) bool {
	return g.goal.Hard() || soft == nil || slices.Contains(soft, g.goal)
}

// balancedness returns a score from 0 to 100 for the goals that are met. As in Cruise Control, each
// goal weighs 1.1 times as much as the next goal, and a hard goal 1.5 times as much as a soft goal.
func balancedness(violated []balance.Goal) float64 {
	met, total, weight := 0.0, 0.0, 1.0
	for _, g := range slices.Backward(reportedGoals[:]) {
		w := weight
		if weight *= 1.1; g.goal.Hard() {
			w *= 1.5
		}
		if total += w; !slices.Contains(violated, g.goal) {
			met += w
		}
	}
	return 100 * met / total
}

type modelStats struct {
	Metadata   map[string]int                `json:"metadata"`
	Statistics map[string]map[string]float64 `json:"statistics"`
}

// newModelStats returns the statistics of the brokers that stay in service.
func newModelStats(c balance.Cluster) modelStats {
	topics, replicas := map[string]bool{}, 0
	for _, p := range c.Partitions {
		topics[p.Topic], replicas = true, replicas+len(p.Replicas)
	}
	s := modelStats{
		Metadata:   map[string]int{"brokers": len(c.Brokers), "replicas": replicas, "topics": len(topics)},
		Statistics: map[string]map[string]float64{"AVG": {}, "MAX": {}, "MIN": {}, "STD": {}},
	}
	loads := slices.DeleteFunc(c.Loads(), func(l balance.Load) bool { return l.Offline || l.Drain })
	add := func(name string, value func(balance.Load) float64) {
		var low, high, sum, squares float64
		for i, l := range loads {
			v := value(l)
			if high, sum, squares = max(high, v), sum+v, squares+v*v; i == 0 || v < low {
				low = v
			}
		}
		n := float64(max(len(loads), 1))
		s.Statistics["AVG"][name], s.Statistics["MAX"][name], s.Statistics["MIN"][name] = sum/n, high, low
		s.Statistics["STD"][name] = math.Sqrt(max(squares/n-sum/n*sum/n, 0))
	}
	add("cpu", func(balance.Load) float64 { return 0 })
	add("disk", func(l balance.Load) float64 { return float64(l.Bytes) / mb })
	add("networkInbound", func(l balance.Load) float64 { return l.BytesIn / kb })
	add("networkOutbound", func(l balance.Load) float64 { return l.BytesOut / kb })
	add("potentialNwOut", func(l balance.Load) float64 { return l.PotentialBytesOut / kb })
	add("replicas", func(l balance.Load) float64 { return float64(l.Replicas) })
	add("leaderReplicas", func(l balance.Load) float64 { return float64(l.Leaders) })
	add("topicReplicas", func(l balance.Load) float64 { return float64(l.Replicas) / float64(max(len(topics), 1)) })
	return s
}
