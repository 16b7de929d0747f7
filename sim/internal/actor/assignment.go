package actor

import (
	"cmp"
	"slices"

	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/moldau/moldau/linearizability/history"
)

const (
	ProtocolType = "consumer"
	ProtocolName = "roundrobin"
)

// Subscription returns the metadata that a member sends in JoinGroup.
func Subscription(topics []*Topic) []byte {
	var m kmsg.ConsumerMemberMetadata
	for _, t := range topics {
		m.Topics = append(m.Topics, t.Spec.Name)
	}
	slices.Sort(m.Topics)
	return m.AppendTo(nil)
}

// Plan assigns the partitions of the members' topics round-robin and returns each member's
// assignment.
func Plan(members []kmsg.JoinGroupResponseMember, topics []*Topic) ([]kmsg.SyncGroupRequestGroupAssignment, error) {
	type candidate struct {
		id     string
		topics []string
		given  kmsg.ConsumerMemberAssignment
	}
	all := make([]candidate, 0, len(members))
	for i := range members {
		var m kmsg.ConsumerMemberMetadata
		if err := m.ReadFrom(members[i].ProtocolMetadata); err != nil {
			return nil, err
		}
		all = append(all, candidate{id: members[i].MemberID, topics: m.Topics})
	}
	slices.SortFunc(all, func(a, b candidate) int { return cmp.Compare(a.id, b.id) })
	turn := 0
	for _, t := range topics {
		for number := range t.Partitions() {
			for range all {
				to := &all[turn%len(all)]
				turn++
				if slices.Contains(to.topics, t.Spec.Name) {
					Give(&to.given, t.Spec.Name, number)
					break
				}
			}
		}
	}
	out := make([]kmsg.SyncGroupRequestGroupAssignment, 0, len(all))
	for i := range all {
		out = append(out, kmsg.SyncGroupRequestGroupAssignment{MemberID: all[i].id, MemberAssignment: all[i].given.AppendTo(nil)})
	}
	return out, nil
}

func Give(to *kmsg.ConsumerMemberAssignment, topic string, number int32) {
	if n := len(to.Topics); n > 0 && to.Topics[n-1].Topic == topic {
		to.Topics[n-1].Partitions = append(to.Topics[n-1].Partitions, number)
		return
	}
	to.Topics = append(to.Topics, kmsg.ConsumerMemberAssignmentTopic{Topic: topic, Partitions: []int32{number}})
}

// Assigned decodes an assignment.
func Assigned(raw []byte, topics []*Topic) (cursors []*Cursor, err error) {
	if len(raw) == 0 {
		return nil, nil
	}
	var a kmsg.ConsumerMemberAssignment
	if err := a.ReadFrom(raw); err != nil {
		return nil, err
	}
	for _, t := range topics {
		for i := range a.Topics {
			if a.Topics[i].Topic != t.Spec.Name {
				continue
			}
			for _, number := range a.Topics[i].Partitions {
				t.learn(number + 1)
				cursors = append(cursors, &Cursor{Topic: t, Number: number, Position: history.Unknown})
			}
		}
	}
	return cursors, nil
}

// The subtopologies of a StreamThread's application. The first repartitions the input topic for the
// second, which has a state store.
const (
	StatelessSubtopology = "0"
	StatefulSubtopology  = "1"
)
