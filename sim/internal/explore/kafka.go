package explore

import (
	"slices"

	"github.com/moldau/moldau/broker/kafka"
	"github.com/moldau/moldau/broker/metadata/metaimage"
	"github.com/moldau/moldau/broker/metadata/metarecord"
	"github.com/moldau/moldau/broker/metadata/mixed"
	"github.com/moldau/moldau/broker/partition/replica"
)

// This file models the controller of Apache Kafka 4.4 with eligible leader replicas. It follows
// PartitionChangeBuilder and ReplicationControlManager, without reassignments and the operator's elections.

// kafkaState is a copy of the metadata that Kafka's controller changes.
type kafkaState struct {
	w       *World
	before  *control
	records []metarecord.Record
	part    *metarecord.Partition
	brokers map[int32]*metarecord.RegisterBroker
}

func (w *World) kafkaStateOf(c *control) *kafkaState {
	k := &kafkaState{w: w, before: c, brokers: map[int32]*metarecord.RegisterBroker{}}
	for r := range c.img.Records() {
		switch original := r.(type) {
		case *metarecord.RegisterBroker:
			k.brokers[original.BrokerID] = new(*original)
			r = k.brokers[original.BrokerID]
		case *metarecord.Partition:
			k.part = new(*original)
			r = k.part
		}
		k.records = append(k.records, r)
	}
	return k
}

func without(ids []int32, omitted ...int32) []int32 {
	return slices.DeleteFunc(slices.Clone(ids), func(id int32) bool { return slices.Contains(omitted, id) })
}

// commit sets the ISR, runs an election and returns the new metadata. The broker unclean may have lost records.
func (k *kafkaState) commit(isr []int32, unclean int32) *control {
	p, old := k.part, k.before.part
	var elr []int32
	if len(isr) < k.before.minISR() {
		elr = without(without(slices.Concat(old.ELR, old.ISR), isr...), unclean)
		slices.Sort(elr)
	}

	leader, lossy := k.elect(isr, elr)
	switch {
	case lossy:
		isr, elr, p.LeaderRecoveryState = []int32{leader}, nil, metaimage.Recovering
	case slices.Contains(elr, leader):
		isr, elr = []int32{leader}, without(elr, leader)
	}
	if leader != old.Leader {
		p.LeaderEpoch++
		if leader != metaimage.NoLeader {
			p.LastKnownELR = nil
		} else if len(p.LastKnownELR) == 0 {
			p.LastKnownELR = []int32{old.Leader}
		}
	}
	p.Leader, p.ISR, p.EligibleLeaderReplicas = leader, isr, elr

	if leader != old.Leader || !slices.Equal(isr, old.ISR) || !slices.Equal(elr, old.ELR) ||
		p.LeaderRecoveryState != old.Recovery {
		p.PartitionEpoch++
		p.PartitionEpoch = k.before.epochAfter(p)
	}
	return controlOf(k.records)
}

// elect returns the leader, and whether its election is unclean.
func (k *kafkaState) elect(isr, elr []int32) (leader int32, lossy bool) {
	p := k.part
	isActive := func(id int32) bool { return k.brokers[id] != nil && !k.brokers[id].Fenced }
	candidates := isr
	if len(isr) == 0 {
		candidates = elr
	}
	for _, id := range slices.Concat([]int32{p.Leader}, p.Replicas) {
		if slices.Contains(candidates, id) && isActive(id) {
			return id, false
		}
	}
	if len(candidates) == 0 && len(p.LastKnownELR) == 1 && isActive(p.LastKnownELR[0]) {
		return p.LastKnownELR[0], true
	}
	if at := slices.IndexFunc(p.Replicas, isActive); at >= 0 && k.w.Unclean {
		return p.Replicas[at], true
	}
	return metaimage.NoLeader, false
}

// kafkaHeartbeat fences or unfences a broker.
func (w *World) kafkaHeartbeat(c *control, i int, fence bool) *control {
	k := w.kafkaStateOf(c)
	k.brokers[idOf(i)].Fenced = fence
	if fence {
		return k.commit(without(c.part.ISR, idOf(i)), metaimage.NoLeader)
	}
	return k.commit(c.part.ISR, metaimage.NoLeader)
}

// kafkaRegister registers a new incarnation of a broker. Kafka's controller learns only whether its shutdown was clean.
func (w *World) kafkaRegister(c *control, i int, clean bool, proof *metarecord.Proof) *control {
	k := w.kafkaStateOf(c)
	b := k.brokers[idOf(i)]
	stopped := int64(-1)
	if clean {
		stopped = b.BrokerEpoch
	}
	unclean := int32(metaimage.NoLeader)
	if mixed.PreviousBrokerEpoch([]int64{stopped}, proof) != b.BrokerEpoch {
		unclean = b.BrokerID
	}
	b.BrokerEpoch, b.Fenced = b.BrokerEpoch+10, true
	return k.commit(without(c.part.ISR, b.BrokerID), unclean)
}

// kafkaAlter processes a proposal. One that changes nothing keeps the partition epoch.
func (w *World) kafkaAlter(c *control, from int, epoch int64, p *replica.Proposal) (*control, replica.ProposalResult) {
	result := replica.ProposalResult{Attempt: p.Attempt}
	var isr []int32
	eligible := true
	for _, m := range p.ISR {
		b := c.img.Broker(m.Broker)
		isr = append(isr, m.Broker)
		eligible = eligible && !b.Fenced && (m.Epoch == -1 || m.Epoch == b.BrokerEpoch)
	}
	switch {
	case epoch != c.broker(from).BrokerEpoch:
		result.Code = kafka.ErrStaleBrokerEpoch
	case p.LeaderEpoch < c.part.LeaderEpoch:
		result.Code = kafka.ErrFencedLeaderEpoch
	case p.PartitionEpoch < c.part.PartitionEpoch:
		result.Code = kafka.ErrInvalidUpdateVersion
	case !p.Recovered && (len(isr) > 1 || c.part.Recovery == metaimage.Recovered):
		result.Code = kafka.ErrInvalidRequest
	case !eligible:
		result.Code = kafka.ErrIneligibleReplica
	default:
		k := w.kafkaStateOf(c)
		if p.Recovered {
			k.part.LeaderRecoveryState = metaimage.Recovered
		}
		c = k.commit(isr, metaimage.NoLeader)
		result.PartitionEpoch = c.part.PartitionEpoch
	}
	return c, result
}

// mixedRole returns the part of a role that only a Kafka cluster has.
func (w *World) mixedRole(id int32) *replica.MixedRole {
	if !w.Mixed {
		return nil
	}
	role := &replica.MixedRole{AcceptsLoss: w.Unclean}
	if w.KafkaPeers {
		role.KafkaBrokers = without(idsOf(abc()), id)
	}
	return role
}

// isHeldWithCause reports whether an elected replica refuses to lead because another broker has a batch that it lacks.
// Only the operator can end that state.
func (x *worker) isHeldWithCause(s *state, leader *broker) bool {
	if !leader.status.Held {
		return false
	}
	for _, id := range s.brokers {
		other := &x.brokers.get(id).disk
		for offset := other.base; offset < other.end(); offset++ {
			theirs, _ := other.at(offset)
			if own, ok := leader.disk.at(offset); !ok || own != theirs {
				return true
			}
		}
	}
	return false
}
