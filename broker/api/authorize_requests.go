package api

import (
	"slices"

	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/moldau/moldau/acl"
	"github.com/moldau/moldau/broker/group"
	"github.com/moldau/moldau/broker/kafka"
	"github.com/moldau/moldau/internal/protocol/tenant"
)

// This file authorizes the requests that need more than one operation on the cluster.

// byName returns a function that authorizes the topic named in one element of a request.
func byName[T any](op acl.Operation, name func(*T) string) func(*callerAccess, *T) bool {
	return func(r *callerAccess, t *T) bool { return r.may(op, acl.Topic, name(t)) }
}

func authorizeListOffsets() authorizeFunc {
	return each(acl.Topic, func(r *kmsg.ListOffsetsRequest) *[]kmsg.ListOffsetsRequestTopic { return &r.Topics },
		byName(acl.Describe, func(t *kmsg.ListOffsetsRequestTopic) string { return t.Topic }))
}

func authorizeDeleteRecords() authorizeFunc {
	return each(acl.Topic, func(r *kmsg.DeleteRecordsRequest) *[]kmsg.DeleteRecordsRequestTopic { return &r.Topics },
		byName(acl.Delete, func(t *kmsg.DeleteRecordsRequestTopic) string { return t.Topic }))
}

func authorizeCreatePartitions() authorizeFunc {
	return each(acl.Topic, func(r *kmsg.CreatePartitionsRequest) *[]kmsg.CreatePartitionsRequestTopic { return &r.Topics },
		byName(acl.Alter, func(t *kmsg.CreatePartitionsRequestTopic) string { return t.Topic }))
}

// authorizeOffsetForLeaderEpoch also allows brokers to query every topic.
func authorizeOffsetForLeaderEpoch() authorizeFunc {
	return each(acl.Topic, func(r *kmsg.OffsetForLeaderEpochRequest) *[]kmsg.OffsetForLeaderEpochRequestTopic { return &r.Topics },
		func(r *callerAccess, t *kmsg.OffsetForLeaderEpochRequestTopic) bool {
			return r.may(acl.Describe, acl.Topic, t.Topic) || r.mayCluster(acl.ClusterAction)
		})
}

// authorizeCreateTopics allows every topic if the caller has Create on the cluster.
func authorizeCreateTopics() authorizeFunc {
	return each(acl.Topic, func(r *kmsg.CreateTopicsRequest) *[]kmsg.CreateTopicsRequestTopic { return &r.Topics },
		func(r *callerAccess, t *kmsg.CreateTopicsRequestTopic) bool {
			return r.may(acl.Create, acl.Topic, t.Topic) || r.mayCluster(acl.Create)
		})
}

// authorizeDeleteTopics allows every topic if the caller has Delete on the cluster. It does not
// reveal the name of a topic given by ID to a caller that may not describe the topic.
func authorizeDeleteTopics() authorizeFunc {
	return authorizeAll(
		each(acl.Topic, func(r *kmsg.DeleteTopicsRequest) *[]string { return &r.TopicNames },
			func(r *callerAccess, name *string) bool { return r.mayDelete(*name, kafka.ZeroUUID) }),
		each(acl.Topic, func(r *kmsg.DeleteTopicsRequest) *[]kmsg.DeleteTopicsRequestTopic { return &r.Topics },
			func(r *callerAccess, t *kmsg.DeleteTopicsRequestTopic) bool {
				if t.Topic == nil && kafka.UUID(t.TopicID).IsZero() || r.mayDelete(deref(t.Topic), t.TopicID) {
					return true
				}
				if topic := r.img.Topic(t.TopicID); t.Topic == nil && topic != nil && r.may(acl.Describe, acl.Topic, topic.Name) {
					t.Topic = &topic.Name
				}
				return false
			}))
}

// mayDelete reports whether the caller may delete a topic. A topic-level permission also requires
// Describe.
func (r *callerAccess) mayDelete(name string, id kafka.UUID) bool {
	return r.mayCluster(acl.Delete) || r.mayTopic(acl.Describe, name, id) && r.mayTopic(acl.Delete, name, id)
}

