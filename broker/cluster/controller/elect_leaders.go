package controller

import (
	"fmt"

	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/moldau/moldau/broker/kafka"
	"github.com/moldau/moldau/broker/metadata/metaimage"
	"github.com/moldau/moldau/broker/metadata/metarecord"
)

// The election types of ElectLeaders (KIP-183, KIP-460).
const (
	electionPreferred = 0
	electionUnclean   = 1
)

// electLeaders runs the elections that an operator requests. A preferred election picks the
// preferred replica. An unclean election picks any live replica for a leaderless partition and may
// lose records. A request without a topic list covers all partitions. Its response lists all
// topics, but only the partitions whose election succeeded or failed.
func (m *Machine) electLeaders(req *kmsg.ElectLeadersRequest) ([]metarecord.Record, kmsg.Response) {
	if req.ElectionType != electionPreferred && req.ElectionType != electionUnclean {
		return nil, unknownElection(req)
	}
	x := m.newBuilder()
	reply := kmsg.NewPtrElectLeadersResponse()
	if req.Topics == nil {
		for name, topic := range m.img.Topics() {
			rt := kmsg.NewElectLeadersResponseTopic()
			rt.Topic = name
			for id := range topic.Partitions() {
				if rp := x.electOne(req.ElectionType, name, topic, id); rp.ErrorCode != int16(kafka.ErrElectionNotNeeded) {
					rt.Partitions = append(rt.Partitions, rp)
				}
			}
			reply.Topics = append(reply.Topics, rt)
		}
		return x.records, reply
	}
	reported := make(map[kafka.TopicPartition]kmsg.ElectLeadersResponseTopicPartition)
	for i := range req.Topics {
		rt := kmsg.NewElectLeadersResponseTopic()
		rt.Topic = req.Topics[i].Topic
		topic := m.img.TopicByName(rt.Topic)
		for _, id := range req.Topics[i].Partitions {
			var tp kafka.TopicPartition
			if topic != nil {
				tp = kafka.TopicPartition{Topic: topic.ID, Partition: id}
			}
			rp, again := reported[tp]
			if !again || topic == nil {
				rp = x.electOne(req.ElectionType, rt.Topic, topic, id)
				reported[tp] = rp
			}
			rt.Partitions = append(rt.Partitions, rp)
		}
		reply.Topics = append(reply.Topics, rt)
	}
	return x.records, reply
}

// unknownElection returns an error response for the request and each of its partitions.
func unknownElection(req *kmsg.ElectLeadersRequest) kmsg.Response {
	reply := kmsg.NewPtrElectLeadersResponse()
	reply.ErrorCode = int16(kafka.ErrInvalidRequest)
	text := fmt.Sprintf("Unknown election type %d.", req.ElectionType)
	for i := range req.Topics {
		rt := kmsg.NewElectLeadersResponseTopic()
		rt.Topic = req.Topics[i].Topic
		for _, id := range req.Topics[i].Partitions {
			rp := kmsg.NewElectLeadersResponseTopicPartition()
			rp.Partition, rp.ErrorCode, rp.ErrorMessage = id, int16(kafka.ErrInvalidRequest), &text
			rt.Partitions = append(rt.Partitions, rp)
		}
		reply.Topics = append(reply.Topics, rt)
	}
	return reply
}

func (x *decisionBuilder) electOne(election int8, name string, topic *metaimage.Topic, id int32) kmsg.ElectLeadersResponseTopicPartition {
	rp := kmsg.NewElectLeadersResponseTopicPartition()
	rp.Partition = id
	reject := func(code kafka.ErrorCode, message string) kmsg.ElectLeadersResponseTopicPartition {
		rp.ErrorCode, rp.ErrorMessage = int16(code), &message
		return rp
	}
	if topic == nil {
		return reject(kafka.ErrUnknownTopicOrPartition, "No such topic as "+name)
	}
	p := topic.Partition(id)
	if p == nil {
		return reject(kafka.ErrUnknownTopicOrPartition, fmt.Sprintf("No such partition as %s-%d", name, id))
	}
	const notNeeded = "Leader election not needed for topic partition."
	c := x.newChange(topic, p)
	if election == electionPreferred {
		preferred := c.preferred()
		if p.Leader == preferred {
			return reject(kafka.ErrElectionNotNeeded, notNeeded)
		}
		if c.shunned(preferred) {
			return reject(kafka.ErrPreferredLeaderNotAvailable, "The preferred leader is slow, or a link to it or from it is broken. Run moldau doctor.")
		}
		if !x.electPreferred(c) {
			return reject(kafka.ErrPreferredLeaderNotAvailable, "The preferred leader was not available.")
		}
		return rp
	}
	if p.Leader != metaimage.NoLeader {
		return reject(kafka.ErrElectionNotNeeded, notNeeded)
	}
	c.byOperator = true
	c.electAny(true)
	if c.leader == metaimage.NoLeader {
		return reject(kafka.ErrEligibleLeadersNotAvailable, "Eligible topic partition leaders are not available.")
	}
	c.dropMarks()
	c.reassignOfflineDirs()
	x.records = append(x.records, c.record(false))
	return rp
}
