package controller

import (
	"bytes"

	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/moldau/moldau/broker/kafka"
	"github.com/moldau/moldau/broker/metadata/metarecord"
)

// commitProposal commits the entries and roots that a node proposes. The entries are accepted
// together or not at all. Each root has its own result. A repeated proposal succeeds again.
func (m *Machine) commitProposal(req *kmsg.AlterPartitionRequest) ([]metarecord.Record, kmsg.Response) {
	p, err := metarecord.ProposalOf(req)
	if err != nil {
		return nil, ErrorReply(req, kafka.ErrInvalidRequest, "")
	}
	if b := m.img.Broker(req.BrokerID); len(p.Roots) > 0 && (b == nil || b.BrokerEpoch != req.BrokerEpoch) {
		return nil, ErrorReply(req, kafka.ErrStaleBrokerEpoch, "")
	}
	records, code := m.entryRecords(p.Entries)
	if code != kafka.ErrNone {
		return nil, ErrorReply(req, code, "")
	}
	codes := make([]kafka.ErrorCode, len(p.Roots))
	seen := make(map[kafka.TopicPartition]bool)
	for i := range p.Roots {
		proposed := &p.Roots[i]
		if codes[i] = kafka.ErrInvalidRequest; seen[proposed.ID()] {
			continue
		}
		seen[proposed.ID()] = true
		var next *metarecord.Root
		if next, codes[i] = m.nextRoot(req.BrokerID, proposed); next != nil {
			records = append(records, rootRecord(next))
		}
	}
	for _, r := range records {
		if !fits([]metarecord.Record{r}) {
			return nil, ErrorReply(req, kafka.ErrMessageTooLarge, "")
		}
	}
	reply := kmsg.NewPtrAlterPartitionResponse()
	metarecord.SetRootResults(reply, codes)
	return records, reply
}

// entryRecords returns the records for entries that each have the next version of their key.
func (m *Machine) entryRecords(entries []metarecord.Entry) (records []metarecord.Record, code kafka.ErrorCode) {
	seen := make(map[string]bool)
	for _, e := range entries {
		now := m.img.Entry(e.Key)
		switch {
		case e.Key == "" || seen[e.Key]:
			return nil, kafka.ErrInvalidRequest
		case e.Remove && now == nil, !e.Remove && now != nil && now.Version == e.Version && bytes.Equal(now.Value, e.Value):
		case e.Version != m.img.NextEntry(e.Key, nil).Version:
			return nil, kafka.ErrInvalidUpdateVersion
		default:
			records = append(records, &metarecord.NoOp{Entries: []metarecord.Entry{e}})
		}
		seen[e.Key] = true
	}
	return records, kafka.ErrNone
}

// nextRoot returns the root that results from a proposal, or nil if the root does not change. Only
// the current leader may change a root, and only with the next sequence number (rule T1).
func (m *Machine) nextRoot(broker int32, proposed *metarecord.Root) (*metarecord.Root, kafka.ErrorCode) {
	p := m.img.Partition(proposed.ID())
	switch {
	case p == nil:
		return nil, kafka.ErrUnknownTopicID
	case p.Leader != broker || p.LeaderEpoch != proposed.LeaderEpoch:
		return nil, kafka.ErrFencedLeaderEpoch
	}
	var now metarecord.Root
	if p.Root != nil {
		now = *p.Root
	}
	switch {
	case !proposed.Tiered:
		return nil, kafka.ErrInvalidRequest
	case proposed.Sequence == 0 && now.Tiered && proposed.Generation == now.Generation:
		if proposed.Start <= now.Start {
			return nil, kafka.ErrNone
		}
		now.Start = proposed.Start
		return &now, kafka.ErrNone
	case proposed.Sequence == 0:
		return nil, kafka.ErrInvalidUpdateVersion
	case proposed.Sequence == now.Sequence && proposed.LeaderEpoch == now.LeaderEpoch && proposed.Manifest == now.Manifest:
		return nil, kafka.ErrNone
	case proposed.Sequence != now.Sequence+1:
		return nil, kafka.ErrInvalidUpdateVersion
	case !now.Tiered && !m.cfg.Configs.TopicPolicy(topicSettings(m.img, m.img.Topic(proposed.TopicID).Name)).Tiered:
		return nil, kafka.ErrInvalidUpdateVersion
	}
	next := *proposed
	if now.Tiered { // the start may have risen during the upload
		next.Start = max(next.Start, now.Start)
	}
	return &next, kafka.ErrNone
}

func rootRecord(r *metarecord.Root) *metarecord.NoOp {
	return &metarecord.NoOp{Roots: []metarecord.Root{*r}}
}
