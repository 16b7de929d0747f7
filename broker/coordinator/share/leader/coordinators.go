package leader

import (
	"slices"
	"time"

	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/moldau/moldau/broker/coordinator/share/state"
	"github.com/moldau/moldau/broker/kafka"
	"github.com/moldau/moldau/broker/metadata/metaimage"
	"github.com/moldau/moldau/broker/partition/coord"
	"github.com/moldau/moldau/broker/partition/shard"
	"github.com/moldau/moldau/internal/base/invariant"
	"github.com/moldau/moldau/internal/base/retry"
	"github.com/moldau/moldau/internal/simhook/bound"
)

const (
	// retryMin and retryMax limit the backoff between attempts to reach a coordinator.
	retryMin, retryMax = 10 * time.Millisecond, time.Second
	// coordinatorTimeout is how long a client's request waits for share coordinators. It is below
	// the default request timeout of clients.
	coordinatorTimeout = 15 * time.Second
	// opsPerRequestMax is the maximum number of operations in a request to another broker.
	opsPerRequestMax = 1000
)

// Do performs operations of one verb and one group on their share coordinators. It retries for a
// limited time while a coordinator is unavailable.
func (s *Service) Do(ops []state.Op) []state.Result {
	ops = s.withEpochs(ops)
	results := make([]state.Result, len(ops))
	left := make([]int, len(ops))
	for i := range left {
		left[i] = i
	}
	deadline := s.cfg.Clock.Mono().Add(coordinatorTimeout)
	for range retry.Between(retryMin, retryMax).Attempts(s.cfg.Clock, s.cfg.Stop) {
		s.attempt(ops, left, results, true)
		left = slices.DeleteFunc(left, func(i int) bool { return !s.retriable(ops[i].Key, results[i].Code) })
		if len(left) == 0 || s.cfg.Clock.Mono() >= deadline || s.stopped() {
			break
		}
	}
	for _, i := range left {
		results[i].Code = kafka.ErrCoordinatorNotAvailable
	}
	return results
}

// Local performs operations on the share coordinators of this broker.
func (s *Service) Local(ops []state.Op) []state.Result {
	results := make([]state.Result, len(ops))
	all := make([]int, len(ops))
	for i := range all {
		all[i] = i
	}
	s.attempt(ops, all, results, false)
	return results
}

// once performs one operation without retries.
func (s *Service) once(op state.Op) state.Result {
	var result [1]state.Result
	s.attempt([]state.Op{op}, []int{0}, result[:], true)
	return result[0]
}

func (s *Service) retriable(k state.Key, code kafka.ErrorCode) bool {
	switch code {
	case kafka.ErrNotCoordinator, kafka.ErrCoordinatorNotAvailable, kafka.ErrCoordinatorLoadInProgress:
		return true
	case kafka.ErrUnknownTopicOrPartition: // the coordinator's metadata may be older
		return s.cfg.Manager.Image().Partition(k.TopicPartition) != nil
	}
	return false
}

// attempt performs the operations with the given indexes concurrently. If route is true, it sends
// operations to other brokers as necessary.
func (s *Service) attempt(ops []state.Op, indexes []int, results []state.Result, route bool) {
	if len(indexes) == 0 {
		return
	}
	topic, missing := s.cfg.Host.StateTopic(route && ops[0].Verb == kmsg.InitializeShareGroupState)
	var waits []func()
	var brokers []int32
	var remote map[int32][]int
	for _, i := range indexes {
		if topic == nil {
			results[i] = withoutTopic(ops[i].Verb, route, missing)
			continue
		}
		results[i] = state.Result{Code: kafka.ErrNotCoordinator}
		p := topic.Partition(coord.PartitionOf(topic, ops[i].Key.String()))
		switch {
		case p.Leader == s.cfg.Settings.NodeID:
			if hd := s.cfg.Manager.Find(kafka.TopicPartition{Topic: topic.ID, Partition: p.ID}); hd != nil {
				waits = append(waits, s.callLocal(hd, ops[i], &results[i]))
			}
		case route && p.Leader != metaimage.NoLeader:
			if remote == nil {
				remote = map[int32][]int{}
			}
			if remote[p.Leader] == nil {
				brokers = append(brokers, p.Leader)
			}
			remote[p.Leader] = append(remote[p.Leader], i)
		}
	}
	for _, to := range brokers {
		for some := range slices.Chunk(remote[to], bound.Of("share.operations", opsPerRequestMax, 1, 2)) {
			waits = append(waits, s.callRemote(to, ops, some, results))
		}
	}
	for _, wait := range waits {
		wait()
	}
	if invariant.Enabled {
		auditAttempt(ops, indexes, results)
	}
}

// withoutTopic returns the result of an operation if __share_group_state does not exist. There is
// then no state to summarize or to delete.
func withoutTopic(verb kmsg.Key, route bool, reason string) state.Result {
	if route && (verb == kmsg.ReadShareGroupStateSummary || verb == kmsg.DeleteShareGroupState) {
		return state.Result{Snapshot: state.Snapshot{Start: state.None, Complete: state.None}}
	}
	return state.Result{Code: kafka.ErrCoordinatorNotAvailable, Message: reason}
}

func (s *Service) callLocal(hd *shard.Handle, op state.Op, result *state.Result) (wait func()) {
	reply := (&shard.Call{Handle: hd, Body: &state.Call{Op: op}, ProducerID: -1}).Start()
	return func() {
		if r, ok := receive(s, reply).(*state.Reply); ok {
			*result = r.Result
		}
	}
}

func (s *Service) callRemote(to int32, ops []state.Op, indexes []int, results []state.Result) (wait func()) {
	some := make([]state.Op, len(indexes))
	for j, i := range indexes {
		some[j] = ops[i]
	}
	reply := s.send(to, state.NewRequest(some))
	return func() {
		byPartition := state.Results(receive(s, reply))
		for _, i := range indexes {
			if r, ok := byPartition[ops[i].Key.TopicPartition]; ok {
				results[i] = r
			}
		}
	}
}

// send sends a request to a broker. The channel receives the response, or nil.
func (s *Service) send(to int32, req kmsg.Request) <-chan kmsg.Response {
	reply := make(chan kmsg.Response, 1)
	s.cfg.Host.Send(to, req, func(resp kmsg.Response) { reply <- resp })
	return reply
}
