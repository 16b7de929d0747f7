package group

import (
	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/moldau/moldau/broker/coordinator/group/internal/streams"
	"github.com/moldau/moldau/broker/coordinator/group/internal/streams/topology"
)

// StreamsTopicsMissing is the coordinator's response to a StreamsGroupHeartbeat request if the
// group's internal topics do not exist. The receiver creates the topics and sends the embedded
// response to the client.
type StreamsTopicsMissing = streams.TopicsMissing

// CheckStreamsHeartbeat returns the response that rejects a malformed heartbeat, or nil. Any broker
// can make this check.
func CheckStreamsHeartbeat(r *kmsg.StreamsGroupHeartbeatRequest) kmsg.Response {
	return streams.CheckHeartbeat(r)
}

// StreamsTopics returns the topics of the topology that a heartbeat contains.
func StreamsTopics(r *kmsg.StreamsGroupHeartbeatRequest) []string {
	if r.Topology == nil {
		return nil
	}
	return topology.Topics(r.Topology.Subtopologies)
}
