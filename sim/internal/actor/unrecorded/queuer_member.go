package unrecorded

import (
	"bytes"
	"slices"
	"time"

	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/moldau/moldau/broker/kafka"
	"github.com/moldau/moldau/sim/internal/actor"
	"github.com/moldau/moldau/sim/internal/records"
)

// queueMember is a member of an episode's group. It has its own connection.
type queueMember struct {
	*actor.Client
	id      string
	session *actor.Link // the connection of the share session, or nil
	epoch   int32
	reads   [2]bool // the partitions in the session
	// soleUntil is the latest end of the lock, if the member's last delivery may have met a limit of one.
	// Until then, pacing may withhold further records.
	soleUntil time.Duration
}

// queueFetch holds the parameters of a ShareFetch request.
type queueFetch struct {
	wait                                      time.Duration
	minBytes, maxBytes, maxRecords, batchSize int32
	mode                                      int8
	// reopens starts a new session, which keeps the locks. forgets removes the second partition from the session.
	reopens, forgets bool
	// acks adds random acknowledgements, and accepts accepts all records that the member holds.
	acks, accepts bool
}

func (e *episode) anyFetch() queueFetch {
	draw := e.Env.Rand
	f := queueFetch{
		wait: actor.Pick(draw, 0, 20*time.Millisecond, 20*time.Millisecond, queuePrompt+50*time.Millisecond), minBytes: actor.Pick[int32](draw, 0, 1, 1, 1, 1, 1, 1<<20),
		maxBytes: actor.Pick[int32](draw, 1, 500, 3000, 1<<20, 1<<20), maxRecords: actor.Pick[int32](draw, 1, 3, 10, 40, 200), batchSize: actor.Pick[int32](draw, 1, 4, 200),
		mode: int8(draw.IntN(2)), reopens: draw.IntN(12) == 0, forgets: draw.IntN(6) == 0, acks: draw.IntN(2) == 0,
	}
	if e.sips {
		f.maxRecords, f.mode, f.acks = 1+draw.Int32N(3), 1, true
	}
	return f
}

// connect reports whether a member has a connection to the leader. A new connection has no session.
func (e *episode) connect(m *queueMember) bool {
	node := e.leader()
	m.Brokers = slices.Clone(e.Brokers)
	if l := m.Link(node); l != m.session {
		m.session, m.epoch = l, 0
	}
	return m.session != nil
}

// fetch sends a ShareFetch request and checks the response. It calls during, unless that is nil, while the
// request may be waiting.
func (e *episode) fetch(m *queueMember, f queueFetch, during func()) {
	if !e.running() || !e.connect(m) {
		return
	}
	req, acks := e.fetchRequest(m, &f)
	began := e.now()
	call := m.session.Send(req, m.CallTimeout)
	if during != nil {
		e.Pause(queuePrompt / 3)
		during()
	}
	for waited := time.Duration(0); !actor.Closed(call.Done); waited += 10 * time.Millisecond {
		if e.Env.Clock.Sleep(10*time.Millisecond, call.Done); waited > m.CallTimeout {
			m.session.Close(actor.ErrTimeout)
		}
	}
	resp, _ := call.Resp.(*kmsg.ShareFetchResponse)
	if m.epoch++; !e.expect(call.Err == nil, "ShareFetch failed: %v", call.Err) || !e.succeeds("ShareFetch", resp.ErrorCode) {
		m.epoch, e.Stale = 0, true
		return
	}
	took := span{began, time.Duration(call.At)}
	e.applyAcks(acks, span{began, min(took.to, began+queuePrompt/3)})
	e.checkFetch(m, &f, resp, took)
}

