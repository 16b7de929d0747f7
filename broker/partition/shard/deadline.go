package shard

import (
	"time"

	"github.com/moldau/moldau/clock"
)

// deadline is the time at which a waiting request fails with REQUEST_TIMED_OUT.
type deadline struct {
	at clock.Mono
	of waiting
}

// waiting is a request that waits for a disk or for other brokers.
type waiting interface {
	// over reports whether the request is complete.
	over() bool
	// timeOut fails the remaining parts of the request.
	timeOut(s *Shard)
}

// waitAtMost times w out after timeout. A request waits for at least one tick even if the client
// allows no time, because acknowledgements wait for the disk.
func (s *Shard) waitAtMost(timeout time.Duration, w waiting) {
	s.deadlines = append(s.deadlines, deadline{s.now.Mono.Add(max(timeout, tickEvery)), w})
}

// expire times out the requests whose deadline has passed.
func (s *Shard) expire() {
	kept := s.deadlines[:0]
	for _, d := range s.deadlines {
		switch {
		case d.of.over():
		case d.at > s.now.Mono:
			kept = append(kept, d)
		default:
			d.of.timeOut(s)
		}
	}
	clear(s.deadlines[len(kept):])
	s.deadlines = kept
}
