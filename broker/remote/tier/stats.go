package tier

import (
	"maps"
	"slices"
	"strings"
	"time"

	"github.com/moldau/moldau/broker/remote/tier/policy"
	"github.com/moldau/moldau/broker/remote/tier/remote"
	"github.com/moldau/moldau/clock"
)

// Stats is a snapshot of a service.
type Stats struct {
	Down   bool // the store could not be verified
	Client *remote.Client
	Topics []TopicStats // sorted by name
	Disks  []DiskStats
	// UnconfirmedRemovals counts the events UnconfirmedRemoved.
	UnconfirmedRemovals uint64
}

// TopicStats describes the tiered partitions of one topic that this broker leads.
type TopicStats struct {
	Name        string
	RemoteBytes int64
	// BacklogSegments and BacklogBytes describe the closed segments that are not uploaded.
	BacklogSegments int
	BacklogBytes    int64
	// Lag is the longest time for which an upload has been due.
	Lag time.Duration
	// SetAside is the number of objects with records that are set aside. It includes those of unknown partitions.
	SetAside int
}

// Stats returns a snapshot. ok is false if neither the node nor a topic uses a store.
func (s *Service) Stats() (stats Stats, ok bool) {
	stats = Stats{Down: s.down.Load(), Client: s.client, UnconfirmedRemovals: s.unconfirmedRemovals.Load()}
	if topics := s.topics.Load(); topics != nil {
		stats.Topics = *topics
	}
	if disks := s.disks.Load(); disks != nil {
		stats.Disks = *disks
	}
	return stats, s.cfg.Store != nil || len(stats.Topics) > 0
}

// topicStats collects the statistics of one round, by topic.
type topicStats map[string]TopicStats

func (all topicStats) add(j *job, now clock.Mono) {
	root := j.state.Root
	if root == nil || (!root.Tiered && j.p.found.setAside == 0) {
		return
	}
	t := all[j.p.h.Topic]
	segments, bytes := policy.Backlog(j.log)
	t.Name, t.BacklogSegments, t.BacklogBytes = j.p.h.Topic, t.BacklogSegments+segments, t.BacklogBytes+bytes
	if !root.Empty() {
		t.RemoteBytes += root.Bytes
	}
	t.SetAside += j.p.found.setAside
	if j.p.dueSince != 0 {
		t.Lag = max(t.Lag, now.Sub(j.p.dueSince))
	}
	all[t.Name] = t
}

func (all topicStats) addUnknown(counts *map[string]int) {
	if counts == nil {
		return
	}
	for name, n := range *counts { //det:ok fills a map
		t := all[name]
		t.Name = name
		t.SetAside += n
		all[name] = t
	}
}

func (all topicStats) sorted() *[]TopicStats {
	list := slices.SortedFunc(maps.Values(all), func(a, b TopicStats) int { return strings.Compare(a.Name, b.Name) }) //det:ok sorted
	return &list
}
