package fetchsession

import (
	"github.com/moldau/moldau/broker/kafka"
	"github.com/moldau/moldau/broker/partition/replica"
	"github.com/moldau/moldau/broker/partition/shard"
	"github.com/moldau/moldau/broker/policy/quota"
	"github.com/moldau/moldau/clock"
)

// followerRepeatsMax is how many times a follower may fetch the same records again before the
// leader verifies them. The follower may have found them corrupt.
const followerRepeatsMax = 3

// FollowerPart is a partition of a session.
type FollowerPart struct {
	ID       kafka.TopicPartition
	Request  Requested
	flow     flow
	delivery delivery
	turn     turn
	// The offsets last sent to the follower, or -1 if the follower may have discarded them.
	hw, logStart int64
	repeats      int // repetitions since the leader last verified the records
	arrival      quota.Arrival
	stream       stream

	// The caller sets these fields when it queries the shard.
	Handle *shard.Handle
	Code   kafka.ErrorCode
	Result replica.FetchAnswer

	// UsesStore reports that the follower may wait for the object store before it writes the partition's
	// records. The caller sets it before it calls Respond with records.
	UsesStore bool
}

// hasUpdate reports whether the response must include the partition, and whether the response must
// be sent immediately.
func (p *FollowerPart) hasUpdate() (some, urgent bool) {
	switch {
	case p.flow == flowSuspended || p.Code == kafka.ErrUnknownLeaderEpoch:
		return false, false // wait until this broker learns of the leader epoch
	case p.Code != kafka.ErrNone, p.Result.Available > 0, p.Result.Diverging.Epoch >= 0:
		return true, true
	case p.Streaming() && !p.Result.Streams:
		return true, true // the follower must learn that it has to send requests
	}
	return p.hw != p.Result.HighWatermark || p.logStart != p.Result.LogStart, false
}

// setRequest records a new request for the partition. The offsets must be sent again if the follower
// was sent no records or a stream, if its leader epoch has changed, or if it was sent the same
// records twice and discarded one of the responses. In each case it may have dropped the high
// watermark and log start offset, and no later response may be due.
func (p *FollowerPart) setRequest(a *Requested) {
	if p.Streaming() || p.delivery != firstSent || a.Epoch != p.Request.Epoch {
		p.hw, p.logStart = -1, -1
	}
	switch {
	case a.Offset != p.Request.Offset || a.Epoch != p.Request.Epoch:
		p.delivery = firstPending
		p.repeats = 0
	case p.delivery.repeat():
		p.repeats++
	}
	p.request(a)
}

// RecordOffsets records the offsets that the response contains.
func (p *FollowerPart) RecordOffsets(highWatermark, logStart int64) {
	p.hw, p.logStart = highWatermark, logStart
}

// RecordRead records whether a read has added records to the response. It follows RecordOffsets.
func (p *FollowerPart) RecordRead(sent bool, now clock.Mono) {
	p.delivery.record(sent)
	if sent {
		p.arrival.Responded(p.hw, now)
	}
}

// TakeVerification reports whether the leader must verify the records, and if so restarts the count
// of repetitions.
func (p *FollowerPart) TakeVerification() bool {
	due := p.repeats >= followerRepeatsMax
	if due {
		p.repeats = 0
	}
	return due
}
