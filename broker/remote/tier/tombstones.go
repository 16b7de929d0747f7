package tier

import (
	"github.com/moldau/moldau/broker/kafka"
	"github.com/moldau/moldau/broker/metadata/metaimage"
	"github.com/moldau/moldau/broker/metadata/metarecord"
	"github.com/moldau/moldau/broker/remote/tier/format"
	"github.com/moldau/moldau/internal/simhook/yield"
)

// tombstoneLoop removes the objects of deleted topics, and reports the objects of unknown partitions.
// Only the available broker with the lowest id does that, although several could do it safely.
func (s *Service) tombstoneLoop() {
	unknown := unknownObjects{s: s}
	for pause := 2 * s.tuning.Interval; s.cfg.Clock.Sleep(pause, s.stop); {
		pause = 2 * s.tuning.Interval
		if !s.isLowest(s.cfg.Image()) {
			unknown.forget()
			continue
		}
		if !s.usable.Load() {
			continue
		}
		err := s.removeDeletedTopics()
		if err == nil {
			err = unknown.update(s.cfg.Clock.Mono())
		}
		if err != nil && !s.stopped() {
			s.cfg.Events.Emit(JobFailed{Partition: -1, Err: err})
			pause = s.tuning.BackoffMax
		}
	}
}

func (s *Service) isLowest(img *metaimage.Image) bool {
	for id, b := range img.Brokers() {
		if b.Available() {
			return id == s.cfg.NodeID
		}
	}
	return false
}

// removeDeletedTopics empties the prefix of each deleted topic twice. The second time catches the
// uploads that were still in flight, and ends the tombstone.
func (s *Service) removeDeletedTopics() error {
	bound := s.cfg.DeletionImage()
	if bound == nil {
		return nil
	}
	permitted := map[kafka.UUID]bool{}
	for t := range bound.Tombstones() {
		permitted[t.ID] = true
	}
	for t := range s.cfg.Image().Tombstones() {
		now, last := s.cfg.Clock.Wall(), t.Emptied != 0
		if !permitted[t.ID] || last && max(now-t.Emptied, t.Emptied-now) < s.tuning.TombstoneTime.Milliseconds() {
			continue
		}
		if err := s.deleteObjectsOf(t.ID); err != nil {
			return err
		}
		t.Emptied, t.Version = now, t.Version+1
		entry := t.Entry()
		entry.Remove = last
		if _, err := s.cfg.Commit(&metarecord.NoOp{Entries: []metarecord.Entry{entry}}, s.tuning.RequestTimeout); err != nil {
			return nil // the next turn tries again, and the uplink reports problems with the controller
		}
	}
	return nil
}

func (s *Service) deleteObjectsOf(topic kafka.UUID) error {
	defer yield.Begin(yield.RemoteDeletion, topic, yield.All).End()
	return s.client.Each(format.TopicPrefix(s.cfg.ClusterID, topic), s.client.Delete)
}
