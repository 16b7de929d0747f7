package balance

import (
	"math/rand/v2"
	"os"
	"testing"
)

// leastBytes returns a lower bound for the bytes that any plan must copy to bring all disks within
// the tolerance. Each replica must stay in its rack, so each rack has its own bound.
func leastBytes(loads []Load) (bytes float64) {
	mean := 0.0
	for _, l := range loads {
		mean += float64(l.Bytes) / float64(len(loads))
	}
	excess, deficit := map[string]float64{}, map[string]float64{}
	for _, l := range loads {
		excess[l.Rack] += max(float64(l.Bytes)-(1+DefaultTolerance)*mean, 0)
		deficit[l.Rack] += max((1-DefaultTolerance)*mean-float64(l.Bytes), 0)
	}
	for rack := range excess {
		bytes += max(excess[rack], deficit[rack])
	}
	return bytes
}

func TestSkewedClustersEndEvenAndCopyLittle(t *testing.T) {
	brokers, partitions := 30, 10_000
	if os.Getenv("HEAVY_TESTS") != "" {
		brokers, partitions = 100, 100_000
	}
	for _, s := range skews() {
		c := s.cluster(rand.New(rand.NewPCG(1, 49)), brokers, partitions)
		plan := Compute(c, Options{})
		low, high := extremes(plan.After)
		ratio := float64(plan.Bytes) / leastBytes(plan.Before)
		t.Logf("%s: %d copies, %d leader changes, %.3f times the least bytes, loads from %.3f to %.3f", s.name, plan.Copies(), plan.LeaderChanges(), ratio, low, high)
		for d := range low {
			if low[d] < 0.8999 || high[d] > 1.1001 {
				t.Errorf("%s: measure %d ranges from %.4f to %.4f of the mean", s.name, d, low[d], high[d])
			}
		}
		if ratio > 1.3 {
			t.Errorf("%s: the plan copies %.2f times the least bytes", s.name, ratio)
		}
		if second := Compute(c.Apply(plan.Moves), Options{}); len(second.Moves) > 0 {
			t.Errorf("%s: the second plan has %d moves", s.name, len(second.Moves))
		}
	}
}

// BenchmarkCompute plans for 100 brokers and 100,000 partitions.
func BenchmarkCompute(b *testing.B) {
	run := func(name string, build func(*rand.Rand) Cluster) {
		b.Run(name, func(b *testing.B) {
			c := build(rand.New(rand.NewPCG(1, 49)))
			for b.Loop() {
				Compute(c, Options{})
			}
		})
	}
	for _, s := range skews() {
		run(s.name, func(r *rand.Rand) Cluster { return s.cluster(r, 100, 100_000) })
	}
	run("lost rack", func(r *rand.Rand) Cluster {
		c := skews()[0].cluster(r, 100, 100_000)
		ids, _ := c.InRack("r0")
		c, _, _ = c.Lose(ids)
		return c
	})
	run("unreachable balance", func(r *rand.Rand) Cluster {
		c, _ := skews()[3].cluster(r, 80, 100_000).Grow(20, "r0")
		return c
	})
}
