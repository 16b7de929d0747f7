package workload

import (
	"fmt"
	"math"
	"slices"

	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/moldau/moldau/internal/simhook/bound"
	"github.com/moldau/moldau/linearizability/history"
)

// forgetOne is the number of session fetches per 1000 that remove a partition from the session
// until it is requested again.
const forgetOne = 60

// session is an incremental fetch session with one node (KIP-227).
type session struct {
	env   *Env
	node  int32
	id    int32
	epoch int32
	parts []sessionPart // as last sent to the broker
	op    *history.Op   // the fetch in flight
	ended int64         // true time of its response
	code  int16
	ok    bool
}

// sessionPart is a partition's state as last sent to the broker.
type sessionPart struct {
	cursor   *cursor
	position int64
	epoch    int32
}

// begin creates the operation for the next fetch.
func (s *session) begin() {
	s.op = &history.Op{Client: s.env.Name, Node: s.node, Kind: history.KindSessionFetch, Session: &history.Session{ID: s.id, Epoch: s.epoch}}
	s.ok = false
}

// includes reports whether the next request must list a cursor, and records its state.
func (s *session) includes(at *cursor, epoch int32) bool {
	i := slices.IndexFunc(s.parts, func(p sessionPart) bool { return p.cursor == at })
	switch {
	case i < 0:
		s.parts = append(s.parts, sessionPart{at, at.position, epoch})
	case s.epoch == 0, s.parts[i].position != at.position, s.parts[i].epoch != epoch:
		s.parts[i].position, s.parts[i].epoch = at.position, epoch
	default:
		return false
	}
	s.op.Session.Requested = append(s.op.Session.Requested, history.SessionPart{
		TopicPartition: at.key(), Position: at.position, HighWatermark: history.Unknown, LogStart: history.Unknown, First: history.Unknown,
	})
	return true
}

// drop removes a cursor from the session with the next request.
func (s *session) drop(at *cursor) {
	s.parts = slices.DeleteFunc(s.parts, func(p sessionPart) bool { return p.cursor == at })
	s.op.Session.Forgotten = append(s.op.Session.Forgotten, at.key())
}

// fill completes a request and starts its operation.
func (s *session) fill(req *kmsg.FetchRequest) {
	req.SessionID, req.SessionEpoch = s.id, s.epoch
	for _, key := range s.op.Session.Forgotten {
		for _, t := range s.env.Recorder.Topics() {
			if t.Text() == key.Topic {
				one := kmsg.NewFetchRequestForgottenTopic()
				one.Topic, one.TopicID, one.Partitions = t.Spec.Name, t.ID, []int32{key.Partition}
				req.ForgottenTopics = append(req.ForgottenTopics, one)
			}
		}
	}
	s.env.Recorder.Begin(s.op)
}

// lost discards the session, because its state on the broker is unknown.
func (s *session) lost() {
	s.ended, s.code = s.env.Recorder.Now(), 0
	s.id, s.epoch, s.parts = 0, 0, nil
}

// take processes a response.
func (s *session) take(resp *kmsg.FetchResponse, at int64) {
	s.ended, s.code = at, resp.ErrorCode
	if resp.ErrorCode != 0 {
		s.id, s.epoch, s.parts = 0, 0, nil
		return
	}
	s.ok = true
	s.op.Session.Made = resp.SessionID
	for i := range resp.Topics {
		t := &resp.Topics[i]
		for j := range t.Partitions {
			s.notePartition(resp, t, &t.Partitions[j])
		}
	}
	s.id = resp.SessionID
	if s.epoch == 0 {
		s.epoch = bound.Raise[int32]("session.consumer-epoch", 1, math.MaxInt32)
	} else {
		s.epoch = s.epoch%math.MaxInt32 + 1
	}
	if s.id == 0 { // the broker did not create a session
		s.epoch, s.parts = 0, nil
	}
}

// notePartition records a partition of the response.
func (s *session) notePartition(resp *kmsg.FetchResponse, t *kmsg.FetchResponseTopic, p *kmsg.FetchResponseTopicPartition) {
	for _, topic := range s.env.Recorder.Topics() {
		if resp.Version >= fetchByID && t.TopicID != topic.ID || resp.Version < fetchByID && t.Topic != topic.Spec.Name {
			continue
		}
		s.op.Session.Answered = append(s.op.Session.Answered, history.SessionPart{
			TopicPartition: history.TopicPartition{Topic: topic.Text(), Partition: p.Partition},
			HighWatermark:  p.HighWatermark, LogStart: p.LogStartOffset, First: history.Unknown, Code: p.ErrorCode,
		})
		return
	}
	s.env.Recorder.Fail(s.env.Name, fmt.Sprintf("a fetch session returned the unknown topic %q", t.Topic))
}

// outdatedOneIn is the inverse probability that a session has outdated leader epochs for one fetch. Otherwise a
// session rarely survives an election.
const outdatedOneIn = 20

// sessionFetch fetches with a session between two equivalent sessionless fetches, and records all
// three for comparison.
func (f *fetcher) sessionFetch(l *link, cursors []*cursor, o fetchLimits, s *session) []fetched {
	o.outdated = f.env.Rand.IntN(outdatedOneIn) == 0
	shadowing := o
	shadowing.minBytes, shadowing.maxWait, shadowing.poll = 0, 0, false
	since := f.env.Recorder.Now()
	before, _ := f.fetch(l, cursors, shadowing, nil)
	if l.isDead() {
		return nil
	}
	s.begin()
	if s.epoch > 0 && len(cursors) > 1 && f.env.Rand.IntN(perMille) < forgetOne {
		i := f.env.Rand.IntN(len(cursors))
		s.drop(cursors[i])
		cursors = slices.Delete(slices.Clone(cursors), i, i+1)
	}
	results, ok := f.fetch(l, cursors, o, s)
	var after []fetched
	if ok && !l.isDead() {
		after, _ = f.fetch(l, cursors, shadowing, nil)
	}
	s.op.Session.Since, s.op.Session.Until = since, f.env.Recorder.Now()
	parts := s.parts
	if len(parts) == 0 { // the broker has created no session
		for _, at := range cursors {
			parts = append(parts, sessionPart{cursor: at, position: at.position})
		}
	}
	s.op.Session.Limited = slices.ContainsFunc(parts, s.limited)
	s.close(results, before, after)
	return results
}

// limited reports whether a response may omit available records of a partition.
func (s *session) limited(p sessionPart) bool {
	at := p.cursor
	return at.topic.Spec.Limited || s.env.Limited != nil && s.env.Limited(s.env.Name, at.topic, at.number, p.position)
}

// close ends the operation of a fetch.
func (s *session) close(results, before, after []fetched) {
	op := s.op
	for i := range op.Session.Answered {
		for j := range results {
			if results[j].cursor.key() == op.Session.Answered[i].TopicPartition {
				op.Session.Answered[i].First = results[j].first()
			}
		}
	}
	op.Session.Before, op.Session.After = shadows(before), shadows(after)
	if s.ok || s.code != 0 {
		s.env.Recorder.Answered(op, s.code, s.ended)
	} else {
		s.env.Recorder.End(op, history.OutcomeFailed, 0, s.ended)
	}
}

func shadows(results []fetched) []history.SessionPart {
	parts := make([]history.SessionPart, 0, len(results))
	for i := range results {
		a := &results[i]
		parts = append(parts, history.SessionPart{
			TopicPartition: a.cursor.key(), Position: a.cursor.position, HighWatermark: a.high, LogStart: a.low, First: a.first(), Code: a.code,
		})
	}
	return parts
}
