package unrecorded

import (
	"slices"

	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/moldau/moldau/broker/kafka"
	"github.com/moldau/moldau/sim/internal/actor"
)

// Acknowledgement types of the protocol.
const (
	ackGap int8 = iota
	ackAccept
	ackRelease
	ackReject
	ackRenew
)

// queueAck is the acknowledgement of one record.
type queueAck struct {
	*queued
	partition int
	kind      int8
}

// decide draws acknowledgements for the records of a partition that a member will still hold when the request arrives.
func (e *episode) decide(m *queueMember, partition int, renews, accepts bool) (acks []queueAck) {
	const keep = -1
	draw := e.Env.Rand
	kinds := []int8{keep, ackAccept, ackRelease, ackRelease, ackRelease, ackReject}
	if renews {
		kinds = append(kinds, ackRenew, ackRenew, ackRenew)
	}
	kind, changes := actor.Pick(draw, kinds...), actor.Pick(draw, 2, 6, 100)
	for _, r := range e.logs[partition].records {
		if draw.IntN(changes) == 0 {
			kind = actor.Pick(draw, kinds...)
		}
		switch {
		case r.member != m.id || r.deleted || r.until.from < e.now()+queuePrompt/3:
		case r.marker:
			acks = append(acks, queueAck{r, partition, ackGap})
		case accepts:
			acks = append(acks, queueAck{r, partition, ackAccept})
		case kind != keep:
			acks = append(acks, queueAck{r, partition, kind})
		}
	}
	return acks
}

// ackBatches combines the acknowledgements of consecutive offsets, as clients do.
func ackBatches(acks []queueAck) (list []kmsg.ShareFetchRequestTopicPartitionAcknowledgementBatch) {
	for _, a := range acks {
		if n := len(list); n == 0 || list[n-1].LastOffset+1 != a.offset {
			list = append(list, kmsg.ShareFetchRequestTopicPartitionAcknowledgementBatch{FirstOffset: a.offset})
		}
		b := &list[len(list)-1]
		b.LastOffset, b.AcknowledgeTypes = a.offset, append(b.AcknowledgeTypes, a.kind)
	}
	for i := range list {
		if types := list[i].AcknowledgeTypes; slices.Min(types) == slices.Max(types) {
			list[i].AcknowledgeTypes = types[:1]
		}
	}
	return list
}

// applyAcks applies successful acknowledgements to the model.
func (e *episode) applyAcks(acks []queueAck, at span) {
	for _, a := range acks {
		switch a.kind {
		case ackRenew:
			a.until = at.after(queueLock)
		case ackRelease:
			a.fail(&e.queueRules, at, true)
		default:
			a.member, a.until, a.complete, a.discarded, a.rejected = "", at, true, a.kind == ackReject, a.kind == ackReject
		}
	}
}

// acknowledge sends a ShareAcknowledge request with random acknowledgements.
func (e *episode) acknowledge(m *queueMember) {
	if !e.connect(m) || m.epoch == 0 {
		return
	}
	renews := e.Env.Rand.IntN(3) == 0
	byPartition := [][]queueAck{e.decide(m, 0, renews, false), e.decide(m, 1, renews, false)}
	began := e.now()
	codes := e.sendAcks(m, m.epoch, slices.Concat(byPartition...), kafka.ErrNone)
	byPartition = slices.DeleteFunc(byPartition, func(acks []queueAck) bool { return len(acks) == 0 })
	for i, code := range codes {
		want := kafka.ErrNone
		if !e.renewals && slices.ContainsFunc(byPartition[i], func(a queueAck) bool { return a.kind == ackRenew }) {
			want = kafka.ErrInvalidRecordState
		}
		if e.expect(code == want, "an acknowledgement has the result %s instead of %s", code.Name(), want.Name()); code == kafka.ErrNone {
			e.applyAcks(byPartition[i], span{began, e.now()})
		}
	}
}

// sendAcks sends a ShareAcknowledge request, whose result must be want. It returns the result of each
// partition that has acknowledgements.
func (e *episode) sendAcks(m *queueMember, epoch int32, acks []queueAck, want kafka.ErrorCode) (codes []kafka.ErrorCode) {
	t := kmsg.ShareAcknowledgeRequestTopic{TopicID: e.topic.ID}
	for p := range e.logs {
		one := kmsg.ShareAcknowledgeRequestTopicPartition{Partition: int32(p)}
		for _, b := range ackBatches(slices.DeleteFunc(slices.Clone(acks), func(a queueAck) bool { return a.partition != p })) {
			one.AcknowledgementBatches = append(one.AcknowledgementBatches, kmsg.ShareAcknowledgeRequestTopicPartitionAcknowledgementBatch(b))
		}
		if len(one.AcknowledgementBatches) > 0 {
			t.Partitions = append(t.Partitions, one)
		}
	}
	began := e.now()
	call := m.session.RoundTripUntil(&kmsg.ShareAcknowledgeRequest{
		Version: 2, GroupID: &e.name, MemberID: &m.id, ShareSessionEpoch: epoch, Topics: []kmsg.ShareAcknowledgeRequestTopic{t},
		IsRenewAck: slices.ContainsFunc(acks, func(a queueAck) bool { return a.kind == ackRenew }),
	}, m.CallTimeout, e.Env.Stop)
	if !e.expect(call.Err == nil, "ShareAcknowledge failed: %v", call.Err) {
		return nil
	}
	resp := call.Resp.(*kmsg.ShareAcknowledgeResponse)
	e.expect(e.now()-began <= queuePrompt, "ShareAcknowledge took %v", e.now()-began)
	e.expect(resp.ErrorCode == int16(want), "ShareAcknowledge has the result %s instead of %s", kafka.ErrorCode(resp.ErrorCode).Name(), want.Name())
	if resp.ErrorCode != 0 {
		return nil
	}
	m.epoch++
	for _, got := range resp.Topics {
		for _, p := range got.Partitions {
			codes = append(codes, kafka.ErrorCode(p.ErrorCode))
		}
	}
	if !e.expect(len(codes) == len(t.Partitions), "ShareAcknowledge has %d results for %d partitions", len(codes), len(t.Partitions)) {
		return nil
	}
	return codes
}