func deref(s *string) string {
	if s == nil {
		return ""
	}
	return *s
}

// groupOf requires an operation on the group that a request names. The denial has the form of a
// coordinator response.
func groupOf[R kmsg.Request](op acl.Operation, name func(R) string) authorizeFunc {
	return func(r *callerAccess, req kmsg.Request) decision {
		if r.may(op, acl.Group, name(req.(R))) {
			return decision{}
		}
		r.auditDenied(req.Key())
		return decision{denial: group.Refuse(req, kafka.ErrGroupAuthorizationFailed)}
	}
}

func authorizeOffsetCommit() authorizeFunc {
	return authorizeAll(
		groupOf(acl.Read, func(r *kmsg.OffsetCommitRequest) string { return r.Group }),
		each(acl.Topic, func(r *kmsg.OffsetCommitRequest) *[]kmsg.OffsetCommitRequestTopic { return &r.Topics },
			func(r *callerAccess, t *kmsg.OffsetCommitRequestTopic) bool {
				return r.mayTopic(acl.Read, t.Topic, t.TopicID)
			}))
}

func authorizeOffsetDelete() authorizeFunc {
	return groupBeforeTopics(
		groupOf(acl.Delete, func(r *kmsg.OffsetDeleteRequest) string { return r.Group }),
		each(acl.Topic, func(r *kmsg.OffsetDeleteRequest) *[]kmsg.OffsetDeleteRequestTopic { return &r.Topics },
			byName(acl.Read, func(t *kmsg.OffsetDeleteRequestTopic) string { return t.Topic })),
		func(resp *kmsg.OffsetDeleteResponse) int16 { return resp.ErrorCode })
}

// groupBeforeTopics authorizes a group and its topics. It reports an error of the group, such as a
// missing group, in preference to authorization errors for the topics.
func groupBeforeTopics[R kmsg.Response](ofGroup, ofTopics authorizeFunc, groupError func(R) int16) authorizeFunc {
	return func(r *callerAccess, req kmsg.Request) decision {
		if v := ofGroup(r, req); v.denial != nil {
			return v
		}
		v := ofTopics(r, req)
		if v.amend == nil && v.denial == nil {
			return v
		}
		return decision{amend: func(resp kmsg.Response) {
			switch {
			case groupError(resp.(R)) != 0:
			case v.denial != nil:
				join(resp, v.denial)
			default:
				v.amend(resp)
			}
		}}
	}
}

func authorizeDescribeGroups() authorizeFunc {
	return each(acl.Group, func(r *kmsg.DescribeGroupsRequest) *[]string { return &r.Groups },
		func(r *callerAccess, name *string) bool { return r.may(acl.Describe, acl.Group, *name) })
}

func authorizeDeleteGroups() authorizeFunc {
	return each(acl.Group, func(r *kmsg.DeleteGroupsRequest) *[]string { return &r.Groups },
		func(r *callerAccess, name *string) bool { return r.may(acl.Delete, acl.Group, *name) })
}

// authorizeListGroups limits the response to the groups that the caller may describe.
func authorizeListGroups(r *callerAccess, _ kmsg.Request) decision {
	if r.mayCluster(acl.Describe) {
		return decision{}
	}
	return decision{amend: func(resp kmsg.Response) {
		list := resp.(*kmsg.ListGroupsResponse)
		list.Groups = slices.DeleteFunc(list.Groups, func(g kmsg.ListGroupsResponseGroup) bool { return !r.may(acl.Describe, acl.Group, g.Group) })
	}}
}

// authorizeListConfigResources also lets the members of tenants list their own tenants.
func authorizeListConfigResources(r *callerAccess, req kmsg.Request) decision {
	onlyTenants := slices.Equal(req.(*kmsg.ListConfigResourcesRequest).ResourceTypes, []int8{tenant.ResourceType})
	if !onlyTenants || r.mayCluster(acl.DescribeConfigs) || !slices.ContainsFunc(resourceNames(r.img, tenant.ResourceType), r.isMember) {
		return onCluster(acl.DescribeConfigs)(r, req)
	}
	return decision{amend: func(resp kmsg.Response) {
		list := resp.(*kmsg.ListConfigResourcesResponse)
		list.ConfigResources = slices.DeleteFunc(list.ConfigResources, func(c kmsg.ListConfigResourcesResponseConfigResource) bool { return !r.isMember(c.Name) })
	}}
}

