package replica

import (
	"github.com/moldau/moldau/broker/kafka"
	"github.com/moldau/moldau/broker/storage/seglog"
	"github.com/moldau/moldau/internal/base/invariant"
	"github.com/moldau/moldau/internal/simhook/bound"
	"github.com/moldau/moldau/internal/simhook/guard"
	"github.com/moldau/moldau/internal/simhook/mark"
)

// A stream saves the requests of a follower that has caught up. After a response that reaches the
// leader's LEO, the leader sends the next batches as it writes them. Streams are only an optimization.
// They carry nothing but records and offsets, and either side ends one at any irregularity. The
// follower's next request then takes the ordinary path.

// StreamStep is the place of a response in a stream.
type StreamStep uint8

const (
	// StreamNone is an ordinary response to a request.
	StreamNone StreamStep = iota
	// StreamFirst is the response to a request, after which the leader continues.
	StreamFirst
	// StreamNext continues a stream, and more responses may follow.
	StreamNext
	// StreamLast continues a stream and ends it.
	StreamLast
)

// Follows reports whether a response follows an earlier response, instead of a request.
func (s StreamStep) Follows() bool { return s == StreamNext || s == StreamLast }

// Continues reports whether the leader sends more without a request.
func (s StreamStep) Continues() bool { return s == StreamFirst || s == StreamNext }

// FollowerStream is like FollowerFetch for a stream. f begins where the previous response ended, and p is the
// last position that the follower has sent in a request or a report.
func (r *Replica) FollowerStream(now Times, p Position, f Fetch, ready *Ready) FetchAnswer {
	if invariant.Enabled {
		defer r.auditStep(r.view(ready), 0, ready)
	}
	if code := r.checkFollower(&p); code != kafka.ErrNone {
		return fetchError(code)
	}
	if r.mustDiscardLog(p.Broker, f.LastFetchedEpoch) {
		return r.discardLog(f.LastFetchedEpoch)
	}
	// The follower may never receive what was sent, or fail to write it. Only its own word counts.
	if !r.enforces(guard.L4Sent) {
		p.Durable = f.Offset
		p.DurableEpoch = f.LastFetchedEpoch
	}
	r.recordReport(now, p, ready) // it may have been ignored under an earlier role
	return r.offerStream(r.toFollower(&f, false), p.Broker)
}

// offerStream adds to a follower's response whether a stream may follow it. Only ISR members get one.
// The others are catching up, may be throttled, and prove with their requests that they can join (rule L5).
func (r *Replica) offerStream(a FetchAnswer, broker int32) FetchAnswer {
	if a.Code == kafka.ErrNone && a.Diverging.Epoch < 0 && r.inISR(broker) {
		a.Streams = true
		a.Urgent = r.handsOver()
		a.EndEpoch = r.log.EpochBefore(r.sendableEnd())
	}
	return a
}

// Streaming reports whether the follower expects records without a request.
func (r *Replica) Streaming() bool { return r.stream != noStream }

// noStream is the value of followerState.stream without a stream. Requests are numbered from 1.
const noStream = 0

// startStream follows the first response of a stream. The stream is usable only if the follower has
// appended its batches.
func (r *Replica) startStream(request uint64, appended bool, ready *Ready) {
	if appended {
		r.stream = request
		return
	}
	mark.Hit("replica.stream-not-started")
	ready.StreamEnded = request
}

// continueStream applies a later response of a stream. Earlier appends may still be outstanding.
func (r *Replica) continueStream(now Times, a *Answer, ready *Ready) {
	if !r.Streaming() || a.Request != r.stream {
		mark.Hit("replica.ended-stream-dropped")
		a.Data.Release()
		return
	}
	if !r.fitsStream(a) {
		mark.Hit("replica.stream-broken")
		a.Data.Release()
		r.endStream(ready)
		return
	}
	if applied := r.applyResponse(now, a, ready); !applied || a.Step == StreamLast {
		r.endStream(ready)
	}
	r.advance(now, ready)
}

// fitsStream reports whether a response of the open stream can be applied by appending its batches.
func (r *Replica) fitsStream(a *Answer) bool {
	switch {
	case !r.following(), !r.writable(), !r.sameLeader(&a.Ask):
		return false
	case a.Code != kafka.ErrNone, a.Diverging.Epoch >= 0: // only a settled log can be truncated
		return false
	case r.outdated && r.hasRemovals(a):
		return false
	case a.LogStart > r.leo: // the follower could not adopt it, and the leader might not send it again
		return false
	case r.log.Outstanding()+len(a.Batches) > bound.Of("replica.stream-outstanding", seglog.OutstandingMax, 1, 8):
		return false
	}
	// Suppose that the response with offset 7 was dropped. The one with offset 8 must not follow offset 6.
	// The log would reject it too, but as evidence of a corrupt leader.
	if r.enforces(guard.F2Stream) {
		next := r.log.Next()
		return a.Ask.Offset == next && a.Ask.LastEpoch == r.log.EpochBefore(next)
	}
	return true
}

// endStream makes the follower drop the rest of its stream, if it has one, and send a request.
func (r *Replica) endStream(ready *Ready) {
	if r.Streaming() {
		ready.StreamEnded = r.stream
		r.stream = noStream
	}
}
