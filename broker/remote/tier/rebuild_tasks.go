package tier

import (
	"fmt"
	"sync"
	"time"

	"github.com/moldau/moldau/broker/kafka"
	"github.com/moldau/moldau/broker/partition/shard"
	"github.com/moldau/moldau/broker/remote/tier/format"
	"github.com/moldau/moldau/internal/protocol/storeapi"
)

const (
	// rebuildPoll is how long a request waits for a rebuild.
	rebuildPoll = time.Second
	// rebuildAttempts is the number of attempts of a rebuild whose partition changes.
	rebuildAttempts = 10
)

// rebuilds holds the newest rebuild of each partition, until its result is no longer needed.
type rebuilds struct {
	mu    sync.Mutex
	tasks map[kafka.TopicPartition]*rebuildTask
}

// rebuildTask is the work for one request. Its goroutine owns it until done is closed.
type rebuildTask struct {
	request storeapi.Rebuild
	scanned map[format.Name]*format.Contents
	done    chan struct{}
	result  storeapi.Rebuilt
	err     error
}

func (t *rebuildTask) running() bool {
	select {
	case <-t.done:
		return false
	default:
		return true
	}
}

// executing reports whether a rebuild is about to commit a root, with which no job may compete.
func (all *rebuilds) executing(id kafka.TopicPartition) bool {
	all.mu.Lock()
	defer all.mu.Unlock()
	t := all.tasks[id]
	return t != nil && t.request.Execute && t.running()
}

// Rebuild plans or executes the rebuild of a partition's manifest, and waits briefly. The caller
// repeats the request until the result is done. A different request waits for the running one.
// started reports whether this call began the work.
func (s *Service) Rebuild(r storeapi.Rebuild) (result storeapi.Rebuilt, started bool, err error) {
	topic := s.cfg.Image().TopicByName(r.Topic)
	if topic == nil || topic.Partition(r.Partition) == nil {
		return result, true, fmt.Errorf("partition %s-%d does not exist", r.Topic, r.Partition)
	}
	id := kafka.TopicPartition{Topic: topic.ID, Partition: r.Partition}
	t, started := s.taskFor(id, r)
	s.cfg.Clock.Sleep(rebuildPoll, t.done)
	if t.request != r || t.running() {
		return result, started, nil
	}
	s.rebuilds.mu.Lock()
	defer s.rebuilds.mu.Unlock()
	if s.rebuilds.tasks[id] == t && (r.Execute || t.result.Intact || t.err != nil) {
		delete(s.rebuilds.tasks, id)
	}
	return t.result, started, t.err
}

func (s *Service) taskFor(id kafka.TopicPartition, r storeapi.Rebuild) (_ *rebuildTask, started bool) {
	s.rebuilds.mu.Lock()
	defer s.rebuilds.mu.Unlock()
	old := s.rebuilds.tasks[id]
	if old != nil && (old.request == r || old.running()) {
		return old, false
	}
	t := &rebuildTask{request: r, scanned: map[format.Name]*format.Contents{}, done: make(chan struct{})}
	if old != nil && old.request.ID == r.ID {
		t.scanned = old.scanned
	}
	s.rebuilds.tasks[id] = t
	go func() {
		defer s.Wake()
		defer close(t.done)
		for attempt := 1; ; attempt++ {
			t.result, t.err = s.attemptRebuild(id, t)
			if !outdated(t.err) || attempt == rebuildAttempts || !s.cfg.Clock.Sleep(s.tuning.Interval, s.stop) {
				break
			}
		}
		t.result.TopicPartition, t.result.Done = r.TopicPartition, true
	}()
	return t, true
}

func (s *Service) attemptRebuild(id kafka.TopicPartition, t *rebuildTask) (plan storeapi.Rebuilt, err error) {
	if !s.cfg.CatchUp() {
		return plan, fmt.Errorf("the active controller did not respond: %w", errOutdated)
	}
	m := s.cfg.Manager()
	h := m.Find(id)
	if h == nil {
		return plan, ErrNotLeader
	}
	st := &m.TierStates([]*shard.Handle{h})[0]
	switch {
	case !st.Leading && !st.AwaitsRestart:
		return plan, ErrNotLeader
	case st.Root == nil && st.Tiered:
		return storeapi.Rebuilt{Intact: true}, nil
	case st.Root == nil || !st.Root.Tiered:
		return plan, fmt.Errorf("topic %s does not use tiered storage: if the metadata has lost its tiering, set remote.storage.enable=true first", h.Topic)
	}
	if t.request.Execute || !t.request.Quick { // the plan of a replacement reads a store without a marker
		if err := s.identify(s.client); err != nil {
			return plan, err
		}
	}
	v := &survey{job: &job{s: s, p: &partition{h: h}, state: st}, quick: t.request.Quick, scanned: t.scanned}
	if err := v.take(); err != nil {
		return plan, err
	}
	plan = v.plan()
	if now := s.cfg.Image().Partition(id); !plan.Intact && (now == nil || now.Root == nil || now.Root.Sequence != st.Root.Sequence) {
		return plan, errOutdated // the missing objects may have expired
	}
	if plan.Intact || !t.request.Execute {
		return plan, nil
	}
	return plan, v.rebuild()
}
