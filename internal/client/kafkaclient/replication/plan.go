package replication

import (
	"slices"

	"github.com/moldau/moldau/internal/client/balance"
	"github.com/moldau/moldau/internal/client/balance/moves"
)

func keyOf(p balance.Partition) moves.Key { return moves.Key{Topic: p.Topic, Partition: p.Partition} }

// reachable returns the number of replicas, up to factor, that a partition can have if it keeps all
// its replicas and gains none on a cordoned broker. It does not exceed the number of brokers in service,
// so an offline replica is not replaced.
func reachable(brokers []balance.Broker, p balance.Partition, factor int) int {
	n := 0
	for _, b := range brokers {
		if !b.Cordoned || slices.Contains(p.Replicas, b.ID) {
			n++
		}
	}
	return min(n, factor)
}

// shortPartitions returns the partitions that can gain a replica.
func shortPartitions(c balance.Cluster, factor int) (short []moves.Key) {
	for _, p := range c.Partitions {
		if len(p.Replicas) < reachable(c.Brokers, p, factor) {
			short = append(short, keyOf(p))
		}
	}
	return short
}

// plan returns the new replicas of the partitions in c. current is a later description of the cluster.
// A partition is left for a later plan if it has no leader, is being reassigned or has changed since c.
func plan(c balance.Cluster, current map[moves.Key]moves.Partition, factor int) (map[moves.Key][]int32, error) {
	byFactor := make([]map[moves.Key]bool, min(factor, len(c.Brokers))+1)
	for _, p := range c.Partitions {
		now, want := current[keyOf(p)], reachable(c.Brokers, p, factor)
		if len(p.Replicas) >= want || now.Leader < 0 || now.Reassigning() || !slices.Equal(now.Replicas, p.Replicas) {
			continue
		}
		if byFactor[want] == nil {
			byFactor[want] = map[moves.Key]bool{}
		}
		byFactor[want][keyOf(p)] = true
	}
	targets := map[moves.Key][]int32{}
	for want, selected := range byFactor {
		resized, err := balance.ResizePlan(c, func(key moves.Key) bool { return selected[key] }, want, nil)
		if err != nil {
			return nil, err
		}
		for _, m := range resized {
			targets[moves.Key{Topic: m.Topic, Partition: m.Partition}] = m.To
		}
	}
	return targets, nil
}
