package streams

import (
	"bytes"
	"cmp"
	"slices"
	"strings"

	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/moldau/moldau/broker/coordinator/group/internal/core"
	"github.com/moldau/moldau/broker/coordinator/group/internal/modern"
	"github.com/moldau/moldau/broker/coordinator/group/internal/streams/task"
	"github.com/moldau/moldau/broker/coordinator/group/internal/streams/topology"
	"github.com/moldau/moldau/broker/kafka"
	"github.com/moldau/moldau/broker/partition/coord"
)

// memberBytesMax is the maximum size of a member's metadata record. It leaves room in the batch for
// the member's assignments.
const memberBytesMax = 128 << 10

// admitted is a heartbeat that has passed all checks and has not changed any state yet.
type admitted struct {
	*kmsg.StreamsGroupHeartbeatRequest
	group    *group  // not in the directory if the heartbeat creates it
	member   *member // not in the group if the heartbeat creates it
	replaced *member // the static member that member succeeds, or nil

	owned    *task.Assignment // nil if the request omits the member's tasks
	metadata memberMetadata
	topology *topology.Topology
	topics   topicState
	progress progress
}

// admit checks a heartbeat of a member that joins or stays.
func (t *Type) admit(req *coord.Request, r *kmsg.StreamsGroupHeartbeatRequest) (h *admitted, rejected *rejection) {
	h = &admitted{StreamsGroupHeartbeatRequest: r}
	if r.ActiveTasks != nil {
		h.owned = new(task.FromWire(r.ActiveTasks, r.StandbyTasks, r.WarmupTasks))
	}
	if r.MemberEpoch == modern.EpochJoin {
		rejected = t.admitJoin(h)
	} else {
		rejected = t.admitMember(h)
	}
	if rejected != nil {
		return nil, rejected
	}
	g := h.group
	if h.topics = g.currentTopics(h.topology); h.topics.err != nil {
		return nil, reject(kafka.ErrStreamsInvalidTopology, "%v", h.topics.err)
	}
	if rejected = checkTasksExist(h.topics.Configured, r); rejected != nil {
		return nil, rejected
	}
	if h.progress, rejected = h.member.progress.updated(r); rejected != nil {
		return nil, rejected
	}
	h.metadata = h.member.updatedMetadata(req, r)
	if !h.metadata.equal(&h.member.memberMetadata) {
		if rec := g.memberRecord(r.MemberID, &h.metadata); len(rec.Value) > memberBytesMax || !t.WithinLimit(rec) {
			return nil, invalid("The member's metadata has %d bytes, which is too large to store.", len(rec.Value))
		}
	}
	return h, nil
}

func (t *Type) admitMember(h *admitted) (rejected *rejection) {
	if h.group, rejected = t.find(h.Group, "Streams group %s not found."); rejected != nil {
		return rejected
	}
	if h.member, rejected = h.group.identify(h.MemberID, h.InstanceID); rejected != nil {
		return rejected
	}
	if h.topology = h.group.topology; h.topology == nil {
		return reject(kafka.ErrFencedMemberEpoch, "The streams group has no topology. The member must rejoin.")
	}
	return h.member.checkEpoch(h.MemberEpoch, h.owned)
}

func (t *Type) admitJoin(h *admitted) *rejection {
	sent, err := topology.New(h.Topology.Epoch, h.Topology.Subtopologies)
	if err != nil {
		return reject(kafka.ErrStreamsInvalidTopology, "%v", err)
	}
	g := t.groups[h.Group]
	if g == nil {
		if other := t.Groups.Find(h.Group); other != nil && (other.Listing().Type != core.TypeClassic || other.CheckDelete() != kafka.ErrNone) {
			return reject(kafka.ErrGroupIDNotFound, "Group %s is not a streams group.", h.Group)
		}
		g = t.newGroup(h.Group)
	}
	h.group, h.topology = g, cmp.Or(g.topology, sent)
	if rejected := g.admitJoiningMember(h); rejected != nil {
		return rejected
	}
	switch rec := topologyRecord(g.id, sent, nil); {
	case g.topology == nil && !t.WithinLimit(rec):
		return reject(kafka.ErrStreamsInvalidTopology, "The topology has %d bytes, which is too large to store.", len(rec.Value))
	case g.topology != nil && sent.Epoch >= g.topology.Epoch && !bytes.Equal(rec.Value, topologyRecord(g.id, g.topology, nil).Value):
		return invalid("Topology updates are not supported yet.")
	}
	return nil
}

func (g *group) admitJoiningMember(h *admitted) *rejection {
	if h.InstanceID != nil {
		h.replaced = g.static[*h.InstanceID]
	}
	known := g.members[h.MemberID]
	switch limit := g.settings().MaxSize; {
	case h.replaced == nil && known != nil:
		h.member = known
	case h.replaced == nil && len(g.members) >= limit:
		return reject(kafka.ErrGroupMaxSizeReached, "The streams group has reached its maximum capacity of %d members.", limit)
	case h.replaced == nil:
		h.member = g.newMember(h.MemberID)
	case h.replaced == known && known.epoch != modern.EpochLeaveStatic:
		// The member was fenced, or the response to its first heartbeat was lost.
		h.member, h.replaced = known, nil
	case h.replaced.epoch != modern.EpochLeaveStatic:
		return reject(kafka.ErrUnreleasedInstanceID, "Static member %s with instance id %s cannot join the group because the instance id is owned by %s member.",
			h.MemberID, *h.InstanceID, h.replaced.id)
	case known != nil && known != h.replaced:
		return invalid("Member %s is already in the group with another instance id.", h.MemberID)
	default:
		h.member = g.newMember(h.MemberID)
		h.member.memberMetadata, h.member.assigned = h.replaced.memberMetadata, h.replaced.assigned
	}
	return nil
}

// updatedMetadata returns the member's metadata after a heartbeat. An omitted field is unchanged,
// except that a joining member always states its endpoint.
func (m *member) updatedMetadata(req *coord.Request, r *kmsg.StreamsGroupHeartbeatRequest) memberMetadata {
	next := m.memberMetadata
	next.clientID, next.clientHost = req.ClientID, req.ClientHost
	next.instanceID, next.rack = cmp.Or(r.InstanceID, m.instanceID), cmp.Or(r.RackID, m.rack)
	if r.RebalanceTimeoutMillis != -1 {
		next.rebalanceTimeoutMs = r.RebalanceTimeoutMillis
	}
	if r.Topology != nil {
		next.topologyEpoch, next.endpoint = r.Topology.Epoch, nil
	}
	if r.ProcessID != nil {
		next.process = *r.ProcessID
	}
	if r.UserEndpoint != nil {
		next.endpoint = &endpoint{r.UserEndpoint.Host, r.UserEndpoint.Port}
	}
	if r.ClientTags != nil {
		next.tags = nil
		for _, tag := range r.ClientTags {
			next.tags = append(next.tags, keyValue{tag.Key, tag.Value})
		}
		sortByKey(next.tags)
	}
	return next
}

func sortByKey(list []keyValue) {
	slices.SortStableFunc(list, func(a, b keyValue) int { return strings.Compare(a.key, b.key) })
}
