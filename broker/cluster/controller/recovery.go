package controller

import (
	"slices"
	"strings"

	"github.com/moldau/moldau/broker/metadata/metaimage"
	"github.com/moldau/moldau/broker/metadata/metarecord"
)

// recoveredEpochRest is the remainder of a recovered partition's leader epoch, modulo
// RestoredEpochStep, until its first election.
const recoveredEpochRest = RestoredEpochStep / 2

// Recovered returns the image from which a single voter continues after the others were lost (ADR
// 0084). img is that voter's metadata, which may be outdated, and term is its Raft term. The lost
// brokers take no part in the first elections. random is the random part of the new history ID.
func Recovered(
	img *metaimage.Image, term int32, voter int32, lostBrokers []int32, random uint64,
) (*metaimage.Image, error) {
	at := metaimage.Recovery{Offset: img.Offset() + IDJump, Term: JumpEpoch(max(term, img.Epoch())), Random: random}
	var records []metarecord.Record
	for r := range img.Records() {
		switch r := r.(type) {
		case *metarecord.RegisterController:
			if r.ControllerID == voter {
				records = append(records, r)
			}
		case *metarecord.RegisterBroker:
			b := *r
			b.Fenced, b.InControlledShutdown, b.ReplicaEnds = true, false, nil
			b.Demotion = 0
			records = append(records, &b)
		case *metarecord.Partition:
			p := *r
			p.EligibleLeaderReplicas, _ = RecoveryCandidates(img.Topic(r.TopicID).Partition(r.PartitionID), lostBrokers)
			p.Leader, p.ISR, p.Doubtful = metaimage.NoLeader, nil, nil
			p.PlannedLeader = nil
			p.LeaderEpoch, p.PartitionEpoch = JumpEpoch(r.LeaderEpoch)+recoveredEpochRest, JumpEpoch(r.PartitionEpoch)
			records = append(records, &p)
		case *metarecord.NoOp:
			roots := slices.Clone(r.Roots)
			for i := range roots {
				roots[i].LeaderEpoch = -1 // the store may have newer objects
			}
			records = append(records, &metarecord.NoOp{Entries: r.Entries, Roots: roots})
		default:
			records = append(records, r)
		}
	}
	records = append(records, lostFirstRoots(img)...)
	records = append(records,
		&metarecord.ProducerIDs{BrokerID: -1, BrokerEpoch: -1, NextProducerID: img.NextProducerID() + IDJump},
		&metarecord.NoOp{Entries: []metarecord.Entry{img.RecoveryEntry(at)}},
	)
	loader := metaimage.NewLoader(img.ClusterID())
	for _, r := range records {
		if err := loader.Add(r); err != nil {
			return nil, err
		}
	}
	return loader.Image(at.Offset, at.Term), nil
}

// TieredTopics returns the names of the topics that have tiered storage enabled.
func TieredTopics(img *metaimage.Image) (names []string) {
	for name := range img.Topics() {
		enabled, _ := topicSettings(img, name).Topic.Get("remote.storage.enable")
		if strings.EqualFold(strings.TrimSpace(enabled), "true") {
			names = append(names, name)
		}
	}
	return names
}

// lostFirstRoots returns an outdated root for each tiered partition that has none. Its leader would
// otherwise take its local start for the log start offset.
func lostFirstRoots(img *metaimage.Image) (records []metarecord.Record) {
	for _, name := range TieredTopics(img) {
		t := img.TopicByName(name)
		for index, p := range t.Partitions() {
			first := int64(1)
			if p.Root != nil {
				first += p.Root.Sequence
			}
			if p.Root == nil || !p.Root.Tiered {
				records = append(records, rootRecord(&metarecord.Root{
					TopicID: t.ID, PartitionID: index, LeaderEpoch: -1, Tiered: true, Sequence: first, Generation: first, MaxTimestamp: -1,
				}))
			}
		}
	}
	return records
}

// RecoveryCandidates returns the replicas among which the longest log leads after a recovery. The
// ISR may have changed since, so they include the replicas outside it. If no replica that was known
// to be complete survives, only those are candidates, and survives is false.
func RecoveryCandidates(p *metaimage.Partition, lostBrokers []int32) (candidates []int32, survives bool) {
	complete := slices.Concat(p.ISR, p.ELR)
	if len(minus(complete, lostBrokers)) == 0 {
		return complete, false
	}
	return minus(p.Replicas, lostBrokers), true
}

// awaitsLogEnds reports whether a partition has not had a leader since a recovery.
func (c *change) awaitsLogEnds() bool {
	return c.p.Leader == metaimage.NoLeader && len(c.elr) > 0 && c.p.LeaderEpoch%RestoredEpochStep == recoveredEpochRest
}

// reportLogEnd marks a candidate with the log end in its broker's registration, so that the longest
// log is elected when all candidates are marked. A candidate without a log may have been reassigned.
func (c *change) reportLogEnd(broker int32) {
	if !c.awaitsLogEnds() || !slices.Contains(c.elr, broker) {
		return
	}
	if end, ok := c.endOf(broker); ok {
		c.mark(broker, end.LastEpoch, end.End)
	} else {
		c.evict(broker)
	}
}
