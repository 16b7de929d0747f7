package leader

import (
	"github.com/moldau/moldau/broker/coordinator/share/state"
	"github.com/moldau/moldau/broker/coordinator/share/window"
	"github.com/moldau/moldau/broker/kafka"
	"github.com/moldau/moldau/clock"
)

// Acks holds a request's acknowledgements for one partition, and their result.
type Acks struct {
	ID   kafka.TopicPartition
	Acks []window.Ack
	// Code and Message are the result. If the caller sets Code, the acknowledgements are skipped.
	Code    kafka.ErrorCode
	Message string

	p     *partition
	write *write
}

// Acknowledge applies valid acknowledgements and waits until they are stored.
func (s *Service) Acknowledge(ss *Session, list []Acks, gone <-chan struct{}) {
	s.apply(ss, s.settingsOf(ss.member.group), list)
	flush(list)
	w := waiter{s: s, gone: gone}
	defer w.close()
	w.confirm(list)
}

// apply applies acknowledgements in memory.
func (s *Service) apply(ss *Session, set *settings, list []Acks) {
	img := s.cfg.Manager.Image()
	for i := range list {
		a := &list[i]
		if a.Code != kafka.ErrNone {
			continue
		}
		if _, a.Code = s.led(img, a.ID); a.Code != kafka.ErrNone || len(a.Acks) == 0 {
			continue
		}
		s.mu.Lock()
		p := s.partitions[state.Key{Group: ss.member.group, TopicPartition: a.ID}]
		s.mu.Unlock()
		a.Code, a.Message = kafka.ErrInvalidRecordState, "the member holds no records of this partition on this broker"
		if p == nil {
			continue
		}
		p.change(set, func(w *window.Window, now window.Now) {
			a.Code, a.Message = w.Acknowledge(ss.member.id, a.Acks, &set.rules, now)
		})
		if a.Code == kafka.ErrNone {
			a.p = p
		}
	}
	s.reportAcks(ss, set, list)
}

// flush requests the writes of applied acknowledgements.
func flush(list []Acks) {
	for i := range list {
		if a := &list[i]; a.p != nil && a.write == nil {
			a.write = a.p.flush()
		}
	}
}

// waiter waits for the writes of one request, within one timeout.
type waiter struct {
	s       *Service
	gone    <-chan struct{}
	timer   clock.Timer
	expired bool
}

// wait returns ErrNone if a write succeeds. After any other result, the write may or may not have
// taken effect.
func (w *waiter) wait(of *write) kafka.ErrorCode {
	if w.timer == nil {
		w.timer = w.s.cfg.Clock.NewTimer(coordinatorTimeout)
	}
	if !w.expired {
		select {
		case <-of.done:
		case <-w.timer.C():
		case <-w.gone:
		case <-w.s.cfg.Life.Over():
		}
	}
	select {
	case <-of.done:
		if of.ok {
			return kafka.ErrNone
		}
		return kafka.ErrNotLeaderOrFollower
	default:
		w.expired = true
		return kafka.ErrCoordinatorNotAvailable
	}
}

// confirm waits for the writes of acknowledgements and sets their results.
func (w *waiter) confirm(list []Acks) {
	for i := range list {
		if a := &list[i]; a.write != nil {
			a.Code = w.wait(a.write)
		}
	}
}

func (w *waiter) close() {
	if w.timer != nil {
		w.timer.Stop()
	}
}
