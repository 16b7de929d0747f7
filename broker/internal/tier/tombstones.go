package tier

import (
	"strings"

	"github.com/moldau/moldau/broker/internal/tier/format"
	"github.com/moldau/moldau/broker/kafka"
	"github.com/moldau/moldau/broker/metaimage"
	"github.com/moldau/moldau/broker/metarecord"
	"github.com/moldau/moldau/clock"
	"github.com/moldau/moldau/internal/simhook/yield"
)

// tombstoneLoop removes the objects of deleted topics, and reports the objects of unknown topics.
// Only the available broker with the lowest id does that, although several could do it safely.
func (s *Service) tombstoneLoop() {
	var scanAt clock.Mono
	for pause := 2 * s.tuning.Interval; s.cfg.Clock.Sleep(pause, s.stop); {
		if pause = 2 * s.tuning.Interval; !s.usable.Load() || !s.isLowest(s.cfg.Image()) {
			continue
		}
		err := s.removeDeletedTopics()
		if now := s.cfg.Clock.Mono(); err == nil && now >= scanAt {
			if err = s.reportUnknownTopics(); err == nil {
				scanAt = now.Add(s.tuning.TombstoneTime)
			}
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

// reportUnknownTopics reports the prefixes of topics that the metadata does not know. They are never
// deleted, because the metadata may be an older copy.
func (s *Service) reportUnknownTopics() error {
	prefix := s.cfg.ClusterID + "/"
	for after := ""; ; {
		next, err := s.client.List(prefix, after, 1)
		if err != nil || len(next) == 0 {
			return err
		}
		element, _, _ := strings.Cut(next[0].Name[len(prefix):], "/")
		after = max(next[0].Name, prefix+element+"/~") // the tilde sorts after all characters of a name
		if id, err := kafka.ParseUUID(element); err == nil && !s.knows(id) && s.cfg.CatchUp() && !s.knows(id) {
			s.cfg.Events.Emit(UnknownObjects{Store: s.client.Store.String(), Prefix: prefix + element + "/"})
		}
	}
}

func (s *Service) knows(topic kafka.UUID) bool {
	img := s.cfg.Image()
	if img.Topic(topic) != nil {
		return true
	}
	for t := range img.Tombstones() {
		if t.ID == topic {
			return true
		}
	}
	return false
}
