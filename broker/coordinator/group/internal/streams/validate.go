package streams

import (
	"slices"
	"strings"

	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/moldau/moldau/broker/coordinator/group/internal/core"
	"github.com/moldau/moldau/broker/coordinator/group/internal/modern"
	"github.com/moldau/moldau/broker/coordinator/group/internal/streams/task"
	"github.com/moldau/moldau/broker/coordinator/group/internal/streams/topology"
	"github.com/moldau/moldau/broker/kafka"
)

func blank(s *string) bool { return s != nil && strings.TrimSpace(*s) == "" }

// CheckHeartbeat returns the response that rejects a malformed heartbeat, or nil.
func CheckHeartbeat(r *kmsg.StreamsGroupHeartbeatRequest) kmsg.Response {
	rejected := validate(r)
	if rejected == nil {
		return nil
	}
	resp := r.ResponseKind()
	rejected.fill(r, resp)
	return resp
}

// validate checks the parts of a heartbeat that do not depend on the group.
func validate(r *kmsg.StreamsGroupHeartbeatRequest) *rejection {
	joining := r.MemberEpoch == modern.EpochJoin
	switch {
	case r.Topology != nil && slices.ContainsFunc(r.Topology.Subtopologies, func(s topology.Subtopology) bool { return len(s.SourceTopicRegex) > 0 }):
		return invalid("Regular expressions for source topics are not supported yet.")
	case blank(&r.MemberID):
		return invalid("MemberId can't be empty.")
	case blank(&r.Group):
		return invalid("GroupId can't be empty.")
	case blank(r.InstanceID):
		return invalid("InstanceId can't be empty.")
	case blank(r.RackID):
		return invalid("RackId can't be empty.")
	case len(r.Group) > core.StringMax || len(r.MemberID) > core.StringMax:
		return invalid("GroupId and MemberId can have at most %d bytes.", core.StringMax)
	case joining && r.RebalanceTimeoutMillis == -1:
		return invalid("RebalanceTimeoutMs must be provided in first request.")
	case joining && (r.ActiveTasks == nil || len(r.ActiveTasks) > 0):
		return invalid("ActiveTasks must be empty when (re-)joining.")
	case joining && (r.StandbyTasks == nil || len(r.StandbyTasks) > 0):
		return invalid("StandbyTasks must be empty when (re-)joining.")
	case joining && (r.WarmupTasks == nil || len(r.WarmupTasks) > 0):
		return invalid("WarmupTasks must be empty when (re-)joining.")
	case joining && r.Topology == nil:
		return invalid("Topology must be non-null when (re-)joining.")
	case r.MemberEpoch == modern.EpochLeaveStatic && r.InstanceID == nil:
		return invalid("InstanceId can't be null.")
	case r.MemberEpoch < modern.EpochLeaveStatic:
		return invalid("MemberEpoch is %d, but must be greater than or equal to -2.", r.MemberEpoch)
	case (r.ActiveTasks == nil) != (r.StandbyTasks == nil) || (r.ActiveTasks == nil) != (r.WarmupTasks == nil):
		return invalid("If one task-type is non-null, all must be non-null.")
	case !joining && r.Topology != nil:
		return invalid("Topology can only be provided when (re-)joining.")
	}
	return nil
}

// identify returns the member that sent a request with an epoch other than 0.
func (g *group) identify(id string, instanceID *string) (*member, *rejection) {
	if instanceID == nil {
		if m := g.members[id]; m != nil {
			return m, nil
		}
		return nil, reject(kafka.ErrUnknownMemberID, "Member %s is not a member of group %s.", id, g.id)
	}
	m := g.static[*instanceID]
	switch {
	case m == nil:
		return nil, reject(kafka.ErrUnknownMemberID, "Instance id %s is unknown.", *instanceID)
	case m.id != id:
		return nil, reject(kafka.ErrFencedInstanceID, "Static member %s with instance id %s was fenced by member %s.", id, *instanceID, m.id)
	}
	return m, nil
}

// mustRelease reports whether the member may not have a task. A replica changes its role without a revocation.
func (m *member) mustRelease(e task.Entry) bool {
	assigned, found := m.assigned.Find(e.ID)
	return !found || e.Role == task.Active && assigned.Role != task.Active
}

// checkEpoch fences a member whose epoch is not current. It accepts the previous epoch, because the
// response with the current epoch may have been lost, if the member has only tasks that it may keep.
func (m *member) checkEpoch(epoch int32, owned *task.Assignment) *rejection {
	relation := "smaller"
	switch {
	case epoch == m.epoch, epoch < m.epoch && epoch == m.previousEpoch && owned != nil && !slices.ContainsFunc(*owned, m.mustRelease):
		return nil
	case epoch > m.epoch:
		relation = "greater"
	}
	return reject(kafka.ErrFencedMemberEpoch, "The streams group member has a %s member epoch (%d) than the one known by the group coordinator (%d). "+
		"The member must abandon all its partitions and rejoin.", relation, epoch, m.epoch)
}

// checkTasksExist rejects owned tasks that the topology does not have.
func checkTasksExist(c *topology.Configured, r *kmsg.StreamsGroupHeartbeatRequest) *rejection {
	if !c.Ready() {
		return nil
	}
	for _, t := range slices.Concat(r.ActiveTasks, r.StandbyTasks, r.WarmupTasks) {
		n, ok := c.Tasks[t.SubtopologyID]
		if !ok {
			return invalid("Subtopology %s does not exist in the topology.", t.SubtopologyID)
		}
		for _, p := range t.Partitions {
			if p < 0 || p >= n {
				return invalid("Task %d for subtopology %s is invalid. Number of tasks for this subtopology: %d", p, t.SubtopologyID, n)
			}
		}
	}
	return nil
}
