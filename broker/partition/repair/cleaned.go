package repair

import (
	"fmt"
	"maps"
	"math"
	"slices"
	"time"

	"github.com/moldau/moldau/broker/kafka"
	"github.com/moldau/moldau/broker/metadata/mixed"
	"github.com/moldau/moldau/internal/base/waits"
	"github.com/moldau/moldau/internal/protocol/repairapi"
)

// cleanedTimeout limits how long the cleaner waits for the other brokers' cleaned offsets.
const cleanedTimeout = time.Second

// cleanedOffsets serves OpCleaned. A log that is no longer compacted counts as not cleaned, because
// its leader may have uploaded records that its last cleaning has removed since.
func (s *Service) cleanedOffsets(logs []repairapi.Log) []int64 {
	offsets := make([]int64, len(logs))
	for i, l := range logs {
		h := s.cfg.Manager.Find(kafka.TopicPartition{Topic: l.TopicID, Partition: l.Partition})
		if h == nil {
			continue
		}
		end := h.Partition().CleanedOffset() // before the settings, which may change in between
		if h.Settings().Compacted {
			offsets[i] = end
		}
	}
	return offsets
}

// CleanedByPeers returns for each partition the lowest cleaned offset of its other replicas. It sends
// one request to each broker. A broker that does not respond has cleaned nothing. Kafka's brokers
// cannot be asked, and rely on delete.retention.ms.
func (s *Service) CleanedByPeers(ids []kafka.TopicPartition) []int64 {
	lowest := make([]int64, len(ids))
	if s == nil {
		return lowest
	}
	image := s.cfg.Manager.Image()
	hosted := map[int32][]int{} // indexes of ids, by broker
	for i, id := range ids {
		p := image.Partition(id)
		if p == nil {
			continue
		}
		lowest[i] = math.MaxInt64
		for _, peer := range p.Replicas {
			isKafka := s.cfg.Mixed && mixed.IsKafka(image.Broker(peer))
			if peer != s.cfg.NodeID && !isKafka {
				hosted[peer] = append(hosted[peer], i)
			}
		}
	}
	peers := slices.Sorted(maps.Keys(hosted))
	requests := make([]repairapi.Request, len(peers))
	for n, peer := range peers {
		requests[n].Op = repairapi.OpCleaned
		for _, i := range hosted[peer] {
			requests[n].Logs = append(requests[n].Logs, repairapi.Log{TopicID: ids[i].Topic, Partition: ids[i].Partition})
		}
	}
	slowest := map[kafka.TopicPartition]waits.Cause{}
	for n, resp := range s.requestAll(peers, requests, cleanedTimeout) {
		indexes := hosted[peers[n]]
		cleaned := make([]int64, len(indexes))
		cause := waits.Cause{Reason: waits.Broker, Peer: fmt.Sprint(peers[n])}
		if resp != nil {
			copy(cleaned, resp.Cleaned)
			cause.Reason = waits.Compaction
		}
		for j, i := range indexes {
			if cleaned[j] < lowest[i] || resp == nil {
				lowest[i] = cleaned[j]
				slowest[ids[i]] = cause
			}
		}
	}
	s.mu.Lock()
	defer s.mu.Unlock()
	s.slowest = slowest
	return lowest
}

// SlowestPeer returns the broker and the reason behind a partition's result in the last call of CleanedByPeers.
func (s *Service) SlowestPeer(id kafka.TopicPartition) waits.Cause {
	if s == nil {
		return waits.Cause{}
	}
	s.mu.Lock()
	defer s.mu.Unlock()
	return s.slowest[id]
}
