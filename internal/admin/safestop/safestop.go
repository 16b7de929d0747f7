// Package safestop decides whether a node can be stopped without making the
// cluster unavailable. The decision is a pure function, which the command line
// and an operator that restarts nodes can share.
package safestop

import (
	"fmt"
	"slices"
)

// Cluster is the state on which the decision is based.
type Cluster struct {
	// Running lists the brokers that are in service and reachable. A broker that
	// has just failed stays in the ISR for several seconds, but is not running.
	Running    []int32
	Voters     []Voter
	Partitions []Partition
}

// Voter is a member of the metadata quorum.
type Voter struct {
	ID       int32
	CaughtUp bool // it is running and has recently had the whole metadata log
}

// Partition is the replication state of a partition.
type Partition struct {
	Topic         string
	Partition     int32
	Replicas, ISR []int32
	MinISR        int // the topic's min.insync.replicas
}

// Obstacle is a reason not to stop a node.
type Obstacle struct {
	// Topic and Partition are empty and -1 if the obstacle concerns the quorum.
	Topic     string `json:"topic,omitempty"`
	Partition int32  `json:"partition"`
	Remaining int    `json:"remaining"` // in-sync replicas or caught-up voters without the node
	Required  int    `json:"required"`
	// Permanent is set if waiting does not help, because there are too few
	// replicas or voters even when all are healthy.
	Permanent bool   `json:"permanent"`
	Reason    string `json:"reason"`
}

// Check returns the obstacles to stopping a node. The node can be stopped if there are none.
//
// A running replica that is catching up is also an obstacle while its partition
// is below the minimum, because stopping the node would prolong that outage.
func Check(c Cluster, node int32) []Obstacle {
	obstacles := []Obstacle{}
	if o, found := checkQuorum(c.Voters, node); found {
		obstacles = append(obstacles, o)
	}
	for _, p := range c.Partitions {
		if !slices.Contains(p.ISR, node) && !(slices.Contains(p.Replicas, node) && slices.Contains(c.Running, node)) {
			continue
		}
		// Brokers limit min.insync.replicas to the replication factor.
		o := Obstacle{Topic: p.Topic, Partition: p.Partition, Required: max(1, min(p.MinISR, len(p.Replicas)))}
		for _, id := range p.ISR {
			if id != node && slices.Contains(c.Running, id) {
				o.Remaining++
			}
		}
		if o.Remaining >= o.Required {
			continue
		}
		o.Reason = fmt.Sprintf("%s-%d would have %d in-sync replicas and needs %d", p.Topic, p.Partition, o.Remaining, o.Required)
		if o.Permanent = len(p.Replicas) <= o.Required; o.Permanent {
			o.Reason += fmt.Sprintf("; its replication factor of %d tolerates no stopped replica", len(p.Replicas))
		}
		obstacles = append(obstacles, o)
	}
	return obstacles
}

func checkQuorum(voters []Voter, node int32) (o Obstacle, found bool) {
	if !slices.ContainsFunc(voters, func(v Voter) bool { return v.ID == node }) {
		return o, false
	}
	o = Obstacle{Partition: -1, Required: len(voters)/2 + 1}
	for _, v := range voters {
		if v.ID != node && v.CaughtUp {
			o.Remaining++
		}
	}
	o.Permanent = len(voters) <= o.Required
	o.Reason = fmt.Sprintf("the metadata quorum would have %d of %d voters and needs %d", o.Remaining, len(voters), o.Required)
	return o, o.Remaining < o.Required
}
