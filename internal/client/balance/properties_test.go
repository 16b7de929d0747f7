package balance

import (
	"fmt"
	"math/bits"
	"math/rand/v2"
	"os"
	"reflect"
	"slices"
	"testing"
)

// seeds calls f with count seeded generators, or with ten times as many in a heavy run.
func seeds(t *testing.T, count int, f func(r *rand.Rand) error) {
	t.Helper()
	if os.Getenv("HEAVY_TESTS") != "" {
		count *= 10
	}
	failures := 0
	for seed := range uint64(count) {
		if err := f(rand.New(rand.NewPCG(seed, 49))); err != nil {
			if failures++; failures <= 3 {
				t.Errorf("seed %d: %v", seed, err)
			}
		}
	}
	if failures > 0 {
		t.Errorf("%d of %d seeds failed", failures, count)
	}
}

// assignments calls visit for every placement of the replicas, and for every choice of leaders if
// leaders is true. It stops when visit returns false. Broker i must have the ID i+1.
func assignments(c Cluster, leaders bool, visit func(Cluster) bool) {
	c.Partitions = slices.Clone(c.Partitions)
	var descend func(i int) bool
	descend = func(i int) bool {
		if i == len(c.Partitions) {
			return visit(c)
		}
		p := &c.Partitions[i]
		for mask := range uint(1) << len(c.Brokers) {
			if bits.OnesCount(mask) != len(p.Replicas) {
				continue
			}
			p.Replicas = nil
			for _, b := range c.Brokers {
				if mask>>(b.ID-1)&1 == 1 {
					p.Replicas = append(p.Replicas, b.ID)
				}
			}
			for slot, leader := range p.Replicas {
				if p.Leader = leader; (leaders || slot == 0) && !descend(i+1) {
					return false
				}
			}
		}
		return true
	}
	descend(0)
}

// rackExcess reports whether a rack holds more replicas of p than the best placement on the brokers
// that remain would give it.
func rackExcess(c Cluster, p Partition) bool {
	for _, id := range p.Replicas {
		rack, held := c.Brokers[id-1].Rack, 0
		for _, other := range p.Replicas {
			if b := c.Brokers[other-1]; rack != "" && b.Rack == rack && !b.Drain {
				held++
			}
		}
		if held < 2 {
			continue
		}
		room, used := 0, map[string]int{} // with at most held-1 replicas in each rack
		for _, b := range c.Brokers {
			if !b.Drain && (b.Rack == "" || used[b.Rack] < held-1) {
				used[b.Rack]++
				room++
			}
		}
		if room >= len(p.Replicas) {
			return true
		}
	}
	return false
}

// violated returns the hard goals that a cluster violates. It shares no code with the planner.
func violated(c Cluster) (goals []Goal) {
	bytes := make([]int64, len(c.Brokers))
	for _, p := range c.Partitions {
		for _, id := range p.Replicas {
			if bytes[id-1] += p.Bytes; c.Brokers[id-1].Drain {
				goals = append(goals, Drain)
			}
		}
		if rackExcess(c, p) {
			goals = append(goals, Racks)
		}
	}
	for i, b := range c.Brokers {
		if b.CapacityBytes > 0 && !b.Drain && float64(bytes[i]) > DefaultDiskLimit*float64(b.CapacityBytes) {
			goals = append(goals, Capacity)
		}
	}
	slices.Sort(goals)
	return slices.Compact(goals)
}

func explained(plan Plan) (goals []Goal) {
	for _, u := range plan.Unmet {
		if u.Goal.Hard() && u.Reason != "" {
			goals = append(goals, u.Goal)
		}
	}
	slices.Sort(goals)
	return slices.Compact(goals)
}

