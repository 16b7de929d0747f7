package history

import (
	"fmt"
	"slices"
)

// Members tracks the assignments of the clients in consumer groups. A client is one member of one group
// at a time. The zero value has no members.
type Members struct {
	assigned map[string]*Op // by client
}

// Take records a completed operation. The operations of a client must be passed in order.
func (m *Members) Take(op *Op) {
	switch {
	case op.Group == nil, op.Outcome == OutcomeFailed, op.Kind == KindDeleteGroup:
	case op.Kind == KindAssign && op.OK():
		if m.assigned == nil {
			m.assigned = map[string]*Op{}
		}
		m.assigned[op.Client] = op
	default:
		delete(m.assigned, op.Client)
	}
}

// Unconverged describes a group whose members among clients are in different generations, or do not
// own every partition of the topics to which they subscribe. It also returns the assignments involved.
// The description is "" if all groups have converged.
func (m *Members) Unconverged(clients []string, topics []Topic) (ops []*Op, why string) {
	var members []*Op
	for _, client := range clients {
		if m.assigned[client] != nil {
			members = append(members, m.assigned[client])
		}
	}
	for _, op := range members {
		own := op.Group
		var owned []TopicPartition
		for _, peer := range members {
			other := peer.Group
			if other.Group != own.Group {
				continue
			}
			if other.Generation != own.Generation && !own.Consumer && !other.Consumer {
				return []*Op{op, peer}, fmt.Sprintf("group %s: at the end %q is in generation %d, but %q is in generation %d", own.Group, own.Member, own.Generation, other.Member, other.Generation)
			}
			owned = append(owned, other.Partitions...)
		}
		name := unowned(own.Topics, topics, owned)
		if name != "" {
			return []*Op{op}, fmt.Sprintf("group %s: %s has no owner at the end", own.Group, name)
		}
	}
	return nil, ""
}

// unowned returns the name of a partition of a subscribed topic that is missing from owned, or "".
func unowned(subscribed []string, topics []Topic, owned []TopicPartition) string {
	for _, t := range topics {
		for number := range t.Partitions {
			if slices.Contains(subscribed, t.ID) && !slices.Contains(owned, TopicPartition{t.ID, number}) {
				return fmt.Sprintf("%s/%d", t.Name, number)
			}
		}
	}
	return ""
}
