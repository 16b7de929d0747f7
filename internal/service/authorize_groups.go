package service

import (
	"cmp"
	"slices"

	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/moldau/moldau/acl"
)

// groupsOf returns the groups of a request that requires a permission on nothing else.
func groupsOf(req kmsg.Request) (groups []string, ok bool) {
	switch r := req.(type) {
	case *kmsg.JoinGroupRequest:
		return []string{r.Group}, true
	case *kmsg.SyncGroupRequest:
		return []string{r.Group}, true
	case *kmsg.HeartbeatRequest:
		return []string{r.Group}, true
	case *kmsg.LeaveGroupRequest:
		return []string{r.Group}, true
	case *kmsg.ConsumerGroupDescribeRequest:
		return r.Groups, true
	case *kmsg.StreamsGroupDescribeRequest:
		return r.Groups, true
	case *kmsg.ShareGroupDescribeRequest:
		return r.GroupIDs, true
	case *kmsg.DescribeShareGroupOffsetsRequest: // filter authorizes the topics
		for _, g := range r.Groups {
			groups = append(groups, g.GroupID)
		}
		return groups, true
	case *kmsg.OffsetFetchRequest: // filterOffsets authorizes the topics
		if r.Version < 8 {
			return []string{r.Group}, true
		}
		for _, g := range r.Groups {
			groups = append(groups, g.Group)
		}
		return groups, true
	}
	return nil, false
}

// filterOffsets removes the topics that the caller may not describe.
func (d *authorizingConn) filterOffsets(resp *kmsg.OffsetFetchResponse, rules *acl.Authorizer) (failure error) {
	hidden := func(name string, id [16]byte) bool {
		name, err := d.caller.rules.topic(d.life, name, id)
		failure = cmp.Or(failure, err)
		return !rules.Allowed(d.caller.who, acl.Describe, acl.Topic, name)
	}
	resp.Topics = slices.DeleteFunc(resp.Topics, func(t kmsg.OffsetFetchResponseTopic) bool { return hidden(t.Topic, [16]byte{}) })
	for i, g := range resp.Groups {
		resp.Groups[i].Topics = slices.DeleteFunc(g.Topics, func(t kmsg.OffsetFetchResponseGroupTopic) bool { return hidden(t.Topic, t.TopicID) })
	}
	return failure
}
