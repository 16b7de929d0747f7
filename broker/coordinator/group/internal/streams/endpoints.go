package streams

import (
	"slices"

	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/moldau/moldau/broker/coordinator/group/internal/modern"
	"github.com/moldau/moldau/broker/coordinator/group/internal/streams/task"
	"github.com/moldau/moldau/broker/coordinator/group/internal/streams/topology"
)

// endpoints returns the input partitions of each member that serves interactive queries. The
// requesting member comes last, as in Kafka.
func (g *group) endpoints(requester *member) []kmsg.StreamsGroupHeartbeatResponsePartitionsByUserEndpoint {
	out := []kmsg.StreamsGroupHeartbeatResponsePartitionsByUserEndpoint{}
	ids := slices.DeleteFunc(modern.SortedKeys(g.members), func(id string) bool { return id == requester.id })
	for _, id := range append(ids, requester.id) {
		m := g.members[id]
		if m.endpoint == nil {
			continue
		}
		entry := kmsg.StreamsGroupHeartbeatResponsePartitionsByUserEndpoint{UserEndpoint: kmsg.Endpoint{Host: m.endpoint.host, Port: m.endpoint.port}}
		entry.ActivePartitions = g.inputPartitions(m.assigned.Wire(task.Active))
		replicas := task.FromWire(nil, append(m.assigned.Wire(task.Standby), m.assigned.Wire(task.Warmup)...), nil)
		for _, p := range g.inputPartitions(replicas.Wire(task.Standby)) {
			entry.StandbyPartitions = append(entry.StandbyPartitions, kmsg.StreamsGroupHeartbeatResponsePartitionsByUserEndpointStandbyPartition(p))
		}
		out = append(out, entry)
	}
	return out
}

type topicPartitions = kmsg.StreamsGroupHeartbeatResponsePartitionsByUserEndpointActivePartition

// inputPartitions returns the partitions that the tasks read.
func (g *group) inputPartitions(tasks []kmsg.TaskIDs) (out []topicPartitions) {
	for _, t := range tasks {
		s := g.topology.Find(t.SubtopologyID)
		if s == nil {
			continue
		}
		for _, topic := range topology.Inputs(s) {
			if n, _ := slices.BinarySearch(t.Partitions, int32(g.Cluster.Partitions(topic))); n > 0 {
				out = append(out, topicPartitions{Topic: topic, Partitions: t.Partitions[:n]})
			}
		}
	}
	return out
}
