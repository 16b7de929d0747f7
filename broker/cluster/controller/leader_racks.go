package controller

import (
	"slices"

	"github.com/moldau/moldau/broker/kafka"
	"github.com/moldau/moldau/broker/metadata/leaderracks"
	"github.com/moldau/moldau/broker/metadata/metaimage"
	"github.com/moldau/moldau/internal/protocol/zones"
)

// This file implements zones.LeaderRacksProperty. The property only orders the candidates of a clean
// election. It never makes a replica electable, and never prevents an election.

func leaderRacksIn(s Settings) leaderracks.Racks {
	value, _ := s.Get(zones.LeaderRacksProperty)
	return zones.ParseRacks(value)
}

// checkLeaderRacks rejects a new rack without brokers, which is probably misspelled.
func (x *decisionBuilder) checkLeaderRacks(before, after Settings) *apiError {
	for _, rack := range leaderRacksIn(after) {
		if !slices.Contains(leaderRacksIn(before), rack) && !x.hasRack(rack) {
			return apiErrorf(kafka.ErrInvalidConfig, "%s lists the rack %s, but no broker has that broker.rack.", zones.LeaderRacksProperty, rack)
		}
	}
	return nil
}

func (x *decisionBuilder) hasRack(rack string) bool {
	for _, b := range x.img.Brokers() {
		if b.Rack != nil && *b.Rack == rack {
			return true
		}
	}
	return false
}

// favoredReplicas returns the replicas in the topic's leader racks. It omits the followers that would soon
// lose the leadership again, because they are being removed, or have a stalled disk or a corrupt log.
func (x *decisionBuilder) favoredReplicas(racks leaderracks.Racks, topic kafka.UUID, p *metaimage.Partition) (favored []int32) {
	for _, b := range p.Replicas {
		if !racks.Includes(x.img, b) {
			continue
		}
		unfit := slices.Contains(p.Removing, b) || x.m.stalledReplica(p, b) || x.m.reportsCorruption(b, kafka.TopicPartition{Topic: topic, Partition: p.ID})
		if b == p.Leader || !unfit {
			favored = append(favored, b)
		}
	}
	return favored
}

// reportsCorruption reports whether a replica's pause after a handover lasted at its broker's last heartbeat.
func (m *Machine) reportsCorruption(broker int32, id kafka.TopicPartition) bool {
	i, ok := m.sessions.find(broker)
	return ok && m.sessions.list[i].isCorrupt(id, m.sessions.list[i].renewedAt)
}

// electionOrder returns the replicas in the order in which a clean election tries them.
func (c *change) electionOrder() []int32 {
	if len(c.favored) == 0 {
		return c.replicas
	}
	return slices.Concat(common(c.replicas, c.favored), minus(c.replicas, c.favored))
}

// preferred returns the target of a preferred leader election. That is the first favored replica that
// leads or can take over, or else the first replica.
func (c *change) preferred() int32 {
	for _, b := range c.favored {
		if b == c.leader || c.mayTakeOver(b) {
			return b
		}
	}
	return c.replicas[0]
}

// leadFromRacks reorders the replicas that the placer has chosen, so that each list starts with a broker in
// the leader racks if it has one. It spreads the leaderships over those brokers.
func leadFromRacks(img *metaimage.Image, racks leaderracks.Racks, all [][]int32) {
	if len(racks) == 0 {
		return
	}
	led := map[int32]int{}
	for _, replicas := range all {
		best := -1
		for i, b := range replicas {
			if racks.Includes(img, b) && img.Broker(b).Available() && (best < 0 || led[b] < led[replicas[best]]) {
				best = i
			}
		}
		if best >= 0 {
			replicas[0], replicas[best] = replicas[best], replicas[0]
			led[replicas[0]]++
		}
	}
}

// firstLeader returns the leader of a new partition.
func firstLeader(img *metaimage.Image, racks leaderracks.Racks, isr []int32) int32 {
	for _, b := range isr {
		if racks.Includes(img, b) && !img.Broker(b).Demoted() {
			return b
		}
	}
	return isr[0]
}
