package relay

import (
	"context"
	"slices"
	"time"

	"github.com/moldau/moldau/broker/kafka"
	"github.com/moldau/moldau/broker/partition/relay/bundle"
	"github.com/moldau/moldau/clock"
	"github.com/moldau/moldau/internal/base/integrity"
)

// upload is a pending bundle. It is guarded by Service.mu.
type upload struct {
	id      bundle.ID
	wait    time.Duration // for more records
	full    chan struct{} // closed when the bundle takes no more records
	isFull  bool
	senders []*Sender // those that have sent references to the bundle
}

// add returns the pieces that hold a partition's records, or nil. The sender learns how their uploads end.
func (s *Service) add(from *Sender, partition kafka.TopicPartition, records []byte) []bundle.Piece {
	now := s.cfg.Clock.Mono()
	nowMs := s.cfg.Clock.Wall()
	s.mu.Lock()
	pieces := s.packer.Add(nowMs, from.follower, partition, records)
	opened := s.watch(now, from, pieces)
	s.mu.Unlock()
	s.start(opened)
	return pieces
}

// addProbe is like add for a probe.
func (s *Service) addProbe(from *Sender) *bundle.Reference {
	now := s.cfg.Clock.Mono()
	nowMs := s.cfg.Clock.Wall()
	var opened []*upload
	s.mu.Lock()
	probe := s.packer.AddProbe(nowMs, from.follower)
	if probe != nil {
		opened = s.watch(now, from, probe.Pieces)
	}
	s.mu.Unlock()
	s.start(opened)
	return probe
}

// watch subscribes a sender to the bundles of some pieces, and returns the new bundles. The caller holds mu.
func (s *Service) watch(now clock.Mono, from *Sender, pieces []bundle.Piece) (opened []*upload) {
	for _, p := range pieces {
		u := s.uploads[p.Bundle]
		if u == nil {
			u = &upload{id: p.Bundle, wait: s.cadence.Open(now), full: make(chan struct{})}
			s.uploads[u.id] = u
			opened = append(opened, u)
		}
		if !slices.Contains(u.senders, from) {
			u.senders = append(u.senders, from)
		}
		if !u.isFull && !s.packer.IsOpen(u.id) {
			u.isFull = true
			close(u.full)
		}
	}
	return opened
}

func (s *Service) start(opened []*upload) {
	for _, u := range opened {
		s.wg.Go(func() { s.upload(u) })
	}
}

// upload lets a bundle fill, and makes one attempt to store it. The network is faster than a second attempt.
func (s *Service) upload(u *upload) {
	s.cfg.Clock.Sleep(u.wait, u.full)
	layout := s.cfg.Layout()
	s.mu.Lock()
	parts := s.packer.Cut(u.id, layout)
	s.mu.Unlock()
	err := s.call(s.cfg.Store, &s.puts, s.timeout, func(ctx context.Context) error {
		return s.cfg.Store.Put(integrity.ByReader(ctx), u.id.Name(s.cfg.ClusterID, s.cfg.NodeID), parts...)
	})
	for i := 0; err == nil && i < len(parts); i++ {
		s.puts.bytes.Add(uint64(len(parts[i])))
	}
	for _, sender := range s.finish(u, err) {
		sender.wake()
	}
	failedBefore := s.uploadsFail.Swap(err != nil)
	if err != nil && !failedBefore && s.ctx.Err() == nil {
		s.cfg.Events.Emit(UploadFailed{Err: err})
	}
}

// finish gives the result of an upload to its senders, and returns them.
func (s *Service) finish(u *upload, err error) []*Sender {
	now := s.cfg.Clock.Mono()
	s.mu.Lock()
	defer s.mu.Unlock()
	for _, sender := range u.senders {
		result := bundle.Upload{Bundle: u.id}
		if err == nil {
			result = s.packer.Upload(u.id, sender.follower)
		}
		sender.uploads = append(sender.uploads, result)
		sender.hasUploads.Store(true)
	}
	s.packer.Finish(u.id)
	delete(s.uploads, u.id)
	s.remember(now, u.id)
	return u.senders
}
