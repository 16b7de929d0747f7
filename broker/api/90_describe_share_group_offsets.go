package api

import (
	"slices"

	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/moldau/moldau/acl"
	"github.com/moldau/moldau/broker/internal/access"
	"github.com/moldau/moldau/broker/internal/share/state"
	"github.com/moldau/moldau/broker/kafka"
	"github.com/moldau/moldau/broker/metaimage"
	"github.com/moldau/moldau/broker/replica"
	"github.com/moldau/moldau/broker/server"
	"github.com/moldau/moldau/broker/shard"
	"github.com/moldau/moldau/internal/base/life"
)

type (
	shareOffsetsGroup     = kmsg.DescribeShareGroupOffsetsResponseGroup
	shareOffsetsTopic     = kmsg.DescribeShareGroupOffsetsResponseGroupTopic
	shareOffsetsPartition = kmsg.DescribeShareGroupOffsetsResponseGroupTopicPartition
)

// describeShareGroupOffsets handles DescribeShareGroupOffsets (key 90). v1 adds the lag (KIP-1226).
// The group coordinator lists the partitions if the request does not, the share coordinators have
// the start offsets, and the leaders have the end offsets.
func (h *Handler) describeShareGroupOffsets(req *server.Request, r *kmsg.DescribeShareGroupOffsetsRequest) kmsg.Response {
	defer req.Waited(req.Now())
	resp := kmsg.NewPtrDescribeShareGroupOffsetsResponse()
	may := h.accessFor(req)
	for _, asked := range dedupe(r.Groups, func(g *kmsg.DescribeShareGroupOffsetsRequestGroup) string { return g.GroupID }) {
		g := shareOffsetsGroup{GroupID: asked.GroupID}
		switch {
		case !h.sharesEnabled():
			g.ErrorCode = int16(kafka.ErrUnsupportedVersion)
		case !may.May(acl.Describe, acl.Group, asked.GroupID):
			may.AuditDenied(req.Key)
			g.ErrorCode = int16(kafka.ErrGroupAuthorizationFailed)
		case asked.GroupID == "":
			g.ErrorCode = int16(kafka.ErrInvalidGroupID)
		case asked.Topics == nil:
			g = h.sharePartitionsOf(asked.GroupID)
			g.Topics = slices.DeleteFunc(g.Topics, func(t shareOffsetsTopic) bool { return !may.May(acl.Describe, acl.Topic, t.Topic) })
		default:
			g.Topics = h.listedSharePartitions(&may, asked.Topics)
		}
		h.addShareLag(h.shareOffsets(&g))
		resp.Groups = append(resp.Groups, g)
	}
	return resp
}

// sharePartitionsOf returns the partitions for which a group has state, without their offsets.
func (h *Handler) sharePartitionsOf(groupID string) shareOffsetsGroup {
	r := &kmsg.DescribeShareGroupOffsetsRequest{Groups: []kmsg.DescribeShareGroupOffsetsRequestGroup{{GroupID: groupID}}}
	if hd := h.coordinatorOf(groupID); hd != nil {
		if resp, ok := life.Receive(h.cfg.Life, (&shard.Call{Handle: hd, Body: r}).Start()).(*kmsg.DescribeShareGroupOffsetsResponse); ok {
			return resp.Groups[0]
		}
	}
	return shareOffsetsGroup{GroupID: groupID, ErrorCode: int16(kafka.ErrNotCoordinator)}
}

func (h *Handler) listedSharePartitions(may *access.Permissions, topics []kmsg.DescribeShareGroupOffsetsRequestGroupTopic) (out []shareOffsetsTopic) {
	img := h.cfg.Manager.Image()
	for _, asked := range topics {
		t, p := shareOffsetsTopic{Topic: asked.Topic}, shareOffsetsPartition{StartOffset: -1, Lag: -1}
		if !may.May(acl.Describe, acl.Topic, asked.Topic) {
			may.AuditDenied(int16(kmsg.DescribeShareGroupOffsets))
			p.ErrorCode, p.ErrorMessage = int16(kafka.ErrTopicAuthorizationFailed), ptr(access.DeniedText(kafka.ErrTopicAuthorizationFailed))
		} else if topic := img.TopicByName(asked.Topic); topic != nil {
			t.TopicID = topic.ID
		}
		for _, p.Partition = range asked.Partitions {
			t.Partitions = append(t.Partitions, p)
		}
		out = append(out, t)
	}
	return out
}

// ShareOffset is the progress of a share group in one partition.
type ShareOffset struct {
	Group string
	On    kafka.TopicPartition
	// Start is the start offset, and Complete is the number of complete records above it.
	Start, Complete int64

	out *shareOffsetsPartition
	// unused is true if only the initial start offset has been stored.
	unused bool
}

