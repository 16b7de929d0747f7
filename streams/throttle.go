package streams

import (
	"time"

	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/moldau/moldau/internal/base/budget"
	"github.com/moldau/moldau/streams/internal/engine"
)

// A task processes its inputs in timestamp order, so all records of one input wait while another input has an older
// backlog. Only such stalled tasks need a limit on their queues. For the others, pollLimit suffices.
//
// A stalled task keeps up to a whole batch, so a limit for each partition does not bound their sum. When the queues
// exceed the session's share, the session is crowded. It then fetches only what the stalled tasks wait for. If that
// lasts, it discards their queues and fetches them again later, so that the other tasks get their turn.

const (
	// queueBytesMax is the number of queued bytes at which the instance stops fetching a partition, if the budget
	// allows that much. Fetching resumes when half of the queue has been processed.
	queueBytesMax = 16 << 20
	// queuesBytesMin is what the queues of a session may hold if the budget allows nothing.
	queuesBytesMin = 2 << 20
	// crowdedMax is how long a session stays crowded.
	crowdedMax = 2 * time.Second
)

// flow is the reason why a partition is fetched or not.
type flow int

const (
	flowing   flow = iota
	queueFull      // until half of its queue is processed
	crowded        // until the session is no longer crowded, or the task waits for the partition
	unqueued       // until the only record that it has kept is processed
)

// queues is the state of throttle.
type queues struct {
	account      *budget.Account
	crowdedUntil time.Time // zero unless the session is crowded
}

// throttle limits the size of the tasks' queues.
func (s *session) throttle() {
	stalled, total, fetching := map[*engine.Task]bool{}, 0, false
	working := 0 // the queues that shrink without further records
	for _, t := range s.running() {
		if !t.Stalled() {
			working += queuedBytes(t)
			continue
		}
		t.CopyQueues()
		stalled[t] = true
		if !hasSurplus(t) {
			continue
		}
		_, _, _, waits := t.Waits()
		fetching = fetching || waits
		total += queuedBytes(t)
	}
	granted := s.queues.account.Fit(total)
	s.queues.account.Exceeds(max(0, working-granted)) // the next poll ends the client's charge for these records
	limit := max(queuesBytesMin, granted)
	switch {
	case total <= limit:
		s.queues.crowdedUntil = time.Time{}
	case !fetching: // the tasks wait for slower partitions, which a crowded session does not fetch
		s.queues.crowdedUntil = time.Now()
	case s.queues.crowdedUntil.IsZero():
		s.queues.crowdedUntil = time.Now().Add(crowdedMax)
	}
	if s.mustUnqueue() && !s.worked {
		s.unqueue(stalled)
	}
	s.steer(stalled, min(queueBytesMax, limit))
}

func queuedBytes(t *engine.Task) (bytes int) {
	for _, source := range t.Sub.Sources {
		bytes += t.QueuedBytes(source.Topic)
	}
	return bytes
}

// hasSurplus reports whether a task has more records than unqueue would leave it.
func hasSurplus(t *engine.Task) bool { return t.Queued() > len(t.Sub.Sources) }

// mustUnqueue reports whether the session must commit, so that throttle can discard the queues.
func (s *session) mustUnqueue() bool {
	return !s.queues.crowdedUntil.IsZero() && !time.Now().Before(s.queues.crowdedUntil)
}

// unqueue discards the queues of the stalled tasks. The session must have no uncommitted work.
func (s *session) unqueue(stalled map[*engine.Task]bool) {
	from, stop := map[string]map[int32]kgo.EpochOffset{}, map[string][]int32{}
	s.a.mu.Lock()
	for _, t := range s.a.tasks { //det:ok builds sets
		if !stalled[t.engine] {
			continue
		}
		for _, source := range t.engine.Sub.Sources {
			topic, partition := source.Topic, t.engine.Partition
			next := t.engine.Unqueue(topic)
			if next < 0 {
				continue
			}
			if from[topic] == nil {
				from[topic] = map[int32]kgo.EpochOffset{}
			}
			from[topic][partition] = kgo.EpochOffset{Epoch: -1, Offset: next}
			t.flows[topic] = unqueued
			stop[topic] = append(stop[topic], partition)
		}
	}
	s.a.mu.Unlock()
	s.cl.PauseFetchPartitions(stop)
	s.cl.SetOffsets(from)
	s.queues.crowdedUntil = time.Time{}
}

// steer pauses and resumes the partitions. One queue may hold limit bytes.
func (s *session) steer(stalled map[*engine.Task]bool, limit int) {
	stop, resume := map[string][]int32{}, map[string][]int32{}
	s.a.mu.Lock()
	for _, t := range s.a.tasks { //det:ok builds sets
		if t.engine == nil {
			continue
		}
		for _, source := range t.engine.Sub.Sources {
			topic, was := source.Topic, t.flows[source.Topic]
			now := s.flowOf(t, topic, stalled[t.engine], limit)
			t.flows[topic] = now
			switch {
			case was == flowing && now != flowing:
				stop[topic] = append(stop[topic], t.engine.Partition)
			case was != flowing && now == flowing:
				resume[topic] = append(resume[topic], t.engine.Partition)
			}
		}
	}
	s.a.mu.Unlock()
	if len(stop) > 0 {
		s.cl.PauseFetchPartitions(stop)
	}
	if len(resume) > 0 {
		s.cl.ResumeFetchPartitions(resume)
	}
}

func (s *session) flowOf(t *task, topic string, stalled bool, limit int) flow {
	queued, was := t.engine.QueuedBytes(topic), t.flows[topic]
	switch {
	case was == unqueued && stalled && queued > 0:
		return unqueued
	case queued > queueBytesMax, stalled && queued > limit, was == queueFull && queued >= limit/2:
		return queueFull
	case s.queues.crowdedUntil.IsZero():
		return flowing
	case stalled && queued == 0 && hasSurplus(t.engine):
		return flowing // its records let the task empty its other queues
	}
	return crowded
}
