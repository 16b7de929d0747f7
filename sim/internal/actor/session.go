package actor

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

// Session is an incremental fetch session with one node (KIP-227).
type Session struct {
	Env   *Env
	Node  int32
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
	cursor   *Cursor
	position int64
	epoch    int32
}

// begin creates the operation for the next fetch.
func (s *Session) begin() {
	s.op = &history.Op{Client: s.Env.Name, Node: s.Node, Kind: history.KindSessionFetch, Session: &history.Session{ID: s.id, Epoch: s.epoch}}
	s.ok = false
}

// includes reports whether the next request must list a cursor, and records its state.
func (s *Session) includes(at *Cursor, epoch int32) bool {
	i := slices.IndexFunc(s.parts, func(p sessionPart) bool { return p.cursor == at })
	switch {
	case i < 0:
		s.parts = append(s.parts, sessionPart{at, at.Position, epoch})
	case s.epoch == 0, s.parts[i].position != at.Position, s.parts[i].epoch != epoch:
		s.parts[i].position, s.parts[i].epoch = at.Position, epoch
	default:
		return false
	}
	s.op.Session.Requested = append(s.op.Session.Requested, history.SessionPart{
		TopicPartition: at.Key(), Position: at.Position, HighWatermark: history.Unknown, LogStart: history.Unknown, First: history.Unknown,
	})
	return true
}

// drop removes a cursor from the session with the next request.
func (s *Session) drop(at *Cursor) {
	s.parts = slices.DeleteFunc(s.parts, func(p sessionPart) bool { return p.cursor == at })
	s.op.Session.Forgotten = append(s.op.Session.Forgotten, at.Key())
}

// fill completes a request and starts its operation.
func (s *Session) fill(req *kmsg.FetchRequest) {
	req.SessionID, req.SessionEpoch = s.id, s.epoch
	for _, key := range s.op.Session.Forgotten {
		for _, t := range s.Env.Recorder.Topics() {
			if t.Text() == key.Topic {
				one := kmsg.NewFetchRequestForgottenTopic()
				one.Topic, one.TopicID, one.Partitions = t.Spec.Name, t.ID, []int32{key.Partition}
				req.ForgottenTopics = append(req.ForgottenTopics, one)
			}
		}
	}
	s.Env.Recorder.Begin(s.op)
}

// lost discards the session, because its state on the broker is unknown.
func (s *Session) lost() {
	s.ended, s.code = s.Env.Recorder.Now(), 0
	s.id, s.epoch, s.parts = 0, 0, nil
}

// take processes a response.
func (s *Session) take(resp *kmsg.FetchResponse, at int64) {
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
func (s *Session) notePartition(resp *kmsg.FetchResponse, t *kmsg.FetchResponseTopic, p *kmsg.FetchResponseTopicPartition) {
	for _, topic := range s.Env.Recorder.Topics() {
		if resp.Version >= FetchByID && t.TopicID != topic.ID || resp.Version < FetchByID && t.Topic != topic.Spec.Name {
			continue
		}
		s.op.Session.Answered = append(s.op.Session.Answered, history.SessionPart{
			TopicPartition: history.TopicPartition{Topic: topic.Text(), Partition: p.Partition},
			HighWatermark:  p.HighWatermark, LogStart: p.LogStartOffset, First: history.Unknown, Code: p.ErrorCode,
		})
		return
	}
	s.Env.Recorder.Fail(s.Env.Name, fmt.Sprintf("a fetch session returned the unknown topic %q", t.Topic))
}

// outdatedOneIn is the inverse probability that a session has outdated leader epochs for one fetch. Otherwise a
// session rarely survives an election.
const outdatedOneIn = 20

// SessionFetch fetches with a session between two equivalent sessionless fetches, and records all
// three for comparison.
func (f *Fetcher) SessionFetch(l *Link, cursors []*Cursor, o FetchLimits, s *Session) []Fetched {
	o.outdated = f.Env.Rand.IntN(outdatedOneIn) == 0
	shadowing := o
	shadowing.MinBytes, shadowing.MaxWait, shadowing.Poll = 0, 0, false
	since := f.Env.Recorder.Now()
	before, _ := f.Fetch(l, cursors, shadowing, nil)
	if l.IsDead() {
		return nil
	}
	s.begin()
	if s.epoch > 0 && len(cursors) > 1 && f.Env.Rand.IntN(PerMille) < forgetOne {
		i := f.Env.Rand.IntN(len(cursors))
		s.drop(cursors[i])
		cursors = slices.Delete(slices.Clone(cursors), i, i+1)
	}
	results, ok := f.Fetch(l, cursors, o, s)
	var after []Fetched
	if ok && !l.IsDead() {
		after, _ = f.Fetch(l, cursors, shadowing, nil)
	}
	s.op.Session.Since, s.op.Session.Until = since, f.Env.Recorder.Now()
	parts := s.parts
	if len(parts) == 0 { // the broker has created no session
		for _, at := range cursors {
			parts = append(parts, sessionPart{cursor: at, position: at.Position})
		}
	}
	s.op.Session.Limited = slices.ContainsFunc(parts, s.limited)
	s.close(results, before, after)
	return results
}

// limited reports whether a response may omit available records of a partition.
func (s *Session) limited(p sessionPart) bool {
	at := p.cursor
	return at.Topic.Spec.Limited || s.Env.Limited != nil && s.Env.Limited(s.Env.Name, at.Topic, at.Number, p.position)
}

// close ends the operation of a fetch.
func (s *Session) close(results, before, after []Fetched) {
	op := s.op
	for i := range op.Session.Answered {
		for j := range results {
			if results[j].Cursor.Key() == op.Session.Answered[i].TopicPartition {
				op.Session.Answered[i].First = results[j].first()
			}
		}
	}
	op.Session.Before, op.Session.After = shadows(before), shadows(after)
	if s.ok || s.code != 0 {
		s.Env.Recorder.Answered(op, s.code, s.ended)
	} else {
		s.Env.Recorder.End(op, history.OutcomeFailed, 0, s.ended)
	}
}

func shadows(results []Fetched) []history.SessionPart {
	parts := make([]history.SessionPart, 0, len(results))
	for i := range results {
		a := &results[i]
		parts = append(parts, history.SessionPart{
			TopicPartition: a.Cursor.Key(), Position: a.Cursor.Position, HighWatermark: a.High, LogStart: a.low, First: a.first(), Code: a.Code,
		})
	}
	return parts
}
