package streams

import (
	"strconv"

	"github.com/moldau/moldau/broker/coordinator/group/internal/streams/task"
	"github.com/moldau/moldau/internal/simhook/probe"
)

// Membership describes the group to a simulator.
func (g *group) Membership() (probe.Group, bool) {
	out := probe.Group{Epoch: g.epoch, Members: map[string]probe.Member{}}
	for id, m := range g.members { //det:ok fills a map
		one := probe.Member{Epoch: m.epoch, PreviousEpoch: m.previousEpoch, Assigned: probeTasks(m.assigned), Revoking: probeTasks(m.revoking)}
		if m.instanceID != nil {
			one.Instance = *m.instanceID
		}
		out.Members[id] = one
	}
	return out, true
}

func probeTasks(a task.Assignment) (list []probe.Partition) {
	for i, role := range roles() {
		for _, t := range a.Wire(role) {
			for _, index := range t.Partitions {
				list = append(list, probe.Partition{Topic: strconv.Itoa(i) + "/" + t.SubtopologyID, Index: index})
			}
		}
	}
	return list
}
