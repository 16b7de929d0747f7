package workload

import (
	"fmt"

	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/moldau/moldau/linearizability/history"
	"github.com/moldau/moldau/sim/internal/actor"
)

// changelogEnd is the end offset that a StreamThread reports for every changelog. It is far above the
// acceptable recovery lag.
const changelogEnd = 1_000_000

// request returns a heartbeat that only identifies the member.
func (t *streamThread) request() *kmsg.StreamsGroupHeartbeatRequest {
	req := kmsg.NewPtrStreamsGroupHeartbeatRequest()
	t.client.SetVersion(req, actor.AnyVersion)
	req.Group, req.MemberID, req.MemberEpoch = t.Group, t.id, t.epoch
	if t.InstanceID != "" {
		req.InstanceID = &t.InstanceID
	}
	return req
}

// fullRequest returns the next heartbeat. Like Kafka's client, it includes the tasks only after they
// have changed or a request has failed. Each attempt to join uses a new member ID, so that a delayed
// attempt cannot reset a member.
func (t *streamThread) fullRequest() *kmsg.StreamsGroupHeartbeatRequest {
	if t.epoch == 0 {
		t.joins++
		t.id, t.reported = fmt.Sprintf("%s-%d", t.env.Name, t.joins), false
	}
	req := t.request()
	if t.epoch == 0 {
		req.RebalanceTimeoutMillis, req.ProcessID, req.Topology = int32(t.Rebalance.Milliseconds()), &t.Process, t.topology()
	}
	if !t.reported {
		req.ActiveTasks, req.StandbyTasks, req.WarmupTasks = t.wire(history.RoleActive), t.wire(history.RoleStandby), t.wire(history.RoleWarmup)
	}
	if req.Version >= 1 {
		t.reportOffsets(req)
	}
	return req
}

func (t *streamThread) topology() *kmsg.StreamsGroupHeartbeatRequestTopology {
	repartition := t.Group + "-repartition"
	return &kmsg.StreamsGroupHeartbeatRequestTopology{Subtopologies: []kmsg.StreamsGroupHeartbeatRequestTopologySubtopology{
		{SubtopologyID: actor.StatelessSubtopology, SourceTopics: []string{t.Input.Spec.Name}, RepartitionSinkTopics: []string{repartition}},
		{SubtopologyID: actor.StatefulSubtopology, RepartitionSourceTopics: []kmsg.TopicInfo{{Topic: repartition}}, StateChangelogTopics: []kmsg.TopicInfo{{Topic: t.Group + "-changelog"}}},
	}}
}

// reportOffsets adds the progress of the warm-up tasks, which catch up within a few heartbeats.
func (t *streamThread) reportOffsets(req *kmsg.StreamsGroupHeartbeatRequest) {
	req.TaskOffsets, req.TaskEndOffsets = []kmsg.TaskOffset{}, []kmsg.TaskOffset{}
	lag := map[history.Task]int64{}
	for _, task := range t.held {
		if task.Role != history.RoleWarmup {
			continue
		}
		before, known := t.lag[task]
		if lag[task] = changelogEnd; known {
			lag[task] = max(0, before-t.env.Rand.Int64N(changelogEnd))
		}
		req.TaskOffsets = append(req.TaskOffsets, kmsg.TaskOffset{SubtopologyID: task.Subtopology, Partition: task.Partition, Offset: changelogEnd - lag[task]})
		req.TaskEndOffsets = append(req.TaskEndOffsets, kmsg.TaskOffset{SubtopologyID: task.Subtopology, Partition: task.Partition, Offset: changelogEnd})
	}
	t.lag = lag
}

func (t *streamThread) wire(role history.Role) []kmsg.TaskIDs {
	out := []kmsg.TaskIDs{}
	for _, task := range t.held {
		if task.Role == role {
			out = append(out, kmsg.TaskIDs{SubtopologyID: task.Subtopology, Partitions: []int32{task.Partition}})
		}
	}
	return out
}

func tasksOf(resp *kmsg.StreamsGroupHeartbeatResponse) (tasks []history.Task) {
	add := func(role history.Role, list []kmsg.TaskIDs) {
		for _, ids := range list {
			for _, p := range ids.Partitions {
				tasks = append(tasks, history.Task{Subtopology: ids.SubtopologyID, Partition: p, Role: role})
			}
		}
	}
	add(history.RoleActive, resp.ActiveTasks)
	add(history.RoleStandby, resp.StandbyTasks)
	add(history.RoleWarmup, resp.WarmupTasks)
	return tasks
}