// configRight authorizes an operation on a configuration resource. It also returns the ACL resource
// type that it checked.
func configRight(r *callerAccess, op acl.Operation, kind kmsg.ConfigResourceType, name string) (bool, acl.ResourceType) {
	switch kind {
	case kmsg.ConfigResourceTypeTopic:
		return r.may(op, acl.Topic, name), acl.Topic
	case kmsg.ConfigResourceTypeGroupConfig:
		return r.may(op, acl.Group, name), acl.Group
	case tenant.ResourceType:
		return r.mayTenant(op, name), acl.Cluster
	}
	return r.mayCluster(op), acl.Cluster
}

// eachConfig is like each, for lists that mix resource types.
func eachConfig[R kmsg.Request, T any](op acl.Operation, list func(R) *[]T, of func(*T) (kmsg.ConfigResourceType, string)) authorizeFunc {
	var all []authorizeFunc
	for _, t := range []acl.ResourceType{acl.Topic, acl.Group, acl.Cluster} {
		all = append(all, each(t, list, func(r *callerAccess, res *T) bool {
			kind, name := of(res)
			may, about := configRight(r, op, kind, name)
			return may || about != t
		}))
	}
	return authorizeAll(all...)
}

func authorizeDescribeConfigs() authorizeFunc {
	return eachConfig(acl.DescribeConfigs, func(r *kmsg.DescribeConfigsRequest) *[]kmsg.DescribeConfigsRequestResource { return &r.Resources },
		func(r *kmsg.DescribeConfigsRequestResource) (kmsg.ConfigResourceType, string) {
			return r.ResourceType, r.ResourceName
		})
}

func authorizeAlterConfigs() authorizeFunc {
	return eachConfig(acl.AlterConfigs, func(r *kmsg.AlterConfigsRequest) *[]kmsg.AlterConfigsRequestResource { return &r.Resources },
		func(r *kmsg.AlterConfigsRequestResource) (kmsg.ConfigResourceType, string) {
			return r.ResourceType, r.ResourceName
		})
}

func authorizeIncrementalAlterConfigs() authorizeFunc {
	return eachConfig(acl.AlterConfigs, func(r *kmsg.IncrementalAlterConfigsRequest) *[]kmsg.IncrementalAlterConfigsRequestResource {
		return &r.Resources
	},
		func(r *kmsg.IncrementalAlterConfigsRequestResource) (kmsg.ConfigResourceType, string) {
			return r.ResourceType, r.ResourceName
		})
}

// authorizeInitProducerID requires an idempotent producer to have IdempotentWrite on the cluster or
// Write on some topic.
func authorizeInitProducerID(r *callerAccess, req kmsg.Request) decision {
	id := req.(*kmsg.InitProducerIDRequest).TransactionalID
	switch {
	case id != nil && !r.may(acl.Write, acl.TransactionalID, *id):
		return decision{denial: deniedResponse(req, acl.TransactionalID)}
	case id == nil && !r.mayCluster(acl.IdempotentWrite) && !r.by.AllowedSome(r.who, acl.Write, acl.Topic):
		return decision{denial: deniedResponse(req, acl.Cluster)}
	}
	return decision{}
}

