package workload

import (
	"fmt"
	"slices"
	"time"

	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/moldau/moldau/broker/kafka"
	"github.com/moldau/moldau/linearizability/history"
	"github.com/moldau/moldau/sim/internal/actor"
)

// Frequencies per 1000 heartbeats of a StreamThread, until the run is calm.
const (
	threadDeaths = 8
	threadLeaves = 12
	threadPauses = 10
)

// StreamThread is an actor that is a member of a streams group (KIP-1071). It processes no records.
// It leaves, dies, pauses beyond its session, is slow to release tasks, and commits offsets for tasks
// that it no longer has.
type StreamThread struct {
	Group, Process string
	InstanceID     string // empty for a dynamic member
	Input          *actor.Topic
	// Standbys and Session are the group's settings on the brokers.
	Standbys           int
	Session, Rebalance time.Duration
	Timeout            time.Duration
}

// streamThread is the state of a running StreamThread.
type streamThread struct {
	StreamThread
	env         *actor.Env
	client      *actor.Client
	coordinator int32

	joins int
	id    string
	epoch int32 // 0 outside the group
	// held holds the tasks that the thread runs, and given the tasks of the last response. They differ
	// until releaseAt.
	held, given []history.Task
	releaseAt   int64
	reported    bool                   // the coordinator knows held
	lag         map[history.Task]int64 // of each warm-up task
	// released holds the active tasks that the thread last gave up, and releasedIn its epoch then.
	released   []history.Task
	releasedIn int32

	streamLease
}

// Run implements Actor.
func (a StreamThread) Run(env *actor.Env) {
	t := &streamThread{StreamThread: a, env: env, client: actor.NewClient(env, a.Timeout), coordinator: actor.AnyNode, lag: map[history.Task]int64{}}
	defer t.client.Close()
	for !env.Stopping() {
		if t.coordinator == actor.AnyNode {
			t.coordinator, _ = t.client.FindCoordinator(a.Group)
			continue
		}
		l := t.client.Link(t.coordinator)
		if l == nil {
			t.coordinator = actor.AnyNode
			continue
		}
		t.step(l)
		t.client.Pause(a.Session/12 + time.Duration(env.Rand.Int64N(int64(a.Session/12))))
	}
	t.endPeriod()
	final := t.tasksOp(history.KindHoldTasks, t.held)
	final.Tasks.Final = &history.Application{
		Stateless: []string{actor.StatelessSubtopology}, Stateful: []string{actor.StatefulSubtopology}, Partitions: a.Input.Spec.Partitions, Standbys: a.Standbys,
	}
	env.Recorder.Begin(final)
	env.Recorder.Answered(final, 0, env.Recorder.Now())
}

func (t *streamThread) step(l *actor.Link) {
	switch draw := t.env.Rand.IntN(actor.PerMille); {
	case t.env.IsCalm() || t.epoch == 0:
	case draw < threadDeaths+threadLeaves:
		t.quit(l, draw >= threadDeaths)
		return
	case draw < threadDeaths+threadLeaves+threadPauses:
		t.env.Trace("pauses")
		t.env.SleepIdle(2 * t.Session)
		t.commit(l, t.epoch, t.active())
		return
	}
	if t.releaseAt <= t.env.Recorder.Now() || t.env.IsCalm() {
		t.adopt()
	}
	sent := t.env.Recorder.Now()
	if !t.heartbeat(l) {
		return
	}
	// A former coordinator accepts heartbeats, but it cannot complete a write. Only an accepted commit
	// therefore proves that the heartbeat has renewed the session.
	if t.commit(l, t.epoch, t.active()) {
		t.renew(sent)
	}
	if len(t.released) > 0 && t.epoch > t.releasedIn && t.env.Rand.IntN(2) == 0 {
		t.commit(l, t.releasedIn, t.released)
		t.released = nil
	}
}

// quit gives up all tasks, with or without notice, and stays away for a while.
func (t *streamThread) quit(l *actor.Link, notice bool) {
	req := t.request()
	t.env.Trace(fmt.Sprintf("quits, member %s, notice %v", t.id, notice))
	t.loseTasks()
	if notice {
		if req.MemberEpoch = -1; t.InstanceID != "" {
			req.MemberEpoch = -2
		}
		t.failed(t.client.Record(l, req))
	}
	t.env.SleepIdle(t.Session / 2)
}

func (t *streamThread) loseTasks() {
	t.endPeriod()
	t.epoch, t.held, t.given, t.released, t.streamLease = 0, nil, nil, nil, streamLease{}
}

func (t *streamThread) active() []history.Task {
	return slices.DeleteFunc(slices.Clone(t.held), func(task history.Task) bool { return task.Role != history.RoleActive })
}

