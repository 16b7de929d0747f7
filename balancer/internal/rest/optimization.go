package rest

import (
	"fmt"
	"io"
	"slices"

	"github.com/moldau/moldau/balancer/internal/policy"
	"github.com/moldau/moldau/internal/client/balance"
)

// optimization is the response with a plan.
type optimization struct {
	Version   int           `json:"version"`
	Summary   summary       `json:"summary"`
	Goals     []goalStatus  `json:"goalSummary"`
	Proposals []proposal    `json:"proposals,omitzero"`
	Before    *loadResponse `json:"loadBeforeOptimization,omitempty"`
	After     *loadResponse `json:"loadAfterOptimization"`
}

type summary struct {
	ReplicaMovements      int      `json:"numReplicaMovements"`
	DataMB                int64    `json:"dataToMoveMB"`
	IntraBrokerMovements  int      `json:"numIntraBrokerReplicaMovements"`
	IntraBrokerDataMB     int64    `json:"intraBrokerDataToMoveMB"`
	LeaderMovements       int      `json:"numLeaderMovements"`
	RecentWindows         int      `json:"recentWindows"`
	MonitoredPercentage   float64  `json:"monitoredPartitionsPercentage"`
	ExcludedTopics        []string `json:"excludedTopics"`
	ExcludedForReplicas   []int32  `json:"excludedBrokersForReplicaMove"`
	ExcludedForLeadership []int32  `json:"excludedBrokersForLeadership"`
	ScoreBefore           float64  `json:"onDemandBalancednessScoreBefore"`
	ScoreAfter            float64  `json:"onDemandBalancednessScoreAfter"`
	ProvisionStatus       string   `json:"provisionStatus"`
	Recommendation        string   `json:"provisionRecommendation"`
}

type goalStatus struct {
	Goal   string     `json:"goal"`
	Status string     `json:"status"`
	Stats  modelStats `json:"clusterModelStats"`
	TimeMs int64      `json:"optimizationTimeMs"`
}

// proposal is a move. Cruise Control sends topicPartition as an object, although its OpenAPI
// description declares a string. The field reason is an addition.
type proposal struct {
	TopicPartition topicPartition `json:"topicPartition"`
	OldLeader      int32          `json:"oldLeader"`
	OldReplicas    []int32        `json:"oldReplicas"`
	NewReplicas    []int32        `json:"newReplicas"`
	Reason         string         `json:"reason"`
}

type topicPartition struct {
	Topic     string `json:"topic"`
	Partition int32  `json:"partition"`
}

func newOptimization(c balance.Cluster, o balance.Options, plan balance.Plan, t policy.Task, verbose bool, tookMs int64) *optimization {
	var added []int32
	if t.Kind == policy.AddBroker {
		added = t.Brokers
	}
	r := &optimization{Version: jsonVersion, Summary: newSummary(c, plan), After: newLoad(plan.After, added)}
	result := c.Apply(plan.Moves)
	o.HardOnly = false
	before, after, stats := balance.Violations(c, o), balance.Violations(result, o), newModelStats(result)
	r.Summary.ScoreBefore, r.Summary.ScoreAfter = balancedness(before), balancedness(after)
	for _, g := range reportedGoals {
		status := "NO-ACTION"
		if slices.Contains(after, g.goal) {
			status = "VIOLATED"
		} else if slices.Contains(before, g.goal) {
			status = "FIXED"
		}
		if g.selected(o.Goals) {
			r.Goals = append(r.Goals, goalStatus{g.name, status, stats, tookMs})
		}
	}
	if verbose {
		r.Before, r.Proposals = newLoad(plan.Before, added), []proposal{}
		for _, m := range plan.Moves {
			r.Proposals = append(r.Proposals, proposal{topicPartition{m.Topic, m.Partition}, m.OldLeader, m.From, m.To, m.Reason})
		}
	}
	return r
}

func newSummary(c balance.Cluster, plan balance.Plan) summary {
	s := summary{
		ReplicaMovements: len(plan.Moves) - plan.LeaderChanges(), DataMB: plan.Bytes / mb, LeaderMovements: plan.LeaderChanges(), RecentWindows: 1, MonitoredPercentage: 100,
		ExcludedTopics: []string{}, ExcludedForReplicas: []int32{}, ExcludedForLeadership: []int32{}, ProvisionStatus: "RIGHT_SIZED",
	}
	for _, b := range c.Brokers {
		if b.Cordoned {
			s.ExcludedForReplicas = append(s.ExcludedForReplicas, b.ID)
		}
		if b.Demoted {
			s.ExcludedForLeadership = append(s.ExcludedForLeadership, b.ID)
		}
	}
	if err := plan.Err(balance.Drain, balance.Racks, balance.Capacity); err != nil {
		s.ProvisionStatus, s.Recommendation = "UNDER_PROVISIONED", err.Error()
	}
	return s
}

func (r *optimization) text(w io.Writer) {
	s := r.Summary
	for _, p := range r.Proposals {
		fmt.Fprintf(w, "%s-%d\toldLeader: %d\t%v -> %v\t%s\n", p.TopicPartition.Topic, p.TopicPartition.Partition, p.OldLeader, p.OldReplicas, p.NewReplicas, p.Reason)
	}
	fmt.Fprintf(w, "Optimization has %d inter-broker replica(%d MB) moves and %d leadership moves.\n", s.ReplicaMovements, s.DataMB, s.LeaderMovements)
	fmt.Fprintf(w, "On-demand Balancedness Score Before (%.3f) After(%.3f).\nProvision Status: %s. %s\n\n", s.ScoreBefore, s.ScoreAfter, s.ProvisionStatus, s.Recommendation)
	for _, g := range r.Goals {
		fmt.Fprintf(w, "%s\t%s\n", g.Goal, g.Status)
	}
	if r.Before != nil {
		fmt.Fprintln(w, "\nCurrent load:")
		r.Before.text(w)
	}
	fmt.Fprintln(w, "\nCluster load after the plan:")
	r.After.text(w)
}
