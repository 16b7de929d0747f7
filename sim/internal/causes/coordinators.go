package causes

import (
	"fmt"
	"slices"
	"time"

	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/moldau/moldau/broker/kafka"
	"github.com/moldau/moldau/broker/metadata/metaimage"
	"github.com/moldau/moldau/broker/partition/coord"
)

// This file applies the causes of partitions to the logs of coordinators.

const shareStateTopic = "__share_group_state"

// logOf returns the partition of a coordinator's topic that has a key.
func (c *checker) logOf(topic, key string) part {
	p := part{topic: topic}
	c.anySaw(0, forever, func(m *metaimage.Image) bool {
		t := m.TopicByName(topic)
		if t != nil {
			p.index = coord.PartitionOf(t, key)
		}
		return t != nil
	})
	return p
}

// log returns the partition of the coordinator that the request is for.
func (f *failure) log() part {
	switch {
	case f.is(kmsg.FindCoordinator) && f.asked.number("CoordinatorType") == 1:
		return f.logOf(kafka.TransactionsTopicName, f.group)
	case f.is(txnAPIs...):
		return f.logOf(kafka.TransactionsTopicName, f.txn)
	}
	return f.logOf(kafka.OffsetsTopicName, f.group)
}

// about returns the failure as if it concerned another partition.
func (f *failure) about(p part) *failure {
	other := *f
	other.part = p
	return &other
}

// ofLog applies causes to the partition of the request's coordinator.
func ofLog(causes ...cause) cause {
	return func(f *failure) bool { return anyOf(causes...)(f.about(f.log())) }
}

// ofAnyPartition applies causes to each partition of the request. A session may have any replica of the node.
func ofAnyPartition(causes ...cause) cause {
	return func(f *failure) bool {
		inSession := f.asked.number("SessionEpoch", "ShareSessionEpoch") > 0
		return slices.ContainsFunc(f.Replicas, func(r *replica) bool {
			p := part{r.Topic, r.TopicID, r.Index}
			_, named := f.itemOf(p)
			return r.Node == f.node && (named || inSession && (r.Closed == 0 || r.Closed > f.sent)) && anyOf(causes...)(f.about(p))
		})
	}
}

// ofTopic applies causes to each partition of a topic. They hold for a topic that does not exist yet.
func ofTopic(topic string, causes ...cause) cause {
	return func(f *failure) bool {
		return absent(f.about(part{topic: topic})) || slices.ContainsFunc(f.Replicas, func(r *replica) bool {
			return r.Topic == topic && anyOf(causes...)(f.about(part{topic: topic, index: r.Index}))
		})
	}
}

// movedSince reports whether the partition was created, or has had a new leader epoch, since a time.
func (f *failure) movedSince(p part, from time.Duration) bool {
	epoch := int32(-1)
	return f.anySaw(from, f.at, func(m *metaimage.Image) bool {
		now := p.in(m)
		if now == nil || epoch >= 0 && now.LeaderEpoch != epoch {
			return true
		}
		epoch = now.LeaderEpoch
		return false
	})
}

// justMoved holds while a new leader may still be loading, and its followers may be reconnecting.
func justMoved(f *failure) bool { return f.movedSince(f.part, f.sent-recovery) }

// loadedSince reports whether any coordinator has loaded the partition since a time.
func (f *failure) loadedSince(p part, from time.Duration) bool {
	return slices.ContainsFunc(f.Replicas, func(r *replica) bool {
		return r.of(p) && anyWithin(r.Loads, from, f.at)
	})
}

// active reports whether the node of an exchange was the partition's latest leader, and had loaded it.
func (c *checker) active(p part, x *exchange) bool {
	for _, r := range slices.Backward(c.Replicas) {
		for i := len(r.Loads) - 1; i >= 0 && r.Node == x.node && r.of(p); i-- {
			if at := r.Loads[i]; at <= x.sent {
				return c.next("end", x.node, at) > x.sent && !c.deposedIn(p, &exchange{node: x.node, sent: at, at: x.at})
			}
		}
	}
	return false
}

// loading holds if the coordinator has not loaded its log in the latest epoch, and has had no chance to.
func loading(f *failure) bool {
	return !f.active(f.part, f.exchange) && (justMoved(f) || peersFailed(f) || underMinISR(f) || leaderless(f))
}

// unavailable holds if a coordinator on another node may be unable to respond.
func unavailable(f *failure) bool {
	return peersFailed(f) || justMoved(f) || leaderless(f) || underMinISR(f)
}

// anyUnavailable holds if some partition may be unable to commit an append, such as a marker.
func anyUnavailable(f *failure) bool {
	return peersFailed(f) || slices.ContainsFunc(f.Replicas, func(r *replica) bool {
		other := f.about(part{r.Topic, r.TopicID, r.Index})
		return len(r.States) > 0 && r.States[0].At <= f.at && (r.Closed == 0 || r.Closed > f.sent-recovery) && (unavailable(other) || partitionCorrupted(other))
	})
}

// txnUnavailable holds if the node cannot verify a transaction with its coordinator.
func txnUnavailable(f *failure) bool {
	return f.txn != "" && unavailable(f.about(f.logOf(kafka.TransactionsTopicName, f.txn)))
}

// txnQueueFull is like queueFull for the coordinator that verifies the request's transaction.
func txnQueueFull(f *failure) bool {
	return f.txn != "" && f.about(f.logOf(kafka.TransactionsTopicName, f.txn)).hadBacklog(noNode, f.verifiedFrom(), f.queueLen())
}

// shareStateUnavailable holds if the share coordinator of the partition may be unable to respond.
func shareStateUnavailable(f *failure) bool {
	if f.index == noIndex || f.id == (kafka.UUID{}) {
		return ofTopic(shareStateTopic, unavailable)(f)
	}
	return unavailable(f.about(f.logOf(shareStateTopic, fmt.Sprintf("%s:%s:%d", f.group, f.id, f.index))))
}
