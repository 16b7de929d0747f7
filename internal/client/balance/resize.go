package balance

import (
	"cmp"
	"fmt"
	"slices"

	"github.com/moldau/moldau/internal/client/balance/moves"
)

// ResizePlan returns the moves that give each selected partition factor replicas, or its current number
// if factor is 0. If allowed is not empty, only those brokers may hold replicas.
func ResizePlan(c Cluster, selected func(moves.Key) bool, factor int, allowed []int32) ([]moves.Move, error) {
	if _, err := c.Mark(allowed, func(*Broker) {}); err != nil {
		return nil, err
	}
	r := resize{Brokers: c.Brokers, Allowed: allowed, Load: map[int32]int{}}
	for _, p := range c.Partitions {
		for _, id := range p.Replicas {
			r.Load[id]++
		}
	}
	var plan []moves.Move
	for _, p := range c.Partitions {
		if !selected(moves.Key{Topic: p.Topic, Partition: p.Partition}) {
			continue
		}
		r.Factor = cmp.Or(factor, len(p.Replicas))
		to, err := r.replicas(p)
		if err != nil {
			return nil, err
		}
		if !slices.Equal(to, p.Replicas) {
			plan = append(plan, moves.Move{Topic: p.Topic, Partition: p.Partition, From: p.Replicas, To: to, Bytes: p.Bytes})
		}
	}
	return plan, nil
}

// resize is a change of the replication factor.
type resize struct {
	Factor  int
	Brokers []Broker      // offline and cordoned brokers receive no replicas
	Allowed []int32       // the brokers that may hold replicas; empty means all
	Load    map[int32]int // the number of replicas on each broker, including the planned replicas
}

// replicas returns the new replicas of a partition. It keeps existing replicas where
// possible and never drops the leader to reduce the count. New replicas go to the racks that the
// partition uses least, and then to the brokers with the fewest replicas.
func (r resize) replicas(p Partition) ([]int32, error) {
	allowed := func(id int32) bool { return len(r.Allowed) == 0 || slices.Contains(r.Allowed, id) }
	eligible := slices.DeleteFunc(slices.Clone(r.Brokers), func(b Broker) bool { return !allowed(b.ID) })
	if r.Factor < 1 || r.Factor > len(eligible) {
		return nil, fmt.Errorf("invalid replication factor %d: must be between 1 and %d, the number of eligible brokers", r.Factor, len(eligible))
	}
	to := slices.DeleteFunc(slices.Clone(p.Replicas), func(id int32) bool { return !allowed(id) })
	for len(to) > r.Factor {
		i := r.surplus(p, to)
		r.Load[to[i]]--
		to = slices.Delete(to, i, i+1)
	}
	for len(to) < r.Factor {
		free := slices.DeleteFunc(slices.Clone(eligible), func(b Broker) bool { return b.Offline || b.Cordoned || slices.Contains(to, b.ID) })
		if len(free) == 0 {
			return nil, fmt.Errorf("cannot give %s-%d %d replicas: the remaining brokers are offline or cordoned", p.Topic, p.Partition, r.Factor)
		}
		best := slices.MinFunc(free, func(a, b Broker) int {
			return cmp.Or(cmp.Compare(r.inRackOf(a.ID, to), r.inRackOf(b.ID, to)), cmp.Compare(r.Load[a.ID], r.Load[b.ID]), cmp.Compare(a.ID, b.ID))
		})
		r.Load[best.ID]++
		to = append(to, best.ID)
	}
	return to, nil
}

// surplus returns the index of the replica to drop. It prefers a replica that is out of sync, then
// one that shares its rack, and then the last one.
func (r resize) surplus(p Partition, replicas []int32) (index int) {
	best := -1
	for i, id := range replicas {
		score := r.inRackOf(id, without(replicas, []int32{id}))
		if !slices.Contains(p.ISR, id) {
			score += len(replicas)
		}
		if id != p.Leader && score >= best {
			index, best = i, score
		}
	}
	return index
}

// inRackOf counts the replicas that are in the rack of a broker.
func (r resize) inRackOf(broker int32, replicas []int32) (n int) {
	i := slices.IndexFunc(r.Brokers, func(b Broker) bool { return b.ID == broker })
	for _, b := range r.Brokers {
		if i >= 0 && b.Rack != "" && b.Rack == r.Brokers[i].Rack && slices.Contains(replicas, b.ID) {
			n++
		}
	}
	return n
}
