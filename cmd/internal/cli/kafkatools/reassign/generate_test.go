package reassign

import (
	"math/rand/v2"
	"testing"

	"github.com/moldau/moldau/internal/client/admin/adminclient"
)

// A proposal uses as many racks as possible for each partition, and balances leaders and replicas.
func TestPlace(t *testing.T) {
	for seed := range uint64(200) {
		random := rand.New(rand.NewPCG(seed, 0))
		racks, perRack := 1+random.IntN(4), 1+random.IntN(3)
		var brokers []*candidate
		for id := range racks * perRack {
			brokers = append(brokers, &candidate{id: int32(id), rack: string(rune('a' + id%racks))})
		}
		factor, current := 1+random.IntN(len(brokers)), assignment{}
		for i := range random.Int32N(50) {
			current[adminclient.Partition{Topic: "t", Index: i}] = make([]int32, factor)
		}
		proposed, err := place(current, brokers, random)
		if err != nil || len(proposed) != len(current) {
			t.Fatalf("seed %d: %d partitions, %v", seed, len(proposed), err)
		}
		leaders, replicas := map[int32]int{}, map[int32]int{}
		for p, ids := range proposed {
			distinct, used := map[int32]bool{}, map[string]bool{}
			for _, id := range ids {
				distinct[id], used[brokers[id].rack] = true, true
				replicas[id]++
			}
			if leaders[ids[0]]++; len(distinct) != factor || len(used) != min(factor, racks) {
				t.Fatalf("seed %d: %s has the replicas %v in %d racks", seed, p, ids, racks)
			}
		}
		for _, a := range brokers {
			for _, b := range brokers {
				if leaders[a.id]-leaders[b.id] > 1 || replicas[a.id]-replicas[b.id] > 2 {
					t.Fatalf("seed %d: leaders %v, replicas %v", seed, leaders, replicas)
				}
			}
		}
	}
}