func TestMeetsEveryHardGoalThatCanBeMet(t *testing.T) {
	possible, impossible := 0, 0
	seeds(t, 150, func(r *rand.Rand) error {
		c := randomCluster(r, 3+r.IntN(2), 2+r.IntN(5), 3, true)
		plan := Compute(c, Options{HardOnly: r.IntN(2) == 0})
		left := violated(c.Apply(plan.Moves))
		if !slices.Equal(left, explained(plan)) {
			return fmt.Errorf("the plan violates %v and explains %v", left, plan.Unmet)
		}
		if len(left) == 0 {
			possible++
			return nil
		}
		impossible++
		var err error
		assignments(c, false, func(other Cluster) bool {
			if len(violated(other)) == 0 {
				err = fmt.Errorf("the plan violates %v, but %+v does not", left, other)
			}
			return err == nil
		})
		return err
	})
	if t.Logf("%d clusters can meet the hard goals, %d cannot", possible, impossible); min(possible, impossible) < 10 {
		t.Error("the clusters do not cover both cases")
	}
}

// The disks are sized for a hidden assignment with 2% to spare, so a solution exists.
func TestMeetsHardGoalsOfLargerClusters(t *testing.T) {
	seeds(t, 60, func(r *rand.Rand) error {
		c := randomCluster(r, 5+r.IntN(12), 60+r.IntN(200), 3, false)
		c.Brokers[r.IntN(len(c.Brokers))].Drain = true
		hidden := Cluster{Brokers: c.Brokers, Partitions: slices.Clone(c.Partitions)}
		for i := range hidden.Partitions {
			p := &hidden.Partitions[i]
			p.Replicas = slices.Clone(p.Replicas)
			for valid := false; !valid; valid = len(violated(Cluster{Brokers: c.Brokers, Partitions: []Partition{*p}})) == 0 {
				for slot, at := range r.Perm(len(c.Brokers))[:len(p.Replicas)] {
					p.Replicas[slot] = int32(at + 1)
				}
			}
		}
		for i, l := range hidden.Loads() {
			c.Brokers[i].CapacityBytes = 1 + int64(1.02*float64(l.Bytes)/DefaultDiskLimit)
		}
		plan := Compute(c, Options{HardOnly: r.IntN(2) == 0})
		if left := violated(c.Apply(plan.Moves)); len(left) > 0 {
			return fmt.Errorf("the plan violates %v: %v", left, plan.Unmet)
		}
		return nil
	})
}

// checkMoves returns an error if a plan has a move that the cluster cannot or must not make.
func checkMoves(c Cluster, plan Plan) error {
	for _, m := range plan.Moves {
		p := c.Partitions[m.Partition]
		leader := c.Brokers[m.NewLeader-1]
		distinct := slices.Compact(slices.Sorted(slices.Values(m.To)))
		switch {
		case p.Fixed || p.Leader < 0 || !slices.Equal(m.From, p.Replicas) || len(distinct) != len(m.From) || len(m.To) != len(m.From):
			return fmt.Errorf("invalid move %+v of %+v", m, p)
		case m.To[0] != m.NewLeader || leader.Offline || !p.InSync(m.NewLeader) && !slices.Contains(m.Added(), m.NewLeader):
			return fmt.Errorf("invalid leader in %+v of %+v", m, p)
		case m.Reason == "" || m.Goal == "" || m.Bytes != p.Bytes*int64(len(m.Added())):
			return fmt.Errorf("invalid description %+v", m)
		}
		for _, id := range m.Added() {
			if b := c.Brokers[id-1]; b.Offline || b.Drain || b.Cordoned {
				return fmt.Errorf("%+v copies to %+v", m, b)
			}
		}
	}
	for i, l := range plan.After {
		if l.Bytes > plan.Before[i].Bytes && l.DiskUse() > DefaultDiskLimit {
			return fmt.Errorf("the plan overfills %+v", l)
		}
	}
	return nil
}

func TestPlansAreValidAndFinal(t *testing.T) {
	seeds(t, 150, func(r *rand.Rand) error {
		c := disturb(r, randomCluster(r, 2+r.IntN(11), 1+r.IntN([]int{7, 40, 300}[r.IntN(3)]), 4, r.IntN(2) == 0))
		o := Options{HardOnly: r.IntN(5) == 0}
		if r.IntN(4) == 0 {
			o.Goals = SoftGoals()[r.IntN(3) : 3+r.IntN(3)]
		}
		input := fmt.Sprint(c)
		plan := Compute(c, o)
		if err := checkMoves(c, plan); err != nil {
			return err
		}
		if fmt.Sprint(c) != input || !reflect.DeepEqual(plan, Compute(c, o)) {
			return fmt.Errorf("the planner is not a pure function")
		}
		if second := Compute(c.Apply(plan.Moves), o); len(second.Moves) > 0 {
			return fmt.Errorf("the second plan has %d moves, such as %+v", len(second.Moves), second.Moves[0])
		}
		return nil
	})
}

