package api

import (
	"sync"
	"sync/atomic"

	"github.com/moldau/moldau/broker/kafka"
	"github.com/moldau/moldau/broker/metadata/metaimage"
)

// topicsCountedMax is the maximum number of topics that have their own counters. The remaining
// topics share one entry, so that clients cannot grow the metrics without limit.
const topicsCountedMax = 10_000

// TopicStats holds the traffic counters of one topic.
type TopicStats struct {
	MessagesIn, BytesIn, BytesOut atomic.Uint64
	ProduceRequests, Fetches      atomic.Uint64
	// These count the record bytes sent to followers in other racks, by their path.
	CrossRackNetworkBytes, CrossRackStoreBytes atomic.Uint64
}

// Stats holds the request counters. All counters are monotonic.
type Stats struct {
	BytesRejected atomic.Uint64
	FailedProduce atomic.Uint64
	FailedFetch   atomic.Uint64
	// ReplicationBytesOut is the number of record bytes sent to followers.
	ReplicationBytesOut atomic.Uint64
	mu                  sync.RWMutex
	topics              map[string]*TopicStats
	other               TopicStats // topics without an entry, including deleted topics
}

// topic returns the counters of a topic.
func (s *Stats) topic(name string) *TopicStats {
	s.mu.RLock()
	t := s.topics[name]
	s.mu.RUnlock()
	if t != nil {
		return t
	}
	s.mu.Lock()
	defer s.mu.Unlock()
	if t = s.topics[name]; t != nil {
		return t
	}
	if len(s.topics) >= topicsCountedMax {
		return &s.other
	}
	if s.topics == nil {
		s.topics = make(map[string]*TopicStats)
	}
	t = &TopicStats{}
	s.topics[name] = t
	return t
}

func (s *Stats) produced(topic string, bytes, records int) {
	t := s.topic(topic)
	t.MessagesIn.Add(uint64(records))
	t.BytesIn.Add(uint64(bytes))
	t.ProduceRequests.Add(1)
}

func (s *Stats) rejected(bytes int) { s.BytesRejected.Add(uint64(bytes)) }

func (s *Stats) fetchDone(parts []fetchPartition) {
	for i := range parts {
		p := &parts[i]
		if p.code != kafka.ErrNone {
			s.FailedFetch.Add(1)
		}
		if p.topic == nil {
			continue
		}
		t := s.topic(p.topic.Name)
		t.Fetches.Add(1)
		if p.extent != nil {
			t.BytesOut.Add(uint64(p.extent.Len))
		}
	}
}

func (s *Stats) followerFetchDone(parts []fetchPartition, crossesRack bool) {
	for i := range parts {
		p := &parts[i]
		bytes, _ := p.records()
		if bytes == 0 {
			continue
		}
		s.ReplicationBytesOut.Add(uint64(bytes))
		switch {
		case p.referred != nil:
			s.topic(p.handle.Topic).CrossRackStoreBytes.Add(uint64(bytes))
		case crossesRack:
			s.topic(p.handle.Topic).CrossRackNetworkBytes.Add(uint64(bytes))
		}
	}
}

func (s *Stats) produceDone(parts []producePart) {
	for i := range parts {
		if parts[i].code != kafka.ErrNone {
			s.FailedProduce.Add(1)
		}
	}
}

// Topics calls visit for each topic that has its own counters, in unspecified order. It first
// removes the entries of topics that are not in the newest image.
func (s *Stats) Topics(image func() *metaimage.Image, visit func(name string, t *TopicStats)) {
	s.mu.Lock()
	defer s.mu.Unlock()
	img := image()                  // includes every existing topic that has been counted
	for name, t := range s.topics { //det:ok metrics are sorted when they are displayed
		if img.TopicByName(name) == nil {
			delete(s.topics, name)
			s.other.add(t)
			continue
		}
		visit(name, t)
	}
}

// Others returns the combined counters of the topics that Topics does not visit. To get a monotonic
// total, call Others after Topics.
func (s *Stats) Others() *TopicStats { return &s.other }

func (t *TopicStats) add(o *TopicStats) {
	t.MessagesIn.Add(o.MessagesIn.Load())
	t.BytesIn.Add(o.BytesIn.Load())
	t.BytesOut.Add(o.BytesOut.Load())
	t.ProduceRequests.Add(o.ProduceRequests.Load())
	t.Fetches.Add(o.Fetches.Load())
	t.CrossRackNetworkBytes.Add(o.CrossRackNetworkBytes.Load())
	t.CrossRackStoreBytes.Add(o.CrossRackStoreBytes.Load())
}

// Stats returns the handler's counters.
func (h *Handler) Stats() *Stats { return &h.stats }

// FetchSessions returns the number of incremental fetch sessions.
func (h *Handler) FetchSessions() int { return h.sessions.Len() }
