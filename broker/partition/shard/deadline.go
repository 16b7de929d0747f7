package shard

import (
	"time"

	"github.com/moldau/moldau/clock"
)

// deadline is the time at which a waiting request fails with REQUEST_TIMED_OUT.
type deadline struct {
	at    clock.Mono
	of    waiting
	place int // one more than its index in Shard.deadlines, or 0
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
func (s *Shard) waitAtMost(timeout time.Duration, w waiting, d *deadline) {
	s.deadlines = append(s.deadlines, d)
	*d = deadline{s.now.Mono.Add(max(timeout, tickEvery)), w, len(s.deadlines)}
}

// withdraw forgets a deadline, if it is set.
func (s *Shard) withdraw(d *deadline) {
	if d.place == 0 {
		return
	}
	end := len(s.deadlines) - 1
	last := s.deadlines[end]
	last.place = d.place
	s.deadlines[d.place-1] = last
	s.deadlines[end] = nil
	s.deadlines = s.deadlines[:end]
	*d = deadline{}
}

// expire times out the requests whose deadline has passed.
func (s *Shard) expire() {
	for i := 0; i < len(s.deadlines); {
		switch d := s.deadlines[i]; {
		case d.of.over():
			s.withdraw(d)
		case d.at > s.now.Mono:
			i++
		default:
			late := d.of
			s.withdraw(d)
			late.timeOut(s)
		}
	}
}
