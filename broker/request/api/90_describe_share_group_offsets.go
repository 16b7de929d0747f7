package api

import (
	"slices"

	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/moldau/moldau/acl"
	"github.com/moldau/moldau/broker/coordinator/share/state"
	"github.com/moldau/moldau/broker/kafka"
	"github.com/moldau/moldau/broker/metadata/metaimage"
	"github.com/moldau/moldau/broker/partition/replica"
	"github.com/moldau/moldau/broker/partition/shard"
	"github.com/moldau/moldau/broker/request/access"
	"github.com/moldau/moldau/broker/request/server"
	"github.com/moldau/moldau/internal/base/life"
	"github.com/moldau/moldau/internal/protocol/shareapi"
)

type (
	shareOffsetsGroup     = kmsg.DescribeShareGroupOffsetsResponseGroup
	shareOffsetsTopic     = kmsg.DescribeShareGroupOffsetsResponseGroupTopic
	shareOffsetsPartition = kmsg.DescribeShareGroupOffsetsResponseGroupTopicPartition
)

// describeShareGroupOffsets handles DescribeShareGroupOffsets (key 90). v1 adds the lag (KIP-1226).
// The group coordinator lists the partitions if the request does not, the share coordinators have
// the start offsets, and the leaders have the ranges of the logs.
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
		if shareapi.Requested(r) {
			h.addInFlight(&may, &g)
		} else {
			h.addShareLag(h.shareOffsets(&g))
		}
		resp.Groups = append(resp.Groups, g)
	}
	return resp
}

// addInFlight adds the in-flight records of the partitions that this broker leads. A topic that the
// caller may not describe has no ID in g.
func (h *Handler) addInFlight(may *access.Permissions, g *shareOffsetsGroup) {
	img := h.cfg.Manager.Image()
	for _, t := range g.Topics {
		for i := range t.Partitions {
			id := kafka.TopicPartition{Topic: t.TopicID, Partition: t.Partitions[i].Partition}
			if p := img.Partition(id); p != nil && p.Leader == h.cfg.Settings.NodeID {
				var f shareapi.InFlight
				key := state.Key{Group: g.GroupID, TopicPartition: id}
				f.Acquired, f.Delayed, f.Archiving = h.shares.Held(key)
				f.Order = h.shares.Order(key)
				if f.Order != nil && !may.May(acl.Read, acl.Topic, t.Topic) {
					f.Order.HideKeys()
				}
				f.AddTo(&t.Partitions[i].UnknownTags)
			}
		}
	}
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

// withoutDeleted moves the rows past the records that retention or DeleteRecords has deleted. The
// stored state follows only when a member fetches. It omits a row whose leader or share coordinator
// does not respond.
func (h *Handler) withoutDeleted(rows []ShareOffset) (out []ShareOffset) {
	starts := h.askLeaders(rows, replica.TimestampEarliest)
	var ops []state.Op
	var recount []ShareOffset
	for _, row := range rows {
		start, known := starts[row.On]
		if !known {
			continue
		}
		deleted := start > row.Start
		row.Start = max(row.Start, start)
		if !deleted || row.Complete == 0 {
			out = append(out, row)
			continue
		}
		// Only the whole state shows which complete records remain. Without a leader epoch, the read fences no leader.
		key := state.Key{Group: row.Group, TopicPartition: row.On}
		ops = append(ops, state.Op{Verb: kmsg.ReadShareGroupState, Key: key, Snapshot: state.Snapshot{LeaderEpoch: state.None}})
		recount = append(recount, row)
	}
	for i, r := range h.shares.Do(ops) {
		if r.Code == kafka.ErrNone {
			row := recount[i]
			row.Start = max(row.Start, r.Start)
			row.Complete = r.CompleteFrom(row.Start)
			out = append(out, row)
		}
	}
	return out
}

// addShareLag fills in the lag. The lag of a partition stays unknown if its leader does not respond.
func (h *Handler) addShareLag(rows []ShareOffset) {
	rows = h.withoutDeleted(rows)
	ends := h.askLeaders(rows, replica.TimestampLatest)
	for _, row := range rows {
		end, known := ends[row.On]
		switch {
		case !known:
		case end == 0 && row.unused: // as in Kafka, a group has no offset in a partition that never had a record
			row.out.StartOffset = -1
		default:
			row.out.Lag = max(0, end-row.Start-row.Complete)
		}
	}
}

// askLeaders sends ListOffsets requests for the partitions of the rows, and returns the offsets that
// the leaders report.
func (h *Handler) askLeaders(rows []ShareOffset, timestamp int64) map[kafka.TopicPartition]int64 {
	img := h.cfg.Manager.Image()
	requests := map[int32]*kmsg.ListOffsetsRequest{}
	var leaders []int32
	asked := map[listedPartition]kafka.TopicPartition{}
	for _, row := range rows {
		p := img.Partition(row.On)
		if p == nil || p.Leader == metaimage.NoLeader {
			continue
		}
		key := listedPartition{img.Topic(row.On.Topic).Name, p.ID}
		if _, repeated := asked[key]; repeated {
			continue
		}
		asked[key] = row.On
		if requests[p.Leader] == nil {
			requests[p.Leader], leaders = &kmsg.ListOffsetsRequest{Version: 1, ReplicaID: -1}, append(leaders, p.Leader)
		}
		requests[p.Leader].Topics = append(requests[p.Leader].Topics, kmsg.ListOffsetsRequestTopic{
			Topic: key.topic, Partitions: []kmsg.ListOffsetsRequestTopicPartition{{Partition: p.ID, Timestamp: timestamp}},
		})
	}
	responses := make(chan kmsg.Response, len(leaders))
	for _, to := range leaders {
		h.cfg.Send(to, requests[to], func(resp kmsg.Response) { responses <- resp })
	}
	offsets := map[kafka.TopicPartition]int64{}
	for range leaders {
		resp, ok := life.Receive(h.cfg.Life, responses).(*kmsg.ListOffsetsResponse)
		if !ok {
			continue
		}
		for _, t := range resp.Topics {
			for _, p := range t.Partitions {
				if p.ErrorCode == 0 {
					offsets[asked[listedPartition{t.Topic, p.Partition}]] = p.Offset
				}
			}
		}
	}
	return offsets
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
	return h.withoutDeleted(rows)
}
