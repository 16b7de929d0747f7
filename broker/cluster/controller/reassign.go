package controller

import (
	"slices"

	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/moldau/moldau/broker/kafka"
	"github.com/moldau/moldau/broker/metadata/metaimage"
	"github.com/moldau/moldau/broker/metadata/metarecord"
)

// alterPartitionAssignments starts or cancels reassignments (KIP-455; v1 can forbid a change of the
// replication factor, KIP-860). During a reassignment the replica list is the target replicas
// followed by the old ones. complete drops the old replicas when that is safe, in the same batch if
// possible.
//
// A null replica list restores the original replicas. A cancellation also drops replicas only
// through complete, so it may not finish immediately.
func (m *Machine) alterPartitionAssignments(req *kmsg.AlterPartitionAssignmentsRequest) ([]metarecord.Record, kmsg.Response) {
	total := 0
	for i := range req.Topics {
		total += len(req.Topics[i].Partitions)
	}
	if total > partitionsPerRequestMax {
		return nil, ErrorReply(req, kafka.ErrPolicyViolation, "Excessively large number of partitions per request.")
	}
	sameFactor := req.Version >= 1 && !req.AllowReplicationFactorChange
	x := m.newBuilder()
	reply := kmsg.NewPtrAlterPartitionAssignmentsResponse()
	reply.AllowReplicationFactorChange = !sameFactor
	last := lastNamed(req)
	for i := range req.Topics {
		rt := kmsg.NewAlterPartitionAssignmentsResponseTopic()
		rt.Topic = req.Topics[i].Topic
		topic := m.img.TopicByName(rt.Topic)
		for j := range req.Topics[i].Partitions {
			requested := &req.Topics[i].Partitions[j]
			rp := kmsg.NewAlterPartitionAssignmentsResponseTopicPartition()
			rp.Partition = requested.Partition
			if last[namedPartition{rt.Topic, requested.Partition}] == requested {
				if rejected := x.reassign(topic, rt.Topic, requested, sameFactor); rejected != nil {
					rp.ErrorCode, rp.ErrorMessage = int16(rejected.code), &rejected.message
				}
			}
			rt.Partitions = append(rt.Partitions, rp)
		}
		reply.Topics = append(reply.Topics, rt)
	}
	return x.records, reply
}

type namedPartition struct {
	topic string
	index int32
}

// lastNamed returns the last entry for each partition in the request. The last entry wins if a
// partition is listed twice.
func lastNamed(req *kmsg.AlterPartitionAssignmentsRequest) map[namedPartition]*kmsg.AlterPartitionAssignmentsRequestTopicPartition {
	last := make(map[namedPartition]*kmsg.AlterPartitionAssignmentsRequestTopicPartition)
	for i := range req.Topics {
		t := &req.Topics[i]
		for j := range t.Partitions {
			last[namedPartition{t.Topic, t.Partitions[j].Partition}] = &t.Partitions[j]
		}
	}
	return last
}

// reassign starts, changes or cancels the reassignment of one partition.
func (x *decisionBuilder) reassign(topic *metaimage.Topic, name string, requested *kmsg.AlterPartitionAssignmentsRequestTopicPartition, sameFactor bool) *apiError {
	if topic == nil {
		return apiErrorf(kafka.ErrUnknownTopicOrPartition, "Unable to find a topic named %s.", name)
	}
	p := topic.Partition(requested.Partition)
	if p == nil {
		return apiErrorf(kafka.ErrUnknownTopicOrPartition, "Unable to find partition %s:%d.", name, requested.Partition)
	}
	target := requested.Replicas
	if target == nil {
		if !p.Reassigned() {
			return apiErrorf(kafka.ErrNoReassignmentInProgress, "No partition reassignment is in progress.")
		}
		target = minus(p.Replicas, p.Adding)
	} else {
		if rejected := checkManual(x.img, target, len(target)); rejected != nil {
			return rejected
		}
		if sameFactor && len(target) != p.Factor() {
			return apiErrorf(kafka.ErrInvalidReplicationFactor, "The replication factor is changed from %d to %d", p.Factor(), len(target))
		}
		if rejected := x.checkNewFactor(name, p.Factor(), len(target)); rejected != nil {
			return rejected
		}
		if rejected := x.checkShrinking(name, p.Factor(), len(target)); rejected != nil {
			return rejected
		}
	}
	c := x.newChange(topic, p)
	c.retarget(x.img, target)
	x.addRecord(c)
	return nil
}

// retarget sets the target replicas of the partition.
func (c *change) retarget(img *metaimage.Image, target []int32) {
	leaving := minus(c.p.Replicas, target)
	merged := append(slices.Clone(target), leaving...)
	dirs := make([]kafka.UUID, len(merged))
	for i, b := range merged {
		if c.p.HasReplica(b) {
			dirs[i] = c.p.DirectoryOf(b)
		} else {
			dirs[i] = newReplicaDir(img.Broker(b))
		}
	}
	// A replica that was being added and is no longer in the target appears in both lists. It is
	// not an original replica, and it is dropped with the other removed replicas.
	c.adding = append(slices.Clone(c.p.Adding), minus(target, c.p.Replicas)...)
	c.removing = leaving
	if !slices.Equal(merged, c.p.Replicas) || !slices.Equal(leaving, c.p.Removing) {
		c.planned = nil
	}
	c.replicas, c.dirs = merged, dirs
}

// minus returns the members of list that are not in others, in order.
func minus(list, others []int32) []int32 {
	return slices.DeleteFunc(slices.Clone(list), func(b int32) bool { return slices.Contains(others, b) })
}

// common returns the members of list that are also in others, in order.
func common(list, others []int32) []int32 {
	return slices.DeleteFunc(slices.Clone(list), func(b int32) bool { return !slices.Contains(others, b) })
}

// listPartitionReassignments lists the reassignments in progress.
func (m *Machine) listPartitionReassignments(req *kmsg.ListPartitionReassignmentsRequest) ([]metarecord.Record, kmsg.Response) {
	reply := kmsg.NewPtrListPartitionReassignmentsResponse()
	list := func(topic *metaimage.Topic, wanted func(int32) bool) {
		rt := kmsg.NewListPartitionReassignmentsResponseTopic()
		rt.Topic = topic.Name
		for id, p := range topic.Partitions() {
			if !p.Reassigned() || !wanted(id) {
				continue
			}
			rp := kmsg.NewListPartitionReassignmentsResponseTopicPartition()
			rp.Partition, rp.Replicas, rp.AddingReplicas, rp.RemovingReplicas = id, p.Replicas, p.Adding, p.Removing
			rt.Partitions = append(rt.Partitions, rp)
		}
		if len(rt.Partitions) > 0 {
			reply.Topics = append(reply.Topics, rt)
		}
	}
	if req.Topics == nil {
		for _, topic := range m.img.Topics() {
			list(topic, func(int32) bool { return true })
		}
		return nil, reply
	}
	for i := range req.Topics {
		if topic := m.img.TopicByName(req.Topics[i].Topic); topic != nil {
			list(topic, func(id int32) bool { return slices.Contains(req.Topics[i].Partitions, id) })
		}
	}
	return nil, reply
}
