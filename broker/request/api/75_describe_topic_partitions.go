package api

import (
	"slices"

	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/moldau/moldau/acl"
	"github.com/moldau/moldau/broker/kafka"
	"github.com/moldau/moldau/broker/metadata/metaimage"
	"github.com/moldau/moldau/broker/request/server"
)

// describeTopicPartitions handles DescribeTopicPartitions (key 75, KIP-966). It returns topics in
// name order, one page at a time, with their eligible leader replicas.
// max.request.partition.size.limit caps the number of partitions per page.
func (h *Handler) describeTopicPartitions(req *server.Request, r *kmsg.DescribeTopicPartitionsRequest) kmsg.Response {
	resp := kmsg.NewPtrDescribeTopicPartitionsResponse()
	img := h.cfg.Manager.Image()
	from, first := "", int32(0)
	if r.Cursor != nil {
		from, first = r.Cursor.Topic, r.Cursor.Partition
	}
	left := int(r.ResponsePartitionLimit)
	left = max(1, min(left, h.cfg.Settings.DescribePartitionsMax))
	inCursor := func(t kmsg.DescribeTopicPartitionsRequestTopic) bool { return t.Topic == from }
	if first < 0 || r.Cursor != nil && len(r.Topics) > 0 && !slices.ContainsFunc(r.Topics, inCursor) {
		return badCursor(r)
	}
	may := h.accessFor(req)
	for _, name := range describedNames(img, r, from) {
		t := img.TopicByName(name)
		out := kmsg.NewDescribeTopicPartitionsResponseTopic()
		if !may.May(acl.Describe, acl.Topic, name) {
			if len(r.Topics) > 0 {
				may.AuditDenied(75)
				out.Topic, out.ErrorCode = ptr(name), int16(kafka.ErrTopicAuthorizationFailed)
				resp.Topics = append(resp.Topics, out)
			}
			continue
		}
		out.Topic, out.AuthorizedOperations = ptr(name), may.Operations(acl.Topic, name)
		if t == nil {
			out.ErrorCode = int16(kafka.ErrUnknownTopicOrPartition)
			if !validTopicName(name) {
				out.ErrorCode = int16(kafka.ErrInvalidTopicException)
			}
			resp.Topics = append(resp.Topics, out)
			continue
		}
		out.TopicID, out.IsInternal = t.ID, t.Internal()
		start := int32(0)
		if name == from {
			start = first
		}
		for index := start; int(index) < t.NumPartitions(); index++ {
			if left == 0 {
				next := kmsg.NewDescribeTopicPartitionsResponseNextCursor()
				next.Topic, next.Partition = name, index
				resp.NextCursor = &next
				if len(out.Partitions) > 0 {
					resp.Topics = append(resp.Topics, out)
				}
				return resp
			}
			left--
			out.Partitions = append(out.Partitions, describedPartition(img, t.Partition(index), req.Conn.Listener.Name))
		}
		resp.Topics = append(resp.Topics, out)
	}
	return resp
}

// badCursor returns INVALID_REQUEST for every topic of a request whose cursor is invalid.
func badCursor(r *kmsg.DescribeTopicPartitionsRequest) kmsg.Response {
	resp := kmsg.NewPtrDescribeTopicPartitionsResponse()
	for _, t := range r.Topics {
		out := kmsg.NewDescribeTopicPartitionsResponseTopic()
		out.Topic, out.ErrorCode, out.AuthorizedOperations = ptr(t.Topic), int16(kafka.ErrInvalidRequest), operationsUnknown
		resp.Topics = append(resp.Topics, out)
	}
	return resp
}

// describedNames returns the requested topics, or all topics, sorted and starting at the cursor.
func describedNames(img *metaimage.Image, r *kmsg.DescribeTopicPartitionsRequest, from string) []string {
	var names []string
	for _, t := range r.Topics {
		names = append(names, t.Topic)
	}
	if len(r.Topics) == 0 {
		for name := range img.TopicsFrom(from) {
			names = append(names, name)
		}
	}
	slices.Sort(names)
	names = slices.Compact(names)
	return slices.DeleteFunc(names, func(n string) bool { return n < from })
}

func describedPartition(img *metaimage.Image, p *metaimage.Partition, listener string) kmsg.DescribeTopicPartitionsResponseTopicPartition {
	out := kmsg.NewDescribeTopicPartitionsResponseTopicPartition()
	out.Partition, out.LeaderID, out.LeaderEpoch = p.ID, p.Leader, p.LeaderEpoch
	out.Replicas, out.ISR = orEmpty(p.Replicas), orEmpty(p.ISR)
	out.EligibleLeaderReplicas, out.LastKnownELR = orEmpty(p.ELR), orEmpty(p.LastKnownELR)
	out.OfflineReplicas = offline(img, p, listener)
	return out
}