func (e *episode) fetchRequest(m *queueMember, f *queueFetch) (req *kmsg.ShareFetchRequest, acks []queueAck) {
	if f.reopens {
		m.epoch = 0
	}
	req = &kmsg.ShareFetchRequest{
		Version: 2, GroupID: &e.name, MemberID: &m.id, ShareSessionEpoch: m.epoch, MaxWaitMillis: int32(f.wait.Milliseconds()),
		MinBytes: f.minBytes, MaxBytes: f.maxBytes, MaxRecords: f.maxRecords, BatchSize: f.batchSize, ShareAcquireMode: f.mode,
	}
	t := kmsg.ShareFetchRequestTopic{TopicID: e.topic.ID}
	for p := range e.logs {
		one, had := kmsg.ShareFetchRequestTopicPartition{Partition: int32(p)}, m.reads[p] && m.epoch > 0
		if m.reads[p] = p == 0 || !f.forgets; !m.reads[p] {
			req.ForgottenTopicsData = []kmsg.ShareFetchRequestForgottenTopicsData{{TopicID: e.topic.ID, Partitions: []int32{int32(p)}}}
			continue
		}
		if m.epoch > 0 && (f.acks || f.accepts) {
			some := e.decide(m, p, false, f.accepts)
			acks, one.AcknowledgementBatches = append(acks, some...), ackBatches(some)
		}
		if !had || len(one.AcknowledgementBatches) > 0 {
			t.Partitions = append(t.Partitions, one)
		}
	}
	req.Topics = []kmsg.ShareFetchRequestTopic{t}
	return req, acks
}

// checkFetch checks that a response is neither too early nor too late, and applies its acquisitions.
func (e *episode) checkFetch(m *queueMember, f *queueFetch, resp *kmsg.ShareFetchResponse, took span) {
	var due *queued // could have been acquired long ago
	for p := range e.logs {
		if at := took.to - queuePrompt; due == nil && m.reads[p] && at >= took.from {
			due = e.logs[p].available(&e.queueRules, at)
		}
	}
	got, offsets := false, int64(0)
	for _, t := range resp.Topics {
		for i := range t.Partitions {
			p := &t.Partitions[i]
			if e.succeeds("an acknowledgement", p.AcknowledgeErrorCode); e.succeeds("the fetch of a partition", p.ErrorCode) && len(p.AcquiredRecords) > 0 {
				got = e.expect(m.reads[p.Partition], "partition %d is not in the session", p.Partition)
				e.acquire(m, &e.logs[p.Partition], p, span{max(took.from, took.to-queuePrompt), took.to})
				for _, a := range p.AcquiredRecords {
					offsets += a.LastOffset - a.FirstOffset + 1
				}
			}
		}
	}
	elapsed, enough := took.to-took.from, min(f.minBytes, f.maxBytes) <= 1
	e.expect(elapsed <= f.wait+queuePrompt, "the fetch %+v took %v", *f, elapsed)
	switch {
	case offsets == 0 && took.from < m.soleUntil:
		return
	case offsets > 0 && e.paced: // even a large delivery, because the limit can fall during its fetch
		m.soleUntil = took.after(queueLock).to
	}
	// As in Kafka, records below the active segment end the wait regardless of minBytes.
	satisfied := got && (f.minBytes == 1 || f.maxBytes < f.minBytes || e.rolls)
	e.expect(elapsed >= f.wait || f.minBytes == 0 || satisfied, "the fetch %+v returned after %v", *f, elapsed)
	e.expect(due == nil || !enough, "the fetch %+v waited for %v, although %+v was available", *f, elapsed, due)
	for p := range e.logs {
		log := &e.logs[p]
		skipped := func(r *queued) bool { return r.marker || r.optional() }
		simple := !e.delays && !slices.ContainsFunc(log.records, skipped)
		if !got && m.reads[p] && f.wait >= queuePrompt && (enough || simple) {
			r := log.available(&e.queueRules, took.from-time.Nanosecond)
			e.expect(r == nil, "the fetch %+v returned nothing, although %+v was available", *f, r)
		}
	}
}

