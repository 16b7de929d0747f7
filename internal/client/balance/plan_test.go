package balance

import (
	"strings"
	"testing"
)

// uniform returns brokers with the IDs 1 to len(racks), and count partitions with the same replicas.
func uniform(racks []string, count int, replicas ...int32) Cluster {
	var c Cluster
	for i, rack := range racks {
		c.Brokers = append(c.Brokers, Broker{ID: int32(i + 1), Rack: rack})
	}
	for i := range int32(count) {
		c.Partitions = append(c.Partitions, Partition{Topic: "t", Partition: i, Replicas: replicas, Leader: replicas[0], MinISR: 2, Bytes: gb, BytesIn: 1e6, BytesOut: 2e6})
	}
	return c
}

func TestPrefersLeaderChanges(t *testing.T) {
	c := uniform(make([]string, 4), 40, 1, 2)
	for i := range 20 {
		c.Partitions[i].Replicas, c.Partitions[i].Leader = []int32{3, 4}, 3
	}
	plan := Compute(c, Options{})
	if plan.Bytes != 0 || len(plan.Moves) != 18 || len(plan.Unmet) > 0 || !strings.Contains(plan.Moves[0].Reason, "broker") {
		t.Errorf("got %d moves of %d bytes, and %v", len(plan.Moves), plan.Bytes, plan.Unmet)
	}
}

func TestImpairedBrokerGetsNoLeaderships(t *testing.T) {
	c := uniform(make([]string, 5), 30, 1, 2, 3)
	for i := range 10 {
		c.Partitions[i].Replicas = []int32{3, 1, 2}
	}
	c.Brokers[1].Drain = true
	c.Brokers[2].Impaired = true
	plan := Compute(c, Options{})
	if len(plan.Moves) != len(c.Partitions) {
		t.Errorf("got %d moves, want one for each partition", len(plan.Moves))
	}
	for _, m := range plan.Moves {
		if m.NewLeader == 3 {
			t.Fatalf("the move %+v would never complete", m)
		}
	}
}

func TestExplanations(t *testing.T) {
	small := uniform(make([]string, 3), 4, 1, 2)
	small.Brokers[2].CapacityBytes = 2 * gb
	lost, outage, _ := uniform(make([]string, 3), 4, 1).Lose([]int32{1})
	if outage.Offline != 4 {
		t.Errorf("losing the only replica: %+v", outage)
	}
	if _, outage, _ = small.Lose([]int32{1}); outage.Offline != 0 || outage.BelowMinISR != 4 {
		t.Errorf("losing one of two replicas: %+v", outage)
	}
	racks := uniform([]string{"a", "b", "a", "b"}, 4, 1, 2)
	racks.Brokers[2].Offline = true
	racks.Partitions[0].Replicas, racks.Partitions[0].Leader = []int32{2, 3}, 2
	for want, c := range map[string]Cluster{
		"cannot move t-0 and 3 more off broker 1: the replication factor is 3": uniform(make([]string, 3), 4, 1, 2, 3),
		"no suitable broker has room below the disk limit of 80%":              small,
		"has no leader to copy from":                                           lost,
		"in a rack that already has its share":                                 racks,
		"is excluded":                                                          small.Fix(func(*Partition) bool { return true }),
		"broker 1 does not exist":                                              {},
	} {
		if _, err := DrainPlan(c, []int32{1}, Options{}); err == nil || !strings.Contains(err.Error(), want) {
			t.Errorf("got %v, want %q", err, want)
		}
	}
}

func TestUnequalRacksAreEvenWithinEachRack(t *testing.T) {
	plan := Compute(uniform([]string{"a", "b", "b", "b"}, 60, 1, 2), Options{})
	for _, l := range plan.After[1:] {
		if l.Replicas < 18 || l.Replicas > 22 {
			t.Errorf("broker %d has %d replicas", l.ID, l.Replicas)
		}
	}
	if plan.Err(UnequalRacks) == nil {
		t.Errorf("the plan does not mention the racks: %v", plan.Unmet)
	}
}

func TestLeadersStayInTheirRacks(t *testing.T) {
	c := uniform([]string{"a", "b", "c"}, 30, 1, 2, 3)
	for i := range c.Partitions {
		c.Partitions[i].LeaderRacks = []string{"b", "c"}
	}
	plan := Compute(c, Options{})
	if plan.After[0].Leaders != 0 || plan.After[1].Leaders < 12 || plan.After[2].Leaders < 12 {
		t.Errorf("the loads after the plan are %+v", plan.After)
	}
	c = c.Apply(plan.Moves)
	again := Compute(c, Options{})
	if len(again.Moves) > 0 {
		t.Errorf("a second plan has the moves %+v", again.Moves)
	}
	c.Brokers[1].Demoted = true
	c.Brokers[2].Demoted = true
	plan = Compute(c, Options{HardOnly: true})
	if plan.After[0].Leaders != 30 {
		t.Errorf("with both racks in maintenance, the loads are %+v", plan.After)
	}
}
