package validation

import (
	"cmp"
	"maps"
	"slices"
	"time"

	"github.com/moldau/moldau/clock"
	"github.com/moldau/moldau/internal/protocol/schemaapi"
)

const (
	// Each refreshInterval, one schema of each topic is looked up again if it is older than refreshAge.
	// That finds permanent deletions, and the changes of a restore.
	refreshInterval = time.Second
	refreshAge      = 10 * time.Second
	// unusedTTL is how long invalid IDs and retried batches are remembered.
	unusedTTL = time.Minute
)

// refresh maintains the cache until it is empty.
func (s *Service) refresh() {
	for more := true; more && s.cfg.Clock.Sleep(refreshInterval, s.ctx.Done()); {
		for _, t := range s.sortedTopics() {
			s.refreshTopic(t, s.cfg.Policy(t.id), s.cfg.Clock.Mono())
		}
		s.mu.Lock()
		more = len(s.topics) > 0
		s.refreshing = more
		s.mu.Unlock()
	}
}

func (s *Service) sortedTopics() []*topic {
	s.mu.RLock()
	defer s.mu.RUnlock()
	return slices.SortedFunc(maps.Values(s.topics), func(a, b *topic) int {
		return cmp.Or(cmp.Compare(a.name, b.name), slices.Compare(a.id[:], b.id[:]))
	})
}

func (s *Service) refreshTopic(t *topic, policy *schemaapi.Policy, now clock.Mono) {
	s.mu.Lock()
	defer s.mu.Unlock()
	if policy == nil {
		delete(s.topics, t.id)
		return
	}
	maps.DeleteFunc(t.retried, func(_ fingerprint, a arrival) bool { return now.Sub(a.at) > unusedTTL })
	maps.DeleteFunc(t.entries, func(q schemaapi.Query, e *entry) bool {
		useful := e.admits() && q.Strategy == policy.Strategy(q.Key)
		return !useful && e.idle() && now.Sub(e.requestedAt) > unusedTTL
	})
	if len(t.entries) == 0 {
		t.took, t.failure = 0, nil
	}
	due := t.oldest(func(e *entry) bool { return t.failure != nil || e.admits() && now.Sub(e.startedAt) >= refreshAge })
	if due != nil && len(t.pending) < pendingMax/2 {
		s.enqueue(t, due)
	}
}
