package api

import (
	"bytes"
	"slices"

	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/moldau/moldau/acl"
	"github.com/moldau/moldau/broker/coordinator/group"
	"github.com/moldau/moldau/broker/kafka"
	"github.com/moldau/moldau/broker/partition/coord"
	"github.com/moldau/moldau/broker/partition/shard"
	"github.com/moldau/moldau/broker/request/server"
)

// Consumer group requests go to the coordinator of the group's partition. A request for several
// groups is split by partition, and the responses are merged.

// coordinatorOf returns the replica that hosts a group's coordinator, or nil.
func (h *Handler) coordinatorOf(groupID string) *shard.Handle {
	return h.coordinatorReplica(h.cfg.Coordinators.ByKeyType(kafka.CoordinatorGroup), groupID)
}

// coordinatorReplica returns the replica that hosts the coordinator of a key, or nil.
func (h *Handler) coordinatorReplica(k *coord.Kind, key string) *shard.Handle {
	topic := h.cfg.Manager.Image().TopicByName(k.Topic)
	if topic == nil {
		return nil
	}
	index := coord.PartitionOf(topic, key)
	if h.leaderUnknown(topic.Partition(index)) {
		return nil
	}
	return h.cfg.Manager.Find(kafka.TopicPartition{Topic: topic.ID, Partition: index})
}

// callGroup sends a request to the coordinator of one group and waits for the response.
func (h *Handler) callGroup(req *server.Request, body kmsg.Request, groupID string) kmsg.Response {
	return h.await(req, h.start(req, body, h.coordinatorOf(groupID)), body)
}

// heartbeat handles Heartbeat (key 12). The next three methods handle keys 13, 8 and 47 in the same
// way.
func (h *Handler) heartbeat(req *server.Request, r *kmsg.HeartbeatRequest) kmsg.Response {
	return h.callGroup(req, r, r.Group)
}

func (h *Handler) leaveGroup(req *server.Request, r *kmsg.LeaveGroupRequest) kmsg.Response {
	return h.callGroup(req, r, r.Group)
}

func (h *Handler) offsetCommit(req *server.Request, r *kmsg.OffsetCommitRequest) kmsg.Response {
	return h.callGroup(req, r, r.Group)
}

func (h *Handler) offsetDelete(req *server.Request, r *kmsg.OffsetDeleteRequest) kmsg.Response {
	return h.callGroup(req, r, r.Group)
}

// joinGroup handles JoinGroup (key 11). The member waits for the other members, so joinGroup copies
// the data that the group retains and releases the request's memory.
func (h *Handler) joinGroup(req *server.Request, r *kmsg.JoinGroupRequest) kmsg.Response {
	for i := range r.Protocols {
		r.Protocols[i].Metadata = bytes.Clone(r.Protocols[i].Metadata)
	}
	reply := h.start(req, r, h.coordinatorOf(r.Group))
	req.Release()
	return h.await(req, reply, r)
}

// syncGroup handles SyncGroup (key 14). Members wait until the group leader sends the assignment.
func (h *Handler) syncGroup(req *server.Request, r *kmsg.SyncGroupRequest) kmsg.Response {
	for i := range r.GroupAssignment {
		r.GroupAssignment[i].MemberAssignment = bytes.Clone(r.GroupAssignment[i].MemberAssignment)
	}
	reply := h.start(req, r, h.coordinatorOf(r.Group))
	req.Release()
	return h.await(req, reply, r)
}

// start sends body to a coordinator. It returns nil if there is no coordinator.
func (h *Handler) start(req *server.Request, body kmsg.Request, hd *shard.Handle) <-chan kmsg.Response {
	if hd == nil {
		return nil
	}
	return h.groupCall(req, body, hd).Start()
}

