package workload

import (
	"cmp"
	"encoding/hex"
	"fmt"
	"slices"

	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/moldau/moldau/linearizability/history"
	"github.com/moldau/moldau/sim/internal/actor"
)

// shareExchange is one ShareFetch request and the operations that it carries.
type shareExchange struct {
	req           *kmsg.ShareFetchRequest
	parts         []actor.Part
	fetches, acks map[actor.Part]*history.Op
}

// exchange sends one ShareFetch request to a node, if the member reads from it or holds its records.
// It reports whether the node responded.
func (m *sharer) exchange(node int32) bool {
	wanted := slices.DeleteFunc(slices.Clone(m.assigned), func(p actor.Part) bool {
		l, known := m.Leaders[p]
		m.Stale = m.Stale || !known
		return !known || l.Node != node
	})
	s := m.sessions[node]
	if len(wanted) == 0 && (s == nil || len(s.parts) == 0) {
		return false
	}
	l := m.Link(node)
	if l == nil {
		delete(m.sessions, node)
		return false
	}
	if s == nil || s.link != l {
		s = &shareSession{link: l, held: map[actor.Part][]history.ShareRecord{}, gaps: map[actor.Part][]int64{}}
		m.sessions[node] = s
	}
	x := m.prepare(s, wanted)
	call := l.RoundTrip(x.req, m.CallTimeout+shareWait)
	resp, _ := call.Resp.(*kmsg.ShareFetchResponse)
	if s.epoch++; resp == nil || resp.ErrorCode != 0 {
		delete(m.sessions, node)
		l.Close(actor.ErrGivenUp)
		m.finish(x, call.Unknown(), call.At)
		m.Failed(cmp.Or(call.Err, actor.ErrGivenUp))
		return false
	}
	m.Succeeded()
	for _, t := range resp.Topics {
		for i := range t.Partitions {
			m.take(s, x, actor.Part{Topic: t.TopicID, Number: t.Partitions[i].Partition}, &t.Partitions[i], call.At)
		}
	}
	if len(x.acks) > 0 {
		m.Env.Recorder.Fail(m.Env.Name, "a ShareFetch response omits the result of acknowledgements")
	}
	m.finish(x, history.OutcomeOK, call.At)
	return true
}

// prepare builds a request and begins its operations.
func (m *sharer) prepare(s *shareSession, wanted []actor.Part) *shareExchange {
	x := &shareExchange{fetches: map[actor.Part]*history.Op{}, acks: map[actor.Part]*history.Op{}, req: &kmsg.ShareFetchRequest{
		Version: 2, GroupID: &m.Group, MemberID: &m.id, ShareSessionEpoch: s.epoch, MaxWaitMillis: int32(shareWait.Milliseconds()),
		MinBytes: 1, MaxBytes: 1 << (8 + m.Env.Rand.IntN(12)), MaxRecords: m.MaxRecords, BatchSize: m.MaxRecords,
	}}
	if m.Exact {
		x.req.ShareAcquireMode = 1
	}
	x.req.IsRenewAck = len(s.held) > 0 && m.Env.Chance(100)
	if x.req.IsRenewAck {
		x.req.MaxWaitMillis, x.req.MinBytes, x.req.MaxBytes, x.req.MaxRecords = 0, 0, 0, 0
	}
	x.parts = slices.Clone(wanted)
	for _, p := range s.parts {
		if !slices.Contains(wanted, p) {
			x.parts = append(x.parts, p)
			x.req.ForgottenTopicsData = append(x.req.ForgottenTopicsData, kmsg.ShareFetchRequestForgottenTopicsData{TopicID: p.Topic, Partitions: []int32{p.Number}})
		}
	}
	for _, p := range x.parts {
		reads, out := slices.Contains(wanted, p), kmsg.ShareFetchRequestTopicPartition{Partition: p.Number}
		if records := m.decide(s, p, x.req.IsRenewAck, reads); len(records)+len(s.gaps[p]) > 0 {
			x.acks[p] = m.begin(history.KindShareAck, s.link, p, records)
			for _, r := range s.withGaps(p, records) {
				out.AcknowledgementBatches = append(out.AcknowledgementBatches,
					kmsg.ShareFetchRequestTopicPartitionAcknowledgementBatch{FirstOffset: r.Offset, LastOffset: r.Offset, AcknowledgeTypes: []int8{int8(r.Ack)}})
			}
		}
		if reads && !x.req.IsRenewAck {
			x.fetches[p] = m.begin(history.KindShareFetch, s.link, p, nil)
		}
		if x.acks[p] != nil || reads && !slices.Contains(s.parts, p) {
			x.req.Topics = append(x.req.Topics, kmsg.ShareFetchRequestTopic{TopicID: p.Topic, Partitions: []kmsg.ShareFetchRequestTopicPartition{out}})
		}
	}
	s.parts = wanted
	return x
}

