package balance

import (
	"fmt"
	"math"
	"math/rand/v2"
	"slices"
)

const gb = 1 << 30

// randomCluster returns a cluster with random racks, sizes, disks and broker states. If tight is
// true, the disks are small enough to matter.
func randomCluster(r *rand.Rand, brokers, partitions, factorMax int, tight bool) Cluster {
	var c Cluster
	racks := r.IntN(4)
	for i := range brokers {
		b := Broker{ID: int32(i + 1)}
		if racks > 0 {
			b.Rack = fmt.Sprint("r", r.IntN(racks+1))
		}
		c.Brokers = append(c.Brokers, b)
	}
	total := int64(0)
	for i := range partitions {
		p := Partition{Topic: fmt.Sprint("t", r.IntN(1+partitions/6)), Partition: int32(i), Bytes: int64(1+r.IntN(100)) * gb}
		p.BytesIn = float64(r.IntN(100)) * 1e5
		p.BytesOut = p.BytesIn * float64(r.IntN(3))
		factor := 1 + r.IntN(min(factorMax, brokers-1))
		for _, at := range r.Perm(factor + r.IntN(brokers-factor+1))[:factor] { // favors the first brokers
			p.Replicas = append(p.Replicas, int32(at+1))
		}
		p.Leader, total = p.Replicas[0], total+p.Bytes*int64(factor)
		c.Partitions = append(c.Partitions, p)
	}
	if tight {
		for i := range c.Brokers {
			c.Brokers[i].CapacityBytes = int64(float64(total) / float64(brokers-1) * (0.8 + r.Float64()) / DefaultDiskLimit)
		}
		c.Brokers[r.IntN(brokers)].Drain = r.IntN(2) == 0
	}
	return c
}

// disturb adds the states of a cluster in trouble.
func disturb(r *rand.Rand, c Cluster) Cluster {
	pick := func() *Broker { return &c.Brokers[r.IntN(len(c.Brokers))] }
	pick().Demoted, pick().Cordoned = r.IntN(3) == 0, r.IntN(4) == 0
	for i := range c.Partitions {
		p := &c.Partitions[i]
		p.Leader, p.Fixed = p.Replicas[r.IntN(len(p.Replicas))], r.IntN(12) == 0
	}
	if b := pick(); r.IntN(3) == 0 {
		c, _, _ = c.Lose([]int32{b.ID})
		c, _ = c.Mark([]int32{b.ID}, func(b *Broker) { b.Drain = r.IntN(2) == 0 })
	}
	return c
}

// skew describes a large cluster in three racks, with three replicas for each partition.
type skew struct {
	name string
	// brokers returns the number of brokers that existed when a topic was created, out of all.
	brokers func(r *rand.Rand, all int) int
	// sigma is the standard deviation of the logarithm of a topic's partition size.
	sigma float64
	// hot multiplies the load of the partitions that the first tenth of the brokers lead.
	hot float64
}

func skews() []skew {
	return []skew{
		{"new brokers", func(_ *rand.Rand, all int) int { return all * 4 / 5 }, 1, 1},
		{"new brokers, equal sizes", func(_ *rand.Rand, all int) int { return all * 4 / 5 }, 0, 1},
		{"doubled", func(_ *rand.Rand, all int) int { return all / 2 }, 1, 1},
		{"grown in steps", func(r *rand.Rand, all int) int { return all * (7 + r.IntN(4)) / 10 }, 1.5, 1},
		{"hot brokers", func(_ *rand.Rand, all int) int { return all }, 1, 4},
	}
}

// cluster places each topic round-robin, as Kafka does.
func (s skew) cluster(r *rand.Rand, brokers, partitions int) Cluster {
	var c Cluster
	for i := range brokers {
		c.Brokers = append(c.Brokers, Broker{ID: int32(i), Rack: fmt.Sprint("r", i%3)})
	}
	for topic := 0; len(c.Partitions) < partitions; topic++ {
		name, n := fmt.Sprint("t", topic), s.brokers(r, brokers)
		size, heat := math.Exp(r.NormFloat64()*s.sigma), math.Exp(r.NormFloat64()*s.sigma/2)
		start, readers := r.IntN(n), float64(r.IntN(4))
		for i := range min([]int{6, 12, 24, 50, 100, 200}[r.IntN(6)], partitions-len(c.Partitions)) {
			p := Partition{Topic: name, Partition: int32(i), Leader: int32((start + i) % n)}
			for at := p.Leader; len(p.Replicas) < 3; at = (at + 1) % int32(n) {
				if !slices.ContainsFunc(p.Replicas, func(id int32) bool { return id%3 == at%3 }) {
					p.Replicas = append(p.Replicas, at)
				}
			}
			weight := size * math.Exp(r.NormFloat64()*s.sigma/4)
			if int(p.Leader) < brokers/10 {
				weight *= s.hot
			}
			p.Bytes, p.BytesIn = int64(weight*gb), weight*heat*1e5
			p.BytesOut = p.BytesIn * readers
			c.Partitions = append(c.Partitions, p)
		}
	}
	return c
}

// measures returns the values that the soft goals even out: disk, inbound, outbound, replicas and leaders.
func measures(l Load) [5]float64 {
	return [5]float64{float64(l.Bytes), l.BytesIn, l.BytesOut, float64(l.Replicas), float64(l.Leaders)}
}

// extremes returns the lowest and highest value of each measure, relative to its mean.
func extremes(loads []Load) (low, high [5]float64) {
	for d := range low {
		sum := 0.0
		low[d] = math.Inf(1)
		for _, l := range loads {
			v := measures(l)[d]
			sum, low[d], high[d] = sum+v, min(low[d], v), max(high[d], v)
		}
		if mean := sum / float64(len(loads)); mean > 0 {
			low[d], high[d] = low[d]/mean, high[d]/mean
		} else {
			low[d], high[d] = 1, 1
		}
	}
	return low, high
}
