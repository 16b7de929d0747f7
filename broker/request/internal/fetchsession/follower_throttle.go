package fetchsession

import (
	"time"

	"github.com/moldau/moldau/clock"
)

// Throttle defers the partitions for which the follower has exceeded its replication quota, and
// resumes those whose delay has elapsed.
func (s *Follower) Throttle(follower int32) {
	if s.all.cfg.Throttle == nil {
		return
	}
	now := s.all.cfg.Clock.Mono()
	if len(s.held) > 0 && s.heldTo <= now {
		held := s.held
		s.held = nil
		for _, at := range held {
			s.parts[at].turn.release()
			s.Queue(at)
		}
	}
	kept := s.dirty[:0]
	for _, at := range s.dirty {
		p := &s.parts[at]
		wait := time.Duration(0)
		if p.flow != flowSuspended {
			wait = s.Owes(p, follower, now)
		}
		if wait <= 0 {
			kept = append(kept, at)
			continue
		}
		p.turn.dequeue()
		if until := now.Add(wait); len(s.held) == 0 || until < s.heldTo {
			s.heldTo = until
		}
		if !p.turn.held() {
			p.turn.hold()
			s.held = append(s.held, at)
		}
	}
	s.dirty = kept
}

// Owes returns how long the throttle delays a partition.
func (s *Follower) Owes(p *FollowerPart, follower int32, now clock.Mono) time.Duration {
	if t := s.all.cfg.Throttle; t != nil && !p.arrival.Near(p.Cursor().Offset, now, s.all.cfg.ArrivalMax) {
		return t.Owes(p.ID, follower)
	}
	return 0
}

// LimitWait shortens a wait so that it ends when a throttled partition must be checked again.
func (s *Follower) LimitWait(left time.Duration) time.Duration {
	if len(s.held) == 0 {
		return left
	}
	return min(left, max(s.heldTo.Sub(s.all.cfg.Clock.Mono()), 0))
}