// withGaps adds the acknowledgements for the acquired offsets that have no record.
func (s *shareSession) withGaps(p actor.Part, records []history.ShareRecord) []history.ShareRecord {
	all := slices.Clone(records)
	for _, offset := range s.gaps[p] {
		all = append(all, history.ShareRecord{Offset: offset})
	}
	delete(s.gaps, p)
	slices.SortStableFunc(all, func(a, b history.ShareRecord) int { return cmp.Compare(a.Offset, b.Offset) })
	return slices.CompactFunc(all, func(a, b history.ShareRecord) bool { return a.Offset == b.Offset })
}

// decide returns the acknowledgements for the held records of a partition.
func (m *sharer) decide(s *shareSession, p actor.Part, renews, reads bool) (acks []history.ShareRecord) {
	held := s.held[p]
	if reads && !renews && m.Env.Chance(300) {
		return nil // the member is still working
	}
	delete(s.held, p)
	for _, r := range held {
		switch r.Ack = history.ShareAccept; {
		case renews && reads:
			r.Ack, s.held[p] = history.ShareRenew, held
		case m.Env.Chance(30):
			continue // the lock expires
		case m.Env.Chance(150):
			r.Ack = history.ShareRelease
		case m.Env.Chance(50):
			r.Ack = history.ShareReject
		}
		acks = append(acks, r)
	}
	return acks
}

func (m *sharer) begin(kind history.Kind, l *actor.Link, p actor.Part, records []history.ShareRecord) *history.Op {
	op := &history.Op{
		Client: m.Env.Name, Node: l.Node, Kind: kind, Topic: hex.EncodeToString(p.Topic[:]), Partition: p.Number,
		Share: &history.Share{Group: m.Group, Member: m.id, Limit: m.Limit, Ordered: m.Ordered, Records: records},
	}
	m.Env.Recorder.Begin(op)
	return op
}

// take records the response for one partition.
func (m *sharer) take(s *shareSession, x *shareExchange, p actor.Part, got *kmsg.ShareFetchResponseTopicPartition, at int64) {
	if op := x.acks[p]; op != nil {
		m.Env.Recorder.Answered(op, got.AcknowledgeErrorCode, at)
		delete(x.acks, p)
	}
	m.Moved(got.ErrorCode)
	op := x.fetches[p]
	if op == nil {
		return
	}
	delete(x.fetches, p)
	records, end, err := m.reader.Read(got.Records, 0)
	for _, a := range got.AcquiredRecords {
		for offset := a.FirstOffset; offset <= a.LastOffset; offset++ {
			i := slices.IndexFunc(records, func(r history.Record) bool { return r.Offset == offset })
			if i < 0 && offset < end && slices.ContainsFunc(m.Topics, func(t *actor.Topic) bool { return t.ID == p.Topic && t.Spec.Sparse() }) {
				s.gaps[p] = append(s.gaps[p], offset)
				continue
			}
			if i < 0 {
				m.Env.Recorder.Fail(m.Env.Name, fmt.Sprintf("a ShareFetch response omits the acquired offset %d: %v", offset, err))
				break
			}
			r := history.ShareRecord{Offset: offset, Value: records[i].Value, Count: a.DeliveryCount}
			op.Share.Records = append(op.Share.Records, r)
			r.Fetch = op.ID
			s.held[p] = append(slices.DeleteFunc(s.held[p], func(o history.ShareRecord) bool { return o.Offset == offset }), r)
		}
	}
	if m.Ordered && len(records) > len(op.Share.Records) {
		m.Env.Recorder.Fail(m.Env.Name, "a ShareFetch response of an ordered group has records that were not acquired")
	}
	slices.SortFunc(s.held[p], func(a, b history.ShareRecord) int { return cmp.Compare(a.Offset, b.Offset) })
	m.Env.Recorder.Answered(op, got.ErrorCode, at)
	if got.ErrorCode != 0 {
		m.Pause(actor.RetryLater)
	}
}

// finish ends the operations that have no result in the response.
func (m *sharer) finish(x *shareExchange, outcome history.Outcome, at int64) {
	for _, p := range x.parts {
		for _, op := range [...]*history.Op{x.acks[p], x.fetches[p]} {
			if op != nil {
				m.Env.Recorder.End(op, outcome, 0, at)
			}
		}
	}
}
