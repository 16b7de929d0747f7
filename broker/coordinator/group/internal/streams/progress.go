package streams

import (
	"math"
	"slices"

	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/moldau/moldau/broker/coordinator/group/internal/streams/sticky"
	"github.com/moldau/moldau/broker/coordinator/group/internal/streams/task"
	"github.com/moldau/moldau/broker/coordinator/group/internal/streams/topology"
)

// warmupSilenceIntervals is the number of task offset intervals after which a warm-up task without a
// reported lag counts as caught up. A member may report nothing for an empty changelog.
const warmupSilenceIntervals = 2

// progress holds the changelog offsets that a member has reported for the tasks whose state it has.
type progress struct {
	reported      bool // the member has sent offsets to this coordinator, even an empty list
	offsets, ends taskOffsets
}

// taskOffsets is a list of offset sums, sorted by task.
type taskOffsets []kmsg.TaskOffset

func taskOf(o kmsg.TaskOffset) task.ID {
	return task.ID{Subtopology: o.SubtopologyID, Partition: o.Partition}
}

// updated returns the progress after a heartbeat. An omitted list is unchanged.
func (p progress) updated(r *kmsg.StreamsGroupHeartbeatRequest) (next progress, rejected *rejection) {
	next.reported = p.reported || r.TaskOffsets != nil
	if next.offsets, rejected = p.offsets.replaced(r.TaskOffsets); rejected == nil {
		next.ends, rejected = p.ends.replaced(r.TaskEndOffsets)
	}
	return next, rejected
}

func (old taskOffsets) replaced(list []kmsg.TaskOffset) (taskOffsets, *rejection) {
	switch {
	case list == nil:
		return old, nil
	case len(list) > topology.TasksMax:
		return nil, invalid("Task offsets can have at most %d entries.", topology.TasksMax)
	}
	list = slices.Clone(list)
	slices.SortFunc(list, func(a, b kmsg.TaskOffset) int { return taskOf(a).Compare(taskOf(b)) })
	for i := 1; i < len(list); i++ {
		if taskOf(list[i]) == taskOf(list[i-1]) {
			return nil, invalid("Task offsets contain a duplicate entry for subtopology %s and partition %d.", list[i].SubtopologyID, list[i].Partition)
		}
	}
	return list, nil
}

// of returns the offset sum of a task. Clients report an unknown sum as a negative or the maximum
// value.
func (list taskOffsets) of(t task.ID) (offset int64, known bool) {
	i, ok := slices.BinarySearchFunc(list, t, func(o kmsg.TaskOffset, t task.ID) int { return taskOf(o).Compare(t) })
	if !ok || list[i].Offset < 0 || list[i].Offset == math.MaxInt64 {
		return 0, false
	}
	return list[i].Offset, true
}

// caughtUp reports whether a member could run a task without a long restoration. Without a reported
// lag, a standby task counts as caught up, and state that the member does not update does not.
func (g *group) caughtUp(m *member, t task.ID) bool {
	e, assigned := m.assigned.Find(t)
	offset, hasOffset := m.progress.offsets.of(t)
	end, hasEnd := m.progress.ends.of(t)
	switch {
	case !assigned:
		return false
	case e.Role == task.Active:
		return true
	case hasOffset && hasEnd:
		return end-offset <= g.settings().AcceptableRecoveryLag
	}
	return e.Role == task.Standby || g.Now.Mono >= m.warmingSince.Add(warmupSilenceIntervals*g.settings().TaskOffsetInterval)
}

// finishedWarmup reports whether a member has a warm-up task that should become active.
func (g *group) finishedWarmup(m *member) bool {
	return slices.ContainsFunc(g.target.Members[m.id], func(e task.Entry) bool {
		return e.Role == task.Warmup && (g.settings().WarmupReplicas == 0 || g.caughtUp(m, e.ID))
	})
}

// storedState lists the tasks whose state a member has.
func (g *group) storedState(m *member) (out []sticky.State) {
	for _, e := range m.assigned {
		offset, _ := m.progress.offsets.of(e.ID)
		out = append(out, sticky.State{Task: e.ID, Offset: offset, CaughtUp: g.caughtUp(m, e.ID)})
	}
	for _, o := range m.progress.offsets {
		_, assigned := m.assigned.Find(taskOf(o))
		if offset, known := m.progress.offsets.of(taskOf(o)); known && !assigned {
			out = append(out, sticky.State{Task: taskOf(o), Offset: offset})
		}
	}
	return out
}
