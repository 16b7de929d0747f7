package balance

import (
	"fmt"
	"slices"
)

// Cluster is the state and load of a cluster. The methods return modified copies.
type Cluster struct {
	Brokers    []Broker
	Partitions []Partition
	Dirs       []Dir // Compute does not use them
}

// Broker is the state of a broker.
type Broker struct {
	ID   int32  `json:"id"`
	Host string `json:"host"`
	Rack string `json:"rack"` // a broker without a rack counts as a rack of its own
	// Offline means that the broker is not in service. It keeps its replicas unless Drain is set.
	Offline bool `json:"offline"`
	// Drain means that the broker must hold no replicas.
	Drain bool `json:"drain"`
	// Demoted means that the broker must lead no partition that another replica can lead.
	Demoted bool `json:"demoted"`
	// Cordoned means that the broker receives no replicas and is exempt from the soft goals.
	Cordoned bool `json:"cordoned"`
	// Impaired means that the controller elects the broker only if it must, because the broker is slow or has
	// broken links. The plan treats it as cordoned, and gives it no leadership.
	Impaired bool `json:"impaired,omitempty"`
	// CapacityBytes is the size of the broker's disks, or 0 if it is unknown.
	CapacityBytes int64 `json:"capacityBytes"`
	// OtherBytes is the disk space that is used by files other than replicas.
	OtherBytes int64 `json:"otherBytes"`
}

// Partition is the state and load of a partition.
type Partition struct {
	Topic     string
	Partition int32
	Replicas  []int32 // the first replica is the preferred leader
	ISR       []int32 // nil means all replicas
	Leader    int32   // negative if there is no leader
	MinISR    int     // 0 if it is unknown
	Bytes     int64   // the size of one replica
	// BytesIn is the rate at which producers write, and BytesOut the rate at which consumers read,
	// in bytes per second.
	BytesIn, BytesOut float64
	RecordsIn         float64 // records per second; no goal uses it
	// LeaderRacks is moldau.leader.racks. The controller elects a replica in those racks if one can lead.
	LeaderRacks []string
	// Fixed means that the partition must not change. Its load still counts.
	Fixed bool
}

// InSync reports whether the replica on a broker is in the ISR.
func (p *Partition) InSync(broker int32) bool { return p.ISR == nil || slices.Contains(p.ISR, broker) }

// leaderBytesOut returns the rate at which the leader sends to consumers and followers.
func (p *Partition) leaderBytesOut() float64 {
	return p.BytesOut + p.BytesIn*float64(max(len(p.Replicas)-1, 0))
}

// InLeaderRacks returns the replicas of a partition that are in its leader racks.
func (c Cluster) InLeaderRacks(p *Partition) (replicas []int32) {
	if len(p.LeaderRacks) == 0 {
		return nil
	}
	for _, b := range c.Brokers {
		if slices.Contains(p.Replicas, b.ID) && slices.Contains(p.LeaderRacks, b.Rack) {
			replicas = append(replicas, b.ID)
		}
	}
	return replicas
}

// Mark calls mark for each of the given brokers. It fails if a broker does not exist.
func (c Cluster) Mark(ids []int32, mark func(*Broker)) (Cluster, error) {
	c.Brokers = slices.Clone(c.Brokers)
	for _, id := range ids {
		i := slices.IndexFunc(c.Brokers, func(b Broker) bool { return b.ID == id })
		if i < 0 {
			return c, fmt.Errorf("broker %d does not exist", id)
		}
		mark(&c.Brokers[i])
	}
	return c, nil
}

// Fix sets Fixed in the partitions that match.
func (c Cluster) Fix(match func(*Partition) bool) Cluster {
	c.Partitions = slices.Clone(c.Partitions)
	for i := range c.Partitions {
		p := &c.Partitions[i]
		p.Fixed = p.Fixed || match(p)
	}
	return c
}

// Only fixes all partitions that have no replica on one of the given brokers.
func (c Cluster) Only(brokers []int32) Cluster {
	return c.Fix(func(p *Partition) bool { return len(without(p.Replicas, brokers)) == len(p.Replicas) })
}

// Apply returns the cluster after the moves have completed.
func (c Cluster) Apply(moves []Move) Cluster {
	type key struct {
		topic     string
		partition int32
	}
	index := make(map[key]*Move, len(moves))
	for i := range moves {
		index[key{moves[i].Topic, moves[i].Partition}] = &moves[i]
	}
	c.Partitions = slices.Clone(c.Partitions)
	for i := range c.Partitions {
		p := &c.Partitions[i]
		m := index[key{p.Topic, p.Partition}]
		if m == nil {
			continue
		}
		if p.ISR != nil {
			p.ISR = append(without(p.ISR, m.Removed()), m.Added()...)
		}
		p.Replicas, p.Leader = m.To, m.NewLeader
	}
	return c
}

// Load is the load of a broker.
type Load struct {
	Broker
	Bytes    int64 `json:"bytes"`
	Replicas int   `json:"replicas"`
	Leaders  int   `json:"leaders"`
	// BytesIn is the rate at which the broker receives from producers and leaders. LeaderBytesIn is
	// the part that producers send. BytesOut is the rate at which it sends to consumers and followers.
	BytesIn       float64 `json:"bytesInPerSecond"`
	LeaderBytesIn float64 `json:"leaderBytesInPerSecond"`
	BytesOut      float64 `json:"bytesOutPerSecond"`
	// PotentialBytesOut is the value of BytesOut if the broker led all of its partitions.
	PotentialBytesOut float64 `json:"potentialBytesOutPerSecond"`
}

// DiskUse returns the fraction of the broker's disks that is in use, or 0 if their size is unknown.
func (l Load) DiskUse() float64 {
	if l.CapacityBytes <= 0 {
		return 0
	}
	return float64(l.Bytes+l.OtherBytes) / float64(l.CapacityBytes)
}

// Loads returns the load of each broker, in the order of c.Brokers.
func (c Cluster) Loads() []Load {
	loads, index := make([]Load, len(c.Brokers)), make(map[int32]*Load, len(c.Brokers))
	for i, b := range c.Brokers {
		loads[i].Broker, index[b.ID] = b, &loads[i]
	}
	for i := range c.Partitions {
		p := &c.Partitions[i]
		for _, id := range p.Replicas {
			l := index[id]
			if l == nil {
				continue
			}
			l.Bytes += p.Bytes
			l.Replicas++
			if l.Offline {
				continue
			}
			l.BytesIn += p.BytesIn
			l.PotentialBytesOut += p.leaderBytesOut()
			if id == p.Leader {
				l.Leaders++
				l.LeaderBytesIn += p.BytesIn
				l.BytesOut += p.leaderBytesOut()
			}
		}
	}
	return loads
}

// without returns the elements of list that are not in others.
func without(list, others []int32) []int32 {
	rest := []int32{}
	for _, id := range list {
		if !slices.Contains(others, id) {
			rest = append(rest, id)
		}
	}
	return rest
}
