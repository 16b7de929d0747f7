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
	Hosts      Hosts
}

// Voter is a member of the metadata quorum.
type Voter struct {
	ID       int32
	CaughtUp bool // it is running and has recently had the whole metadata log
	Emptied  bool // its node has lost the metadata directory, and with it the vote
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
	if o, found := checkQuorum(c, node); found {
		obstacles = append(obstacles, o)
	}
	for _, p := range c.Partitions {
		if !slices.Contains(p.ISR, node) && !(slices.Contains(p.Replicas, node) && slices.Contains(c.Running, node)) {
			continue
		}
		// Brokers limit min.insync.replicas to the replication factor.
		o := Obstacle{Topic: p.Topic, Partition: p.Partition, Required: max(1, min(p.MinISR, len(p.Replicas)))}
		var cause string
		o.Remaining, cause = connected(c.remaining(p, node, o.Required), c.Hosts.replicationLink)
		if o.Remaining >= o.Required {
			continue
		}
		o.Reason = fmt.Sprintf("%s-%d would have %d in-sync replicas and needs %d", p.Topic, p.Partition, o.Remaining, o.Required) + cause + c.demotions(p, node)
		if o.Permanent = len(p.Replicas) <= o.Required; o.Permanent {
			o.Reason += fmt.Sprintf("; its replication factor of %d tolerates no stopped replica", len(p.Replicas))
		}
		obstacles = append(obstacles, o)
	}
	return obstacles
}

// remaining returns the in-sync replicas of a partition after the controlled shutdown of a node.
//
// The shutdown ends all demotions in the partition. If it would take the ISR below its minimum, it also
// waits for another replica to join. A demoted replica that keeps up therefore counts in that case.
func (c *Cluster) remaining(p Partition, node int32, required int) (replicas []int32) {
	waits := len(p.ISR) == required && slices.Contains(p.ISR, node)
	for _, id := range p.Replicas {
		inSync := slices.Contains(p.ISR, id) || waits && c.Hosts.KeepsUp(id, p.ISR)
		if inSync && id != node && slices.Contains(c.Running, id) {
			replicas = append(replicas, id)
		}
	}
	return replicas
}

// demotions describes the other replicas of a partition that are demoted and do not keep up.
func (c *Cluster) demotions(p Partition, node int32) (text string) {
	for _, id := range p.Replicas {
		if id != node && c.Hosts.Demoted(id) && !slices.Contains(p.ISR, id) && !c.Hosts.KeepsUp(id, p.ISR) {
			const format = "; broker %d is demoted because of its %s, and does not keep up: %s"
			text += fmt.Sprintf(format, id, c.Hosts.demotionCause(id), DemotionRemedy(id))
		}
	}
	return text
}

func checkQuorum(c Cluster, node int32) (o Obstacle, found bool) {
	voters := c.Voters
	if !slices.ContainsFunc(voters, func(v Voter) bool { return v.ID == node }) {
		return o, false
	}
	o = Obstacle{Partition: -1, Required: len(voters)/2 + 1}
	var others []int32
	var cause string
	for _, v := range voters {
		switch defect := c.voterDefect(v); {
		case v.ID == node:
		case defect == "":
			others = append(others, v.ID)
		default:
			cause += fmt.Sprintf("; voter %d %s", v.ID, defect)
		}
	}
	var link string
	o.Remaining, link = connected(others, c.Hosts.raftLink)
	cause += link
	o.Permanent = len(voters) <= o.Required
	o.Reason = fmt.Sprintf("the metadata quorum would have %d of %d voters and needs %d", o.Remaining, len(voters), o.Required) + cause
	return o, o.Remaining < o.Required
}

// electionLatencyMaxMs limits the syncs and the round trips of a voter. The election timeouts adapt to a
// second of each, and the rest allows for the error of the measurement.
const electionLatencyMaxMs = 1200

// voterDefect returns the reason why a voter cannot take part in an election, or "".
func (c *Cluster) voterDefect(v Voter) string {
	host := c.Hosts[v.ID]
	switch {
	case v.Emptied:
		return fmt.Sprintf("has lost its vote with its directory: run moldau cluster quorum replace %d", v.ID)
	case host.DiskStalled:
		return "has a stalled disk"
	case host.DiskMs > electionLatencyMaxMs:
		return fmt.Sprintf("is too slow for an election: a sync in %s takes %.0f ms", host.Disk, host.DiskMs)
	case host.NetworkMs > electionLatencyMaxMs:
		return fmt.Sprintf("is too slow for an election: a round trip takes %.0f ms", host.NetworkMs)
	case !v.CaughtUp:
		return "is down or has not caught up"
	}
	return ""
}
