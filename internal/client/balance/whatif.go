package balance

import (
	"cmp"
	"fmt"
	"slices"
)

// Outage is the immediate effect of losing brokers. It counts only the partitions that lose a replica.
type Outage struct {
	Brokers []int32 `json:"brokers"`
	// UnderReplicated counts the partitions that lose a replica. BelowMinISR counts the partitions
	// among them that still have a leader but reject writes with acks=all. Offline counts the
	// partitions that have no leader.
	UnderReplicated int `json:"underReplicated"`
	BelowMinISR     int `json:"belowMinIsr"`
	Offline         int `json:"offline"`
}

// Lose returns the cluster after the given brokers have failed permanently and new leaders have
// been elected. The brokers are offline and drained.
func (c Cluster) Lose(ids []int32) (Cluster, Outage, error) {
	outage := Outage{Brokers: ids}
	c, err := c.Mark(ids, func(b *Broker) { b.Offline, b.Drain = true, true })
	if err != nil {
		return c, outage, err
	}
	c.Partitions = slices.Clone(c.Partitions)
	for i := range c.Partitions {
		p := &c.Partitions[i]
		remaining := without(p.Replicas, ids)
		if len(remaining) == len(p.Replicas) {
			continue
		}
		p.ISR = slices.DeleteFunc(remaining, func(id int32) bool { return !p.InSync(id) })
		outage.UnderReplicated++
		switch {
		case len(p.ISR) == 0 || p.Leader < 0:
			p.Leader = -1
			outage.Offline++
			continue
		case len(p.ISR) < min(p.MinISR, len(p.Replicas)):
			outage.BelowMinISR++
		}
		if slices.Contains(ids, p.Leader) {
			p.Leader = p.ISR[0]
		}
	}
	return c, outage, nil
}

// InRack returns the brokers of a rack. It fails if the rack has none.
func (c Cluster) InRack(rack string) (ids []int32, err error) {
	for _, b := range c.Brokers {
		if b.Rack == rack && rack != "" {
			ids = append(ids, b.ID)
		}
	}
	if len(ids) == 0 {
		return nil, fmt.Errorf("no broker is in rack %q", rack)
	}
	return ids, nil
}

// Grow returns the cluster with count more brokers, and their IDs. Each has the disks of the largest
// broker. If rack is empty, each joins the rack with the fewest brokers.
func (c Cluster) Grow(count int, rack string) (grown Cluster, ids []int32) {
	c.Brokers = slices.Clone(c.Brokers)
	for range count {
		b := Broker{Rack: rack}
		var racks []string
		sizes := map[string]int{}
		for _, other := range c.Brokers {
			b.ID, b.CapacityBytes = max(b.ID, other.ID+1), max(b.CapacityBytes, other.CapacityBytes)
			if other.Rack != "" && !other.Offline {
				racks = append(racks, other.Rack)
				sizes[other.Rack]++
			}
		}
		if rack == "" && len(racks) > 0 {
			b.Rack = slices.MinFunc(racks, func(x, y string) int { return cmp.Compare(sizes[x], sizes[y]) })
		}
		c.Brokers, ids = append(c.Brokers, b), append(ids, b.ID)
	}
	return c, ids
}
