package adminclient

import (
	"cmp"
	"fmt"
	"slices"
	"strings"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"
)

// GroupListing summarizes a group. A broker that is too old reports no type or state.
type GroupListing struct{ ID, Type, Protocol, State string }

// ListGroups returns the groups of all brokers. The type starts with a capital, as in "Classic".
func (c *Client) ListGroups() (groups []GroupListing, err error) {
	cluster, err := c.Cluster()
	if err != nil {
		return nil, err
	}
	seen := map[string]bool{}
	for _, node := range cluster.Nodes {
		resp, err := Do[*kmsg.ListGroupsResponse](c, To(node.ID), &kmsg.ListGroupsRequest{})
		if err != nil {
			return nil, err
		}
		for _, g := range resp.Groups {
			if g.GroupType != "" {
				g.GroupType = strings.ToUpper(g.GroupType[:1]) + g.GroupType[1:]
			}
			if !seen[g.Group] {
				groups, seen[g.Group] = append(groups, GroupListing{g.Group, g.GroupType, g.ProtocolType, g.GroupState}), true
			}
		}
	}
	return groups, nil
}

// Absent is the value of an epoch that a group's protocol does not have.
const Absent = -1

// ConsumerGroup describes a group of consumers that uses the classic or the consumer protocol.
type ConsumerGroup struct {
	ID, State, Assignor    string
	Epoch, AssignmentEpoch int32
	Members                []Member
}

// Member is a member of a ConsumerGroup.
type Member struct {
	ID, InstanceID, ClientID, Host string
	Epoch                          int32
	// Type is 0 for the classic protocol and 1 for the consumer protocol. It is Absent in a classic group.
	Type             int8
	Assigned, Target []Partition
}

// ConsumerGroup describes a group. The error is GROUP_ID_NOT_FOUND if the group does not exist or is
// of another type, but old brokers report the state Dead instead.
func (c *Client) ConsumerGroup(id string) (ConsumerGroup, error) {
	resp, err := Do[*kmsg.ConsumerGroupDescribeResponse](c, GroupCoordinator(id), &kmsg.ConsumerGroupDescribeRequest{Groups: []string{id}})
	if Is(err, kerr.GroupIDNotFound, kerr.UnsupportedVersion) {
		group, classicErr := c.classicGroup(id)
		if Is(err, kerr.GroupIDNotFound) && Is(classicErr, kerr.GroupIDNotFound) {
			return group, err
		}
		return group, classicErr
	}
	if err != nil {
		return ConsumerGroup{}, err
	}
	g, err := Only(resp.Groups)
	group := ConsumerGroup{ID: id, State: g.State, Assignor: g.AssignorName, Epoch: g.Epoch, AssignmentEpoch: g.AssignmentEpoch}
	for _, m := range g.Members {
		member := Member{ID: m.MemberID, InstanceID: orEmpty(m.InstanceID), ClientID: m.ClientID, Host: m.ClientHost, Epoch: m.MemberEpoch, Type: m.MemberType}
		for _, t := range m.Assignment.TopicPartitions {
			member.Assigned = append(member.Assigned, Expand(t.Topic, t.Partitions)...)
		}
		for _, t := range m.TargetAssignment.TopicPartitions {
			member.Target = append(member.Target, Expand(t.Topic, t.Partitions)...)
		}
		group.Members = append(group.Members, member)
	}
	return group, err
}

// otherProtocolError reports a classic group whose members are not consumers.
type otherProtocolError struct{ group, protocol string }

func (e otherProtocolError) Error() string {
	return fmt.Sprintf("GroupId %s is not a consumer group (%s).", e.group, e.protocol)
}

// Class returns the name of the Java exception.
func (otherProtocolError) Class() string { return "java.lang.IllegalArgumentException" }

func (c *Client) classicGroup(id string) (ConsumerGroup, error) {
	resp, err := Do[*kmsg.DescribeGroupsResponse](c, GroupCoordinator(id), &kmsg.DescribeGroupsRequest{Groups: []string{id}})
	if err != nil {
		return ConsumerGroup{}, err
	}
	g, err := Only(resp.Groups)
	if g.ProtocolType != "" && g.ProtocolType != "consumer" {
		return ConsumerGroup{}, otherProtocolError{id, g.ProtocolType}
	}
	group := ConsumerGroup{ID: id, State: g.State, Assignor: g.Protocol, Epoch: Absent, AssignmentEpoch: Absent}
	for _, m := range g.Members {
		member := Member{ID: m.MemberID, InstanceID: orEmpty(m.InstanceID), ClientID: m.ClientID, Host: m.ClientHost, Epoch: Absent, Type: Absent}
		var assignment kmsg.ConsumerMemberAssignment
		if len(m.MemberAssignment) > 0 && assignment.ReadFrom(m.MemberAssignment) != nil {
			return ConsumerGroup{}, fmt.Errorf("the assignment of member %s of group %s is invalid", m.MemberID, id)
		}
		for _, t := range assignment.Topics {
			member.Assigned = append(member.Assigned, Expand(t.Topic, t.Partitions)...)
		}
		group.Members = append(group.Members, member)
	}
	return group, err
}

