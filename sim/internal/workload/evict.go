package workload

import (
	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/moldau/moldau/linearizability/history"
	"github.com/moldau/moldau/sim/internal/actor"
)

// evict removes some members from a group with one request, as an operator does.
func (d *admin) evict() {
	m := outside(d.fetcher.Client, d.Groups[d.env.Rand.IntN(len(d.Groups))], d.Topics)
	if d.env.IsCalm() || !m.findCoordinator() {
		return
	}
	members := m.describe()
	d.env.Rand.Shuffle(len(members), func(i, j int) { members[i], members[j] = members[j], members[i] })
	l := m.toCoordinator()
	if l == nil || len(members) == 0 {
		return
	}
	members = members[:1+d.env.Rand.IntN(len(members))]
	req := &kmsg.LeaveGroupRequest{Group: m.Group}
	d.fetcher.SetVersion(req, actor.LeaveMembers)
	travel := d.env.Recorder.NewRequest()
	ops := make([]*history.Op, len(members))
	for i, gone := range members {
		req.Members = append(req.Members, kmsg.LeaveGroupRequestMember{MemberID: gone.MemberID, InstanceID: gone.InstanceID})
		ops[i] = m.op(history.KindLeaveGroup, l.Node)
		ops[i].Request, ops[i].Group.Member = travel, gone.MemberID
	}
	call := m.submit(l, req, ops...)
	if call.Err != nil {
		return
	}
	resp := call.Resp.(*kmsg.LeaveGroupResponse)
	for i, op := range ops {
		switch {
		case resp.ErrorCode != 0:
			d.env.Recorder.Answered(op, resp.ErrorCode, call.At)
		case len(resp.Members) != len(ops) || resp.Members[i].MemberID != members[i].MemberID:
			d.fetcher.Mismatch(op, call)
		default:
			d.env.Recorder.Answered(op, resp.Members[i].ErrorCode, call.At)
		}
	}
}

// describe requests the group's members from the coordinator.
func (m *member) describe() []kmsg.DescribeGroupsResponseGroupMember {
	l := m.toCoordinator()
	if l == nil {
		return nil
	}
	req := &kmsg.DescribeGroupsRequest{Groups: []string{m.Group}}
	m.fetcher.SetVersion(req, actor.AnyVersion)
	resp, ok := m.submit(l, req).Resp.(*kmsg.DescribeGroupsResponse)
	if !ok || len(resp.Groups) != 1 || resp.Groups[0].ErrorCode != 0 {
		return nil
	}
	return resp.Groups[0].Members
}