// authorizeOffsetFetch hides the offsets of the topics that the caller may not describe.
func authorizeOffsetFetch(r *callerAccess, req kmsg.Request) decision {
	fetch := req.(*kmsg.OffsetFetchRequest)
	if fetch.Version < 8 {
		return authorizeOneOffsetFetch(r, fetch)
	}
	groups := authorizeAll(each(acl.Group, func(r *kmsg.OffsetFetchRequest) *[]kmsg.OffsetFetchRequestGroup { return &r.Groups },
		func(r *callerAccess, g *kmsg.OffsetFetchRequestGroup) bool {
			return r.may(acl.Describe, acl.Group, g.Group)
		}))
	v := groups(r, req)
	if v.denial != nil {
		return v
	}
	var rejected []kmsg.OffsetFetchRequestGroup
	for i := range fetch.Groups {
		g := &fetch.Groups[i]
		if g.Topics == nil {
			continue
		}
		var allowed, hidden []kmsg.OffsetFetchRequestGroupTopic
		for _, t := range g.Topics {
			if r.mayTopic(acl.Describe, t.Topic, t.TopicID) {
				allowed = append(allowed, t)
			} else {
				hidden = append(hidden, t)
			}
		}
		if len(hidden) > 0 {
			rejected = append(rejected, kmsg.OffsetFetchRequestGroup{Group: g.Group, Topics: hidden})
			g.Topics = orNone(allowed)
		}
	}
	return decision{amend: func(resp kmsg.Response) {
		out := resp.(*kmsg.OffsetFetchResponse)
		for i := range out.Groups {
			g := &out.Groups[i]
			g.Topics = slices.DeleteFunc(g.Topics, func(t kmsg.OffsetFetchResponseGroupTopic) bool { return !r.mayTopic(acl.Describe, t.Topic, t.TopicID) })
			for _, hidden := range rejected {
				if hidden.Group == g.Group && g.ErrorCode == 0 {
					g.Topics = append(g.Topics, deniedOffsets(hidden.Topics)...)
				}
			}
		}
		if v.amend != nil {
			v.amend(resp)
		}
	}}
}

// orNone replaces a nil list with an empty one, because nil would mean all topics.
func orNone[T any](list []T) []T {
	if list == nil {
		return []T{}
	}
	return list
}

func deniedOffsets(topics []kmsg.OffsetFetchRequestGroupTopic) []kmsg.OffsetFetchResponseGroupTopic {
	var out []kmsg.OffsetFetchResponseGroupTopic
	for _, t := range topics {
		to := kmsg.NewOffsetFetchResponseGroupTopic()
		to.Topic, to.TopicID = t.Topic, t.TopicID
		for _, index := range t.Partitions {
			p := kmsg.NewOffsetFetchResponseGroupTopicPartition()
			p.Partition, p.Offset, p.Metadata, p.ErrorCode = index, -1, ptr(""), int16(kafka.ErrTopicAuthorizationFailed)
			to.Partitions = append(to.Partitions, p)
		}
		out = append(out, to)
	}
	return out
}

func authorizeOneOffsetFetch(r *callerAccess, req *kmsg.OffsetFetchRequest) decision {
	if !r.may(acl.Describe, acl.Group, req.Group) {
		return decision{denial: group.Refuse(req, kafka.ErrGroupAuthorizationFailed)}
	}
	var allowed, rejected []kmsg.OffsetFetchRequestTopic
	for _, t := range req.Topics {
		if r.may(acl.Describe, acl.Topic, t.Topic) {
			allowed = append(allowed, t)
		} else {
			rejected = append(rejected, t)
		}
	}
	if req.Topics != nil {
		req.Topics = orNone(allowed)
	}
	return decision{amend: func(resp kmsg.Response) {
		out := resp.(*kmsg.OffsetFetchResponse)
		out.Topics = slices.DeleteFunc(out.Topics, func(t kmsg.OffsetFetchResponseTopic) bool { return !r.may(acl.Describe, acl.Topic, t.Topic) })
		if out.ErrorCode != 0 { // as in the later versions, an error of the group takes precedence
			return
		}
		for _, t := range rejected {
			to := kmsg.NewOffsetFetchResponseTopic()
			to.Topic = t.Topic
			for _, index := range t.Partitions {
				p := kmsg.NewOffsetFetchResponseTopicPartition()
				p.Partition, p.Offset, p.Metadata, p.ErrorCode = index, -1, ptr(""), int16(kafka.ErrTopicAuthorizationFailed)
				to.Partitions = append(to.Partitions, p)
			}
			out.Topics = append(out.Topics, to)
		}
	}}
}