// Expand returns the partitions of a topic with the given indexes.
func Expand(topic string, indexes []int32) (partitions []Partition) {
	for _, index := range indexes {
		partitions = append(partitions, Partition{topic, index})
	}
	return partitions
}

// Only returns the result of a request for a single resource.
func Only[T any](results []T) (result T, err error) {
	if len(results) != 1 {
		return result, fmt.Errorf("the broker returned %d results for one resource", len(results))
	}
	return results[0], nil
}

// Committed is an offset that a group has committed.
type Committed struct {
	Offset      int64
	LeaderEpoch int32 // negative if it is unknown
}

// CommittedOffsets returns all offsets of a group.
func (c *Client) CommittedOffsets(group string) (map[Partition]Committed, error) {
	req := versioned{&kmsg.OffsetFetchRequest{Group: group}, 2, 7} // version 8 has a list of groups
	resp, err := Do[*kmsg.OffsetFetchResponse](c, GroupCoordinator(group), req)
	if err != nil {
		return nil, err
	}
	offsets := map[Partition]Committed{}
	for _, t := range resp.Topics {
		for _, p := range t.Partitions {
			if p.Offset >= 0 {
				offsets[Partition{t.Topic, p.Partition}] = Committed{p.Offset, p.LeaderEpoch}
			}
		}
	}
	return offsets, nil
}

// CommitOffsets sets offsets of a group that has no members.
func (c *Client) CommitOffsets(group string, offsets map[Partition]int64) error {
	if len(offsets) == 0 {
		return nil
	}
	req := kmsg.NewPtrOffsetCommitRequest()
	req.Group = group
	for topic, indexes := range ByTopic(Sorted(offsets)) {
		t := kmsg.OffsetCommitRequestTopic{Topic: topic}
		for _, index := range indexes {
			p := kmsg.NewOffsetCommitRequestTopicPartition()
			p.Partition, p.Offset, p.Metadata = index, offsets[Partition{topic, index}], new(string)
			t.Partitions = append(t.Partitions, p)
		}
		req.Topics = append(req.Topics, t)
	}
	return c.Change(GroupCoordinator(group), versioned{req, 0, 9}) // version 10 has topic IDs
}

// DeleteOffsets deletes offsets of a group, and returns the error or nil for each partition. The
// second result is an error that applies to the whole group.
func (c *Client) DeleteOffsets(group string, partitions []Partition) (map[Partition]error, error) {
	req := &kmsg.OffsetDeleteRequest{Group: group}
	for topic, indexes := range ByTopic(partitions) {
		t := kmsg.OffsetDeleteRequestTopic{Topic: topic}
		for _, index := range indexes {
			t.Partitions = append(t.Partitions, kmsg.OffsetDeleteRequestTopicPartition{Partition: index})
		}
		req.Topics = append(req.Topics, t)
	}
	results := map[Partition]error{}
	resp, err := Send[*kmsg.OffsetDeleteResponse](c, GroupCoordinator(group), req)
	if err == nil {
		err = CodeError(resp.ErrorCode, nil)
		for _, t := range resp.Topics {
			for _, p := range t.Partitions {
				results[Partition{t.Topic, p.Partition}] = CodeError(p.ErrorCode, nil)
			}
		}
	}
	for _, p := range partitions {
		results[p] = cmp.Or(err, results[p])
	}
	return results, err
}

// DeleteGroup deletes a group of any type.
func (c *Client) DeleteGroup(group string) error {
	return c.Change(GroupCoordinator(group), versioned{&kmsg.DeleteGroupsRequest{Groups: []string{group}}, 0, 2}) // version 3 has other messages
}

// RemoveMembers removes members from a group.
func (c *Client) RemoveMembers(group string, members []Member) error {
	req := &kmsg.LeaveGroupRequest{Group: group}
	for _, m := range members {
		leaving := kmsg.LeaveGroupRequestMember{MemberID: m.ID}
		if m.InstanceID != "" {
			leaving = kmsg.LeaveGroupRequestMember{InstanceID: &m.InstanceID}
		}
		req.Members = append(req.Members, leaving)
	}
	resp, err := Send[*kmsg.LeaveGroupResponse](c, GroupCoordinator(group), AtLeast(3, req))
	if err != nil {
		return err
	}
	// A member may have left since it was listed.
	resp.Members = slices.DeleteFunc(resp.Members, func(m kmsg.LeaveGroupResponseMember) bool { return m.ErrorCode == kerr.UnknownMemberID.Code })
	return FirstError(resp)
}
