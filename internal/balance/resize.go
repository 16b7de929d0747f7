package balance

import (
	"cmp"
	"fmt"
	"slices"

	"github.com/moldau/moldau/internal/balance/moves"
)

// Resize is a change of the replication factor.
type Resize struct {
	Factor  int
	Brokers []Broker      // offline and cordoned brokers receive no replicas
	Allowed []int32       // the brokers that may hold replicas; empty means all
	Load    map[int32]int // the number of replicas on each broker, which Plan updates
}

// Plan returns the moves that give each partition Factor replicas. It keeps existing replicas where
// possible and never drops the leader to reduce the count. New replicas go to the racks that the
// partition uses least, and then to the brokers with the fewest replicas.
func (r Resize) Plan(partitions []Partition) ([]moves.Move, error) {
	allowed := func(id int32) bool { return len(r.Allowed) == 0 || slices.Contains(r.Allowed, id) }
	eligible := slices.DeleteFunc(slices.Clone(r.Brokers), func(b Broker) bool { return !allowed(b.ID) })
	if r.Factor < 1 || r.Factor > len(eligible) {
		return nil, fmt.Errorf("invalid replication factor %d: must be between 1 and %d, the number of eligible brokers", r.Factor, len(eligible))
	}
	var plan []moves.Move
	for _, p := range partitions {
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
		if !slices.Equal(to, p.Replicas) {
			plan = append(plan, moves.Move{Topic: p.Topic, Partition: p.Partition, From: p.Replicas, To: to, Bytes: p.Bytes})
		}
	}
	return plan, nil
}

// surplus returns the index of the replica to drop. It prefers a replica that is out of sync, then
// one that shares its rack, and then the last one.
func (r Resize) surplus(p Partition, replicas []int32) (index int) {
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
func (r Resize) inRackOf(broker int32, replicas []int32) (n int) {
	i := slices.IndexFunc(r.Brokers, func(b Broker) bool { return b.ID == broker })
	for _, b := range r.Brokers {
		if i >= 0 && b.Rack != "" && b.Rack == r.Brokers[i].Rack && slices.Contains(replicas, b.ID) {
			n++
		}
	}
	return n
}