// groupCall returns the call that passes body to a coordinator.
func (h *Handler) groupCall(req *server.Request, body kmsg.Request, hd *shard.Handle) *shard.Call {
	may := h.accessFor(req)
	caller, authorizer := may.Caller()
	return &shard.Call{
		Handle: hd, Body: body, ClientID: string(req.ClientID), ClientHost: "/" + req.Conn.Host,
		Random: kafka.NewUUID(h.cfg.Entropy), Caller: coord.Caller{Caller: caller, Authorizer: authorizer},
	}
}

// await waits for a coordinator's response. It returns NOT_COORDINATOR if there is no coordinator,
// and nil if the connection closes first.
func (h *Handler) await(req *server.Request, reply <-chan kmsg.Response, body kmsg.Request) kmsg.Response {
	if reply == nil {
		return group.Refuse(body, kafka.ErrNotCoordinator)
	}
	defer req.Waited(req.Now())
	select {
	case resp := <-reply:
		if resp == nil {
			return group.Refuse(body, kafka.ErrNotCoordinator)
		}
		return resp
	case <-req.Conn.Closed():
		return nil
	}
}

// listGroups handles ListGroups (key 16). It queries every coordinator on this broker.
func (h *Handler) listGroups(req *server.Request, r *kmsg.ListGroupsRequest) kmsg.Response {
	resp := kmsg.NewPtrListGroupsResponse()
	topic := h.cfg.Manager.Image().TopicByName(kafka.OffsetsTopicName)
	if topic == nil {
		return resp
	}
	var replies []<-chan kmsg.Response
	for index := range topic.Partitions() {
		if hd := h.cfg.Manager.Find(kafka.TopicPartition{Topic: topic.ID, Partition: index}); hd != nil {
			replies = append(replies, h.start(req, r, hd))
		}
	}
	for _, a := range replies {
		part, _ := h.await(req, a, r).(*kmsg.ListGroupsResponse)
		if part == nil {
			return nil
		}
		switch kafka.ErrorCode(part.ErrorCode) {
		case kafka.ErrNone, kafka.ErrNotCoordinator:
		default:
			resp.ErrorCode = part.ErrorCode
		}
		resp.Groups = append(resp.Groups, part.Groups...)
	}
	return resp
}

// describeGroups handles DescribeGroups (key 15).
func (h *Handler) describeGroups(req *server.Request, r *kmsg.DescribeGroupsRequest) kmsg.Response {
	resp := kmsg.NewPtrDescribeGroupsResponse()
	r.Groups = dedupe(r.Groups, func(id *string) string { return *id })
	bodies := make([]*kmsg.DescribeGroupsRequest, len(r.Groups))
	replies := make([]<-chan kmsg.Response, len(r.Groups))
	for i, id := range r.Groups {
		one := *r
		one.Groups = []string{id}
		bodies[i] = &one
		replies[i] = h.start(req, &one, h.coordinatorOf(id))
	}
	may := h.accessFor(req)
	for i, a := range replies {
		part, _ := h.await(req, a, bodies[i]).(*kmsg.DescribeGroupsResponse)
		if part == nil {
			return nil
		}
		for j := range part.Groups {
			if part.Groups[j].ErrorCode == 0 && r.Version >= 3 && r.IncludeAuthorizedOperations {
				part.Groups[j].AuthorizedOperations = may.Operations(acl.Group, part.Groups[j].Group)
			}
		}
		resp.Groups = append(resp.Groups, part.Groups...)
	}
	return resp
}

// deleteGroups handles DeleteGroups (key 42).
func (h *Handler) deleteGroups(req *server.Request, r *kmsg.DeleteGroupsRequest) kmsg.Response {
	resp := kmsg.NewPtrDeleteGroupsResponse()
	ids := slices.Clone(r.Groups)
	slices.Sort(ids)
	for _, id := range slices.Compact(ids) {
		one := *r
		one.Groups = []string{id}
		part, _ := h.callGroup(req, &one, id).(*kmsg.DeleteGroupsResponse)
		if part == nil {
			return nil
		}
		resp.Groups = append(resp.Groups, part.Groups...)
	}
	return resp
}
