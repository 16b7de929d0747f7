package fetchsession

import (
	"github.com/moldau/moldau/broker/partition/replica"
	"github.com/moldau/moldau/internal/base/ring"
	"github.com/moldau/moldau/internal/simhook/bound"
	"github.com/moldau/moldau/internal/simhook/mark"
)

// directoriesMax limits the windows of a session. A partition in a further log directory gets no stream.
const directoriesMax = 256

// storeWindowBytes is the window of the partitions that use the object store. It covers two seconds of
// traffic at 128 MiB per second to one follower.
const storeWindowBytes = 256 << 20

// Cursor is the position from which a response continues a follower's log.
type Cursor struct {
	Offset    int64
	LastEpoch int32
}

// stream is the state of a partition that the leader continues without requests.
type stream struct {
	id     uint64 // 0 if the partition has no stream
	cursor Cursor // the end of what was sent, which says nothing about what the follower has
}

// window holds the responses of the streams to one log directory that the follower has not reported as
// durable, oldest first.
type window struct {
	sends ring.Ring[send]
	bytes int64
}

// send is one partition's records in a response.
type send struct {
	at     int // the partition's index
	stream uint64
	end    int64
	bytes  int64
}

// Streaming reports whether the partition's next response continues a stream.
func (p *FollowerPart) Streaming() bool { return p.flow == flowStreaming }

func (p *FollowerPart) mayStream() bool {
	grant := p.Request.Follows.Grant
	return grant.Window > 0 && grant.Directory >= 0 && grant.Directory < directoriesMax
}

// Cursor returns where the partition's next response begins.
func (p *FollowerPart) Cursor() Cursor {
	if p.Streaming() {
		return p.stream.cursor
	}
	return Cursor{Offset: p.Request.Offset, LastEpoch: p.Request.LastEpoch}
}

// AcceptsStreams reports whether the follower has permitted a stream in its fetch session. It then understands
// several responses to one request.
func (s *Follower) AcceptsStreams() bool { return s.granted }

// Sent is what a response has for a partition.
type Sent uint8

const (
	// SentOffsets is a response with only the high watermark and the log start offset.
	SentOffsets Sent = iota
	// SentAll is a response with all records up to the leader's LEO.
	SentAll
	// SentOther is an error, a diverging epoch, or a part of the records. The follower must request
	// the partition again.
	SentOther
)

// Respond records a partition's part of a response with the given bytes of records. It returns its place in
// a stream, and whether the partition is omitted until the follower requests it again.
func (s *Follower) Respond(at int, sent Sent, bytes int64) (step replica.StreamStep, suspended bool) {
	p := &s.parts[at]
	streamed := p.Streaming()
	switch {
	case sent == SentOffsets && !streamed:
		return replica.StreamNone, false
	case sent == SentOffsets && p.Result.Streams:
		return replica.StreamNext, false
	case sent == SentAll && p.Result.Streams && p.mayStream() && s.hasWindow(p):
		s.extendStream(at, bytes)
		if streamed {
			return replica.StreamNext, false
		}
		mark.Hit("session.stream-started")
		return replica.StreamFirst, false
	}
	if s.standard {
		s.Postpone(at)
		return replica.StreamNone, true
	}
	if !streamed {
		p.suspend()
		return replica.StreamNone, true
	}
	p.endStream()
	return replica.StreamLast, true
}

// extendStream starts or continues a stream after the records of the partition's result.
func (s *Follower) extendStream(at int, bytes int64) {
	p := &s.parts[at]
	if !p.Streaming() {
		s.streams++
		p.startStream(s.streams)
	}
	p.stream.cursor = Cursor{Offset: p.Result.Plan.UpTo, LastEpoch: p.Result.EndEpoch}
	w, _ := s.window(p)
	*w.sends.Push() = send{at: at, stream: p.stream.id, end: p.Result.Plan.UpTo, bytes: bytes}
	w.bytes += bytes
}

// window returns the window of the partition's log directory, and its size. Records that wait for the object
// store have their own window, because they would fill that of the other partitions.
func (s *Follower) window(p *FollowerPart) (*window, int64) {
	if p.UsesStore {
		return &s.storeWindow, bound.Of[int64]("session.store-window-bytes", storeWindowBytes, 256, 65536)
	}
	directory := int(p.Request.Follows.Grant.Directory)
	for len(s.windows) <= directory {
		s.windows = append(s.windows, window{})
	}
	return &s.windows[directory], int64(p.Request.Follows.Grant.Window)
}

// hasWindow reports whether the partition's log directory can take more. Otherwise a slow disk would fill
// the connection, and delay the partitions on the other disks.
func (s *Follower) hasWindow(p *FollowerPart) bool {
	w, size := s.window(p)
	for w.sends.Len() > 0 && s.isSettled(w.sends.Front()) {
		w.bytes -= w.sends.Front().bytes
		w.sends.PopFront()
	}
	if w.bytes >= size {
		mark.Hit("session.stream-window-full")
		return false
	}
	return true
}

// isSettled reports whether records no longer count against their window. After the end of their stream, the
// follower paces the partition with its requests.
func (s *Follower) isSettled(x *send) bool {
	p := &s.parts[x.at]
	return p.stream.id != x.stream || s.position(p).Durable >= x.end
}