// shareOffsets fills in the start offsets of g's partitions and returns those that have one.
func (h *Handler) shareOffsets(g *shareOffsetsGroup) (rows []ShareOffset) {
	img := h.cfg.Manager.Image()
	var ops []state.Op
	var outs []*shareOffsetsPartition
	for _, t := range g.Topics {
		for i := range t.Partitions {
			if id := (kafka.TopicPartition{Topic: t.TopicID, Partition: t.Partitions[i].Partition}); img.Partition(id) != nil {
				ops = append(ops, state.Op{Verb: kmsg.ReadShareGroupStateSummary, Key: state.Key{Group: g.GroupID, TopicPartition: id}})
				outs = append(outs, &t.Partitions[i])
			}
		}
	}
	for i, r := range h.shares.Do(ops) {
		switch out := outs[i]; {
		case r.Code == kafka.ErrUnknownTopicOrPartition:
		case r.Code != kafka.ErrNone:
			out.ErrorCode, out.ErrorMessage = int16(r.Code), nullable(r.Message)
		case r.Start >= 0:
			out.StartOffset, out.LeaderEpoch = r.Start, r.LeaderEpoch
			rows = append(rows, ShareOffset{g.GroupID, ops[i].Key.TopicPartition, r.Start, int64(max(r.Complete, 0)), out, r.Complete == state.None})
		}
	}
	return rows
}

// addShareLag asks the leaders for the end offsets. The lag of a partition stays unknown if its
// leader does not respond.
func (h *Handler) addShareLag(rows []ShareOffset) {
	img := h.cfg.Manager.Image()
	requests := map[int32]*kmsg.ListOffsetsRequest{}
	var leaders []int32
	asked := map[listedPartition][]ShareOffset{}
	for _, row := range rows {
		p := img.Partition(row.On)
		if p == nil || p.Leader == metaimage.NoLeader {
			continue
		}
		key := listedPartition{img.Topic(row.On.Topic).Name, p.ID}
		if asked[key] = append(asked[key], row); len(asked[key]) > 1 {
			continue
		}
		if requests[p.Leader] == nil {
			requests[p.Leader], leaders = &kmsg.ListOffsetsRequest{Version: 1, ReplicaID: -1}, append(leaders, p.Leader)
		}
		requests[p.Leader].Topics = append(requests[p.Leader].Topics, kmsg.ListOffsetsRequestTopic{
			Topic: key.topic, Partitions: []kmsg.ListOffsetsRequestTopicPartition{{Partition: p.ID, Timestamp: replica.TimestampLatest}},
		})
	}
	responses := make(chan kmsg.Response, len(leaders))
	for _, to := range leaders {
		h.cfg.Send(to, requests[to], func(resp kmsg.Response) { responses <- resp })
	}
	for range leaders {
		resp, ok := life.Receive(h.cfg.Life, responses).(*kmsg.ListOffsetsResponse)
		if !ok {
			continue
		}
		for _, t := range resp.Topics {
			for _, p := range t.Partitions {
				for _, row := range asked[listedPartition{t.Topic, p.Partition}] {
					switch {
					case p.ErrorCode != 0:
					case p.Offset == 0 && row.unused: // as in Kafka, a group has no offset in a partition that never had a record
						row.out.StartOffset = -1
					default:
						row.out.Lag = max(0, p.Offset-row.Start-row.Complete)
					}
				}
			}
		}
	}
}

// ShareOffsets returns the progress of the share groups that this broker coordinates. It omits the
// groups beyond atMost partitions.
func (h *Handler) ShareOffsets(atMost int) (rows []ShareOffset) {
	img := h.cfg.Manager.Image()
	topic := img.TopicByName(kafka.OffsetsTopicName)
	if topic == nil || img.TopicByName(state.TopicName) == nil {
		return nil
	}
	for index := range topic.Partitions() {
		hd := h.cfg.Manager.Find(kafka.TopicPartition{Topic: topic.ID, Partition: index})
		if hd == nil {
			continue
		}
		list := &shard.Call{Handle: hd, Body: &kmsg.ListGroupsRequest{Version: 5, TypesFilter: []string{"share"}}}
		listed, ok := life.Receive(h.cfg.Life, list.Start()).(*kmsg.ListGroupsResponse)
		for i := 0; ok && i < len(listed.Groups) && len(rows) < atMost; i++ {
			g := h.sharePartitionsOf(listed.Groups[i].Group)
			rows = append(rows, h.shareOffsets(&g)...)
		}
	}
	return rows
}