// adopt makes the thread run the tasks of the last response.
func (t *streamThread) adopt() {
	if slices.Equal(t.held, t.given) {
		return
	}
	if lost := slices.DeleteFunc(t.active(), func(task history.Task) bool { return slices.Contains(t.given, task) }); len(lost) > 0 {
		t.released, t.releasedIn = lost, t.epoch
	}
	t.endPeriod()
	t.held, t.reported = t.given, false
	t.startPeriod()
}

// failed reports whether a call got no response, and then forgets the coordinator.
func (t *streamThread) failed(call *actor.Call) bool {
	if call.Err != nil {
		t.coordinator, t.reported = actor.AnyNode, false
	}
	return call.Err != nil
}

// heartbeat sends one heartbeat and reports whether it succeeded.
func (t *streamThread) heartbeat(l *actor.Link) bool {
	req := t.fullRequest()
	op := &history.Op{Client: t.env.Name, Node: l.Node, Kind: history.KindMetadata}
	call := t.client.Record(l, req, op)
	if t.failed(call) {
		return false
	}
	resp := call.Resp.(*kmsg.StreamsGroupHeartbeatResponse)
	t.env.Recorder.Answered(op, resp.ErrorCode, call.At)
	switch code := kafka.ErrorCode(resp.ErrorCode); code {
	case kafka.ErrNone:
		t.accept(req, resp, op.Invoke)
		return true
	case kafka.ErrUnknownMemberID, kafka.ErrFencedMemberEpoch, kafka.ErrFencedInstanceID, kafka.ErrUnreleasedInstanceID, kafka.ErrGroupIDNotFound:
		t.env.Trace(fmt.Sprintf("member %s: %v", t.id, code))
		t.loseTasks()
	case kafka.ErrInvalidRequest, kafka.ErrStreamsInvalidTopology:
		t.env.Recorder.Fail(t.env.Name, fmt.Sprintf("a valid StreamsGroupHeartbeat request was rejected: %v", code))
	default:
		t.coordinator, t.reported = actor.AnyNode, false
	}
	return false
}

// accept applies a successful response to a heartbeat that was sent at the given time.
func (t *streamThread) accept(req *kmsg.StreamsGroupHeartbeatRequest, resp *kmsg.StreamsGroupHeartbeatResponse, sent int64) {
	if req.ActiveTasks != nil && slices.Equal(t.held, t.given) {
		t.revocationDeadline = 0
	}
	previous := t.lastBeat
	t.epoch, t.reported, t.lastBeat = resp.MemberEpoch, true, sent
	if resp.ActiveTasks == nil {
		return
	}
	releasing := !slices.Equal(t.held, t.given)
	t.given = tasksOf(resp)
	t.env.Trace(fmt.Sprintf("member %s epoch %d is given %v", t.id, t.epoch, t.given))
	keeps := func(task history.Task) bool {
		return slices.ContainsFunc(t.given, func(g history.Task) bool {
			return g == task || task.Role != history.RoleActive && g.Subtopology == task.Subtopology && g.Partition == task.Partition
		})
	}
	switch {
	case !slices.ContainsFunc(t.held, func(task history.Task) bool { return !keeps(task) }):
		t.adopt()
	case !releasing:
		// The rebalance timeout started after the previous successful heartbeat was sent.
		t.revocationDeadline = t.expiry(previous, t.Rebalance)
		t.releaseAt = t.env.Recorder.Now() + int64([]time.Duration{0, 0, t.Session / 3, t.Session / 2, 2 * t.Rebalance}[t.env.Rand.IntN(5)])
	}
}

// commit commits offsets for tasks and reports whether the coordinator accepted them. A thread without
// tasks commits for an arbitrary partition, which a member may do with its current epoch.
func (t *streamThread) commit(l *actor.Link, epoch int32, tasks []history.Task) bool {
	req := kmsg.NewPtrOffsetCommitRequest()
	req.Version, req.Group, req.MemberID, req.Generation = 9, t.Group, t.id, epoch
	add := func(topic string, partition int32) {
		req.Topics = append(req.Topics, kmsg.OffsetCommitRequestTopic{Topic: topic, Partitions: []kmsg.OffsetCommitRequestTopicPartition{{Partition: partition, LeaderEpoch: -1}}})
	}
	for _, task := range tasks {
		if task.Subtopology == actor.StatelessSubtopology {
			add(t.Input.Spec.Name, task.Partition)
		} else {
			add(t.Group+"-repartition", task.Partition)
		}
	}
	if len(tasks) == 0 {
		add(t.Input.Spec.Name, 0)
	}
	op := t.tasksOp(history.KindCommitTasks, tasks)
	t.env.Recorder.Begin(op)
	call := t.client.Record(l, req)
	if t.failed(call) || slices.ContainsFunc(call.Resp.(*kmsg.OffsetCommitResponse).Topics, func(r kmsg.OffsetCommitResponseTopic) bool { return r.Partitions[0].ErrorCode != 0 }) {
		t.env.Recorder.Drop(op)
		return false
	}
	t.env.Recorder.Answered(op, 0, call.At)
	return true
}
