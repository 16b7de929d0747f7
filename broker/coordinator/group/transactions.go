package group

import (
	"encoding/binary"
	"math"
	"slices"

	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/moldau/moldau/broker/coordinator/group/internal/core"
	"github.com/moldau/moldau/broker/kafka"
	"github.com/moldau/moldau/broker/partition/coord"
	"github.com/moldau/moldau/internal/base/invariant"
	"github.com/moldau/moldau/internal/simhook/mark"
)

// Offsets that are committed in a transaction (KIP-98) stay pending in their group until the
// transaction's marker is written to this partition. A commit marker applies them, and an abort
// marker discards them. A later non-transactional commit supersedes a pending offset.

// txnOffsets holds the pending offsets that one producer's open transaction has for a group.
type txnOffsets struct {
	producer int64
	offsets  []txnOffset
}

type txnOffset struct {
	topic     string
	partition int32
	committed committed
	nth       uint64 // sequence number, in log order
}

// newest is a sequence number that is higher than that of any pending offset.
const newest = math.MaxUint64

// handleTxnCommit handles TxnOffsetCommit (key 28), versions 0 to 6.
//
//   - Version 3 identifies the member, so that a member that has lost its partitions is rejected
//     (KIP-447).
//   - From version 5, the request also adds the group's partition to the transaction (KIP-890).
//   - Version 6 adds topic IDs.
func (m *Machine) handleTxnCommit(req *coord.Request, r *kmsg.TxnOffsetCommitRequest) {
	plain := plainCommit(r)
	plainResp := kmsg.NewPtrOffsetCommitResponse()
	names, some := m.checkCommitTopics(plain, plainResp)
	if some {
		g, code := m.checkCommit(plain, core.Commit{Version: r.Version, Transactional: true}, names, plainResp)
		if code == kafka.ErrNone {
			m.txn = req.Txn
			code = m.commit(g, plain, names, plainResp)
			m.txn = nil
		}
		if code != kafka.ErrNone {
			rejectCommits(plainResp, code)
		}
	}
	resp := kmsg.NewPtrTxnOffsetCommitResponse()
	for i := range plainResp.Topics {
		t := kmsg.NewTxnOffsetCommitResponseTopic()
		t.Topic, t.TopicID = plainResp.Topics[i].Topic, plainResp.Topics[i].TopicID
		for _, p := range plainResp.Topics[i].Partitions {
			one := kmsg.NewTxnOffsetCommitResponseTopicPartition()
			one.Partition, one.ErrorCode = p.Partition, p.ErrorCode
			t.Partitions = append(t.Partitions, one)
		}
		resp.Topics = append(resp.Topics, t)
	}
	if len(m.step.Out.Records) > 0 {
		m.step.Out.Txn = req.Txn
		m.step.ReplyCommitted(req, resp)
		return
	}
	m.step.Reply(req, resp)
}

// plainCommit converts r to the equivalent OffsetCommit request.
func plainCommit(r *kmsg.TxnOffsetCommitRequest) *kmsg.OffsetCommitRequest {
	plain := kmsg.NewPtrOffsetCommitRequest()
	plain.Version, plain.Group, plain.Generation, plain.MemberID, plain.InstanceID = 9, r.Group, -1, "", nil
	if r.Version >= 3 {
		plain.Generation, plain.MemberID, plain.InstanceID = r.Generation, r.MemberID, r.InstanceID
	}
	if r.Version >= 6 {
		plain.Version = 10
	}
	for i := range r.Topics {
		t := kmsg.NewOffsetCommitRequestTopic()
		t.Topic, t.TopicID = r.Topics[i].Topic, r.Topics[i].TopicID
		for _, p := range r.Topics[i].Partitions {
			one := kmsg.NewOffsetCommitRequestTopicPartition()
			one.Partition, one.Offset, one.Metadata = p.Partition, p.Offset, p.Metadata
			if r.Version >= 2 {
				one.LeaderEpoch = p.LeaderEpoch
			}
			t.Partitions = append(t.Partitions, one)
		}
		plain.Topics = append(plain.Topics, t)
	}
	return plain
}

// handleMarker ends a transaction in this partition (WriteTxnMarkers, key 27).
func (m *Machine) handleMarker(req *coord.Request) {
	m.completeTxn(req.Marker.ID, req.Marker.Commit)
	m.step.Out.Marker = req.Marker
	m.step.ReplyCommitted(req, Refuse(req.Body, kafka.ErrNone))
}