// acquire checks the acquired records of one partition, and locks them in the model.
func (e *episode) acquire(m *queueMember, log *queueLog, p *kmsg.ShareFetchResponseTopicPartition, at span) {
	batches := e.decode(p.Records)
	first, last := p.AcquiredRecords[0].FirstOffset, p.AcquiredRecords[len(p.AcquiredRecords)-1].LastOffset
	if !e.expect(len(batches) > 0 && batches[0].LastOffset() >= first && batches[len(batches)-1].BaseOffset <= last, "the batches do not match %v", p.AcquiredRecords) {
		return
	}
	for _, a := range p.AcquiredRecords {
		for offset := a.FirstOffset; offset <= a.LastOffset; offset++ {
			r := log.at(offset)
			if !e.expect(r != nil, "offset %d is not in the queue", offset) {
				continue
			}
			s := r.earliest(&e.queueRules, at.to)
			e.expect(s.free() && s.until.from <= at.to && a.DeliveryCount == s.count+1, "delivery %d of %+v at %v", a.DeliveryCount, s, at.to)
			sent := recordAt(batches, offset)
			e.expect(sent != nil && (r.marker || bytes.Equal(sent.Key, r.Key)), "the response omits offset %d", offset)
			r.member, r.count, r.until = m.id, a.DeliveryCount, at.after(queueLock)
		}
	}
}

// recordAt returns the record at an offset, or nil. A batch may omit the records that were not acquired.
func recordAt(batches []*records.Batch, offset int64) *records.Record {
	for _, b := range batches {
		for i := range b.Records {
			if b.BaseOffset+int64(b.Records[i].Delta) == offset {
				return &b.Records[i]
			}
		}
	}
	return nil
}

// decode returns the batches of a response.
func (e *episode) decode(raw []byte) (batches []*records.Batch) {
	for len(raw) > 0 {
		b, rest, err := records.Next(raw)
		if err == nil {
			err = new(records.Reader).Read(b)
		}
		if !e.expect(err == nil, "invalid batch: %v", err) {
			return nil
		}
		batches, raw = append(batches, b), rest
	}
	return batches
}

// misuse sends a request that must fail and change nothing.
func (e *episode) misuse(m *queueMember) {
	if !e.connect(m) {
		return
	}
	draw := e.Env.Rand
	switch p := draw.IntN(len(e.logs)); {
	case m.epoch == 0:
		e.sendAcks(m, 1, nil, kafka.ErrShareSessionNotFound)
	case draw.IntN(4) == 0:
		e.sendAcks(m, m.epoch+1, nil, kafka.ErrInvalidShareSessionEpoch)
	default:
		acks, log := e.decide(m, p, false, true), &e.logs[p]
		others := slices.DeleteFunc(slices.Clone(log.records), func(r *queued) bool {
			s := r.earliest(&e.queueRules, e.now()+queuePrompt)
			return r.member == m.id || s.optional() || s.complete
		})
		wrong := actor.Pick(draw, append(others, &queued{offset: log.end + draw.Int64N(2)})...)
		acks = append(acks, queueAck{wrong, p, ackAccept})
		slices.SortFunc(acks, func(a, b queueAck) int { return int(a.offset - b.offset) })
		for _, code := range e.sendAcks(m, m.epoch, acks, kafka.ErrNone) {
			e.expect(code == kafka.ErrInvalidRecordState || code == kafka.ErrInvalidRequest, "%s acknowledged %+v: %s", m.id, wrong, code.Name())
		}
	}
}

// leave ends a member's session by a request or by closing the connection.
func (e *episode) leave(m *queueMember) {
	if m.epoch == 0 || m.session == nil {
		return
	}
	var held []*queued
	for p := range e.logs {
		held = append(held, slices.DeleteFunc(slices.Clone(e.logs[p].records), func(r *queued) bool { return r.member != m.id })...)
	}
	// Only a lock that expires causes a backoff, so the order of the two events must be known.
	if slices.ContainsFunc(held, func(r *queued) bool { return r.until.from < e.now()+queuePrompt/3 && r.until.to >= e.now() }) {
		return
	}
	began := e.now()
	if e.Env.Rand.IntN(2) == 0 {
		e.sendAcks(m, -1, nil, kafka.ErrNone)
	} else {
		m.Close()
		e.Pause(queuePrompt / 5)
	}
	for _, r := range held {
		if *r = r.latest(&e.queueRules, began); r.member != "" {
			r.fail(&e.queueRules, span{began, e.now()}, false)
		}
	}
	m.epoch = 0
}
