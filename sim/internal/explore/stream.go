package explore

import (
	"github.com/moldau/moldau/broker/partition/replica"
	"github.com/moldau/moldau/broker/storage/seglog"
)

// A stream's responses are delayed messages, so several can be in flight. Unlike on a connection, they can
// overtake each other or never arrive. That includes every response that a follower drops. The follower may
// also send a request at any time, which then crosses them.

// startStream serves the request m and delays its response, if that can start a stream.
func (b *broker) startStream(w *World, m message, h *held) (*held, bool) {
	m.from, m.to = m.to, m.from
	response, streams := b.respond(w, m.position, m.ask, (*replica.Replica).FollowerFetch)
	if !streams || len(response.Batches) == 0 {
		return h, false
	}
	response.Step = replica.StreamFirst
	for i := range h.messages {
		response.Request = max(response.Request, h.messages[i].response.Request)
	}
	response.Request++
	return h.withStreamed(m, response), true
}

// continueStream sends the next response of the stream m. The messages are h with that stream, and rest without it.
func (b *broker) continueStream(w *World, m message, h, rest *held) *held {
	response, streams := b.respond(w, m.position, m.ask, (*replica.Replica).FollowerStream)
	response.Request = m.response.Request
	response.Step = replica.StreamNext
	switch {
	case !streams:
		response.Step = replica.StreamLast
	case len(response.Batches) == 0:
		return h
	}
	return rest.withStreamed(m, response)
}

// withStreamed returns a copy of h with a response of the stream m, and with the stream after that response.
func (h *held) withStreamed(m message, response replica.Answer) *held {
	sent := message{kind: heldResponse, from: m.from, to: m.to, epoch: m.epoch, ask: m.ask, response: response}
	if !response.Step.Continues() {
		return h.with(sent)
	}
	m.kind = heldStream
	m.ask.Offset++
	m.ask.LastEpoch = response.Batches[0].LeaderEpoch
	m.response = replica.Answer{Request: response.Request}
	return h.with(sent).with(m)
}

// failWrite fails all outstanding appends for lack of space. The failure is backdated by the retry interval,
// so the replica resumes immediately and no time passes.
func (b *broker) failWrite(w *World) bool {
	if !b.up || len(b.disk.unwritten) == 0 {
		return false
	}
	b.disk.unwritten = nil
	b.drive(w, func(r *replica.Replica, ready *replica.Ready) {
		at := b.times()
		at.Mono = at.Mono.Add(-replica.FullRetry)
		r.Done(at, seglog.Done{Kind: seglog.Failed, UpTo: b.disk.end(), Class: seglog.ClassNoSpace}, ready)
		r.Tick(b.times(), ready)
	})
	return true
}