// ReplayIn implements coord.Transactor.
func (m *Machine) ReplayIn(txn coord.Producer, rec coord.Record, offset int64) error {
	if len(rec.Key) < 2 || rec.Value == nil || int16(binary.BigEndian.Uint16(rec.Key)) > keyOffset {
		return m.Replay(rec, offset)
	}
	if invariant.Enabled {
		m.auditReplay(&txn, rec)
	}
	k, err := decodeOffsetKey(rec.Key[2:])
	if err == nil {
		var c committed
		if c, err = decodeOffsetValue(rec.Value); err == nil {
			g := m.groups[string(k.group)]
			if g == nil {
				g = m.create(string(k.group))
			}
			mark.Hit("group.pending-offset-loaded")
			m.addTxnOffset(g, txn.ID, string(k.topic), k.partition, c)
		}
	}
	if err != nil {
		m.unreadable++
	}
	return err
}

// ReplayMarker implements coord.Transactor.
func (m *Machine) ReplayMarker(marker coord.Marker, _ int64) {
	if invariant.Enabled {
		m.auditor().loaded.completeTxn(marker.ID, marker.Commit)
	}
	m.completeTxn(marker.ID, marker.Commit)
}

// addTxnOffset stores a pending offset until the producer's transaction ends.
func (m *Machine) addTxnOffset(g *group, producer int64, topic string, partition int32, c committed) {
	i := slices.IndexFunc(g.openTxns, func(u txnOffsets) bool { return u.producer == producer })
	if i < 0 {
		i = len(g.openTxns)
		g.openTxns = append(g.openTxns, txnOffsets{producer: producer})
		if m.txnGroups == nil {
			m.txnGroups = make(map[int64][]string)
		}
		m.txnGroups[producer] = append(m.txnGroups[producer], g.id)
	}
	u := &g.openTxns[i]
	u.offsets = slices.DeleteFunc(u.offsets, func(o txnOffset) bool { return o.topic == topic && o.partition == partition })
	m.txnOffsetSeq++
	u.offsets = append(u.offsets, txnOffset{topic, partition, c, m.txnOffsetSeq})
}

// completeTxn ends a producer's transaction and applies or discards its pending offsets.
func (m *Machine) completeTxn(producer int64, commit bool) {
	ids := m.txnGroups[producer]
	delete(m.txnGroups, producer)
	for _, id := range ids {
		g := m.groups[id]
		if g == nil {
			continue
		}
		i := slices.IndexFunc(g.openTxns, func(u txnOffsets) bool { return u.producer == producer })
		if i < 0 {
			continue
		}
		offsets := g.openTxns[i].offsets
		g.openTxns = slices.Delete(g.openTxns, i, i+1)
		for _, o := range offsets {
			if commit {
				g.supersede(o.topic, o.partition, o.nth)
				m.setOffset(g, o.topic, o.partition, o.committed)
			}
		}
	}
}

// supersede discards a partition's pending offsets whose sequence number is below nth, because a
// newer record overrides them.
func (g *group) supersede(topic string, partition int32, nth uint64) {
	for i := range g.openTxns {
		u := &g.openTxns[i]
		u.offsets = slices.DeleteFunc(u.offsets, func(o txnOffset) bool {
			return o.topic == topic && o.partition == partition && o.nth < nth
		})
	}
}

// stable reports whether no open transaction has an offset for the partition. g may be nil.
func (g *group) stable(topic string, partition int32) bool {
	if g == nil {
		return true
	}
	for i := range g.openTxns {
		for _, o := range g.openTxns[i].offsets {
			if o.topic == topic && o.partition == partition {
				return false
			}
		}
	}
	return true
}

// hasPending reports whether an open transaction has an offset for the group.
func (g *group) hasPending() bool {
	return slices.ContainsFunc(g.openTxns, func(u txnOffsets) bool { return len(u.offsets) > 0 })
}

// hasPendingOfNewTopic reports whether an open transaction has an offset for the partition that
// belongs to a new topic with the same name as the deleted topic.
func (g *group) hasPendingOfNewTopic(topic string, partition int32, deleted kafka.UUID) bool {
	for i := range g.openTxns {
		for _, o := range g.openTxns[i].offsets {
			if o.topic == topic && o.partition == partition && !o.committed.topicID.IsZero() && o.committed.topicID != deleted {
				return true
			}
		}
	}
	return false
}