func bytesBetween(before, after Cluster) (bytes int64) {
	for i, p := range after.Partitions {
		bytes += p.Bytes * int64(added(before.Partitions[i].Replicas, p.Replicas))
	}
	return bytes
}

// With the disk goal alone, the fullest broker is within 10% of the optimum. The plan also copies at
// most 10% more than the cheapest assignment that is as even.
func TestDiskPlanIsNearTheOptimum(t *testing.T) {
	worstPeak, worstBytes := 1.0, 1.0
	seeds(t, 40, func(r *rand.Rand) error {
		c := randomCluster(r, 3+r.IntN(2), 4+r.IntN(3), 2, false)
		plan := Compute(c, Options{Goals: []Goal{Disk}})
		low, high := extremes(plan.After)
		peak, bytes := high[0], plan.Bytes
		assignments(c, false, func(other Cluster) bool {
			if len(violated(other)) == 0 {
				l, h := extremes(other.Loads())
				peak = min(peak, h[0])
				if within := l[0] >= 0.9 && h[0] <= 1.1; within || !slices.ContainsFunc(other.Loads(), func(l Load) bool { return worse(l, plan.After) }) {
					bytes = min(bytes, bytesBetween(c, other))
				}
			}
			return true
		})
		worstPeak, worstBytes = max(worstPeak, high[0]/peak), max(worstBytes, float64(plan.Bytes+1)/float64(bytes+1))
		if high[0] > 1.1*peak+1e-9 || float64(plan.Bytes) > 1.1*float64(bytes) {
			return fmt.Errorf("disks %.3f to %.3f for %d GB; possible are a peak of %.3f and %d GB", low[0], high[0], plan.Bytes/gb, peak, bytes/gb)
		}
		return nil
	})
	t.Logf("worst ratios to the optimum: fullest broker %.3f, bytes %.3f", worstPeak, worstBytes)
}

// worse reports whether a broker's disk load is further from the mean than it is in loads.
func worse(l Load, loads []Load) bool {
	mean := 0.0
	for _, other := range loads {
		mean += float64(other.Bytes) / float64(len(loads))
	}
	distance := func(l Load) float64 { return max(float64(l.Bytes)-mean, mean-float64(l.Bytes)) }
	return distance(l) > distance(loads[l.ID-1])
}

// With all goals, the measure is the average over the goals of the busiest broker's load. The
// planner also penalizes idle brokers, which this measure ignores. A rare cluster therefore exceeds
// 10%, because its optimum leaves a broker without any outbound load.
func TestPlanIsNearTheOptimum(t *testing.T) {
	peak := func(loads []Load) (sum float64) {
		_, high := extremes(loads)
		for _, h := range high {
			sum += h / float64(len(high))
		}
		return sum
	}
	worst, clusters, beyond := 1.0, 0, 0
	seeds(t, 30, func(r *rand.Rand) error {
		brokers := 3 + r.IntN(2)
		c := randomCluster(r, brokers, 9-brokers, 2, false)
		got := peak(Compute(c, Options{Goals: []Goal{Disk, NetworkIn, NetworkOut, Replicas, Leaders}}).After)
		best := got
		assignments(c, true, func(other Cluster) bool {
			if p := peak(other.Loads()); p < best && len(violated(other)) == 0 {
				best = p
			}
			return true
		})
		if clusters++; got > 1.1*best {
			beyond++
		}
		if worst = max(worst, got/best); got > 1.12*best {
			return fmt.Errorf("the average peak is %.3f, and the optimum is %.3f", got, best)
		}
		return nil
	})
	t.Logf("worst ratio to the optimum: %.3f; %d of %d clusters exceed 1.1", worst, beyond, clusters)
	if beyond > clusters/200 {
		t.Error("too many plans are more than 10% from the optimum")
	}
}
