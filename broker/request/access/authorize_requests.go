package access

import (
	"slices"

	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/moldau/moldau/acl"
	"github.com/moldau/moldau/broker/coordinator/group"
	"github.com/moldau/moldau/broker/kafka"
	"github.com/moldau/moldau/internal/protocol/tenant"
)

// This file authorizes the requests that need more than one operation on the cluster.

// byName returns a function that authorizes the topic named in one element of a request.
func byName[T any](op acl.Operation, name func(*T) string) func(*Permissions, *T) bool {
	return func(r *Permissions, t *T) bool { return r.May(op, acl.Topic, name(t)) }
}

// AuthorizeListOffsets requires Describe on each topic.
func AuthorizeListOffsets() AuthorizeFunc {
	return each(acl.Topic, func(r *kmsg.ListOffsetsRequest) *[]kmsg.ListOffsetsRequestTopic { return &r.Topics },
		byName(acl.Describe, func(t *kmsg.ListOffsetsRequestTopic) string { return t.Topic }))
}

// AuthorizeDeleteRecords requires Delete on each topic.
func AuthorizeDeleteRecords() AuthorizeFunc {
	return each(acl.Topic, func(r *kmsg.DeleteRecordsRequest) *[]kmsg.DeleteRecordsRequestTopic { return &r.Topics },
		byName(acl.Delete, func(t *kmsg.DeleteRecordsRequestTopic) string { return t.Topic }))
}

// AuthorizeCreatePartitions requires Alter on each topic.
func AuthorizeCreatePartitions() AuthorizeFunc {
	return each(acl.Topic, func(r *kmsg.CreatePartitionsRequest) *[]kmsg.CreatePartitionsRequestTopic { return &r.Topics },
		byName(acl.Alter, func(t *kmsg.CreatePartitionsRequestTopic) string { return t.Topic }))
}

// AuthorizeOffsetForLeaderEpoch also allows brokers to query every topic.
func AuthorizeOffsetForLeaderEpoch() AuthorizeFunc {
	return each(acl.Topic, func(r *kmsg.OffsetForLeaderEpochRequest) *[]kmsg.OffsetForLeaderEpochRequestTopic { return &r.Topics },
		func(r *Permissions, t *kmsg.OffsetForLeaderEpochRequestTopic) bool {
			return r.May(acl.Describe, acl.Topic, t.Topic) || r.MayCluster(acl.ClusterAction)
		})
}

// AuthorizeCreateTopics allows every topic if the caller has Create on the cluster.
func AuthorizeCreateTopics() AuthorizeFunc {
	return each(acl.Topic, func(r *kmsg.CreateTopicsRequest) *[]kmsg.CreateTopicsRequestTopic { return &r.Topics },
		func(r *Permissions, t *kmsg.CreateTopicsRequestTopic) bool {
			return r.May(acl.Create, acl.Topic, t.Topic) || r.MayCluster(acl.Create)
		})
}

// AuthorizeDeleteTopics allows every topic if the caller has Delete on the cluster. It does not
// reveal the name of a topic given by ID to a caller that may not describe the topic.
func AuthorizeDeleteTopics() AuthorizeFunc {
	return authorizeAll(
		each(acl.Topic, func(r *kmsg.DeleteTopicsRequest) *[]string { return &r.TopicNames },
			func(r *Permissions, name *string) bool { return r.mayDelete(*name, kafka.ZeroUUID) }),
		each(acl.Topic, func(r *kmsg.DeleteTopicsRequest) *[]kmsg.DeleteTopicsRequestTopic { return &r.Topics },
			func(r *Permissions, t *kmsg.DeleteTopicsRequestTopic) bool {
				if t.Topic == nil && kafka.UUID(t.TopicID).IsZero() || r.mayDelete(deref(t.Topic), t.TopicID) {
					return true
				}
				if topic := r.img.Topic(t.TopicID); t.Topic == nil && topic != nil && r.May(acl.Describe, acl.Topic, topic.Name) {
					t.Topic = &topic.Name
				}
				return false
			}))
}

// mayDelete reports whether the caller may delete a topic. A topic-level permission also requires
// Describe.
func (r *Permissions) mayDelete(name string, id kafka.UUID) bool {
	return r.MayCluster(acl.Delete) || r.MayTopic(acl.Describe, name, id) && r.MayTopic(acl.Delete, name, id)
}

// GroupOf requires an operation on the group that a request names. The denial has the form of a
// coordinator response.
func GroupOf[R kmsg.Request](op acl.Operation, name func(R) string) AuthorizeFunc {
	return func(r *Permissions, req kmsg.Request) Decision {
		if r.May(op, acl.Group, name(req.(R))) {
			return Decision{}
		}
		r.AuditDenied(req.Key())
		return Decision{Denial: group.Refuse(req, kafka.ErrGroupAuthorizationFailed)}
	}
}

// AuthorizeOffsetCommit requires Read on the group and on each topic.
func AuthorizeOffsetCommit() AuthorizeFunc {
	return authorizeAll(
		GroupOf(acl.Read, func(r *kmsg.OffsetCommitRequest) string { return r.Group }),
		each(acl.Topic, func(r *kmsg.OffsetCommitRequest) *[]kmsg.OffsetCommitRequestTopic { return &r.Topics },
			func(r *Permissions, t *kmsg.OffsetCommitRequestTopic) bool {
				return r.MayTopic(acl.Read, t.Topic, t.TopicID)
			}))
}

// AuthorizeOffsetDelete requires Delete on the group and Read on each topic.
func AuthorizeOffsetDelete() AuthorizeFunc {
	return groupBeforeTopics(
		GroupOf(acl.Delete, func(r *kmsg.OffsetDeleteRequest) string { return r.Group }),
		each(acl.Topic, func(r *kmsg.OffsetDeleteRequest) *[]kmsg.OffsetDeleteRequestTopic { return &r.Topics },
			byName(acl.Read, func(t *kmsg.OffsetDeleteRequestTopic) string { return t.Topic })),
		func(resp *kmsg.OffsetDeleteResponse) int16 { return resp.ErrorCode })
}

// groupBeforeTopics authorizes a group and its topics. It reports an error of the group, such as a
// missing group, in preference to authorization errors for the topics.
func groupBeforeTopics[R kmsg.Response](ofGroup, ofTopics AuthorizeFunc, groupError func(R) int16) AuthorizeFunc {
	return func(r *Permissions, req kmsg.Request) Decision {
		if v := ofGroup(r, req); v.Denial != nil {
			return v
		}
		v := ofTopics(r, req)
		if v.Amend == nil && v.Denial == nil {
			return v
		}
		return Decision{Amend: func(resp kmsg.Response) {
			switch {
			case groupError(resp.(R)) != 0:
			case v.Denial != nil:
				join(resp, v.Denial)
			default:
				v.Amend(resp)
			}
		}}
	}
}

// AuthorizeDescribeGroups requires Describe on each group.
func AuthorizeDescribeGroups() AuthorizeFunc {
	return each(acl.Group, func(r *kmsg.DescribeGroupsRequest) *[]string { return &r.Groups },
		func(r *Permissions, name *string) bool { return r.May(acl.Describe, acl.Group, *name) })
}

// AuthorizeDeleteGroups requires Delete on each group.
func AuthorizeDeleteGroups() AuthorizeFunc {
	return each(acl.Group, func(r *kmsg.DeleteGroupsRequest) *[]string { return &r.Groups },
		func(r *Permissions, name *string) bool { return r.May(acl.Delete, acl.Group, *name) })
}

// AuthorizeListGroups limits the response to the groups that the caller may describe.
func AuthorizeListGroups(r *Permissions, _ kmsg.Request) Decision {
	if r.MayCluster(acl.Describe) {
		return Decision{}
	}
	return Decision{Amend: func(resp kmsg.Response) {
		list := resp.(*kmsg.ListGroupsResponse)
		list.Groups = slices.DeleteFunc(list.Groups, func(g kmsg.ListGroupsResponseGroup) bool { return !r.May(acl.Describe, acl.Group, g.Group) })
	}}
}

// AuthorizeListConfigResources also lets the members of tenants list their own tenants.
func AuthorizeListConfigResources(r *Permissions, req kmsg.Request) Decision {
	onlyTenants := slices.Equal(req.(*kmsg.ListConfigResourcesRequest).ResourceTypes, []int8{tenant.ResourceType})
	if !onlyTenants || r.MayCluster(acl.DescribeConfigs) || !r.isMemberOfAny() {
		return OnCluster(acl.DescribeConfigs)(r, req)
	}
	return Decision{Amend: func(resp kmsg.Response) {
		list := resp.(*kmsg.ListConfigResourcesResponse)
		list.ConfigResources = slices.DeleteFunc(list.ConfigResources, func(c kmsg.ListConfigResourcesResponseConfigResource) bool { return !r.isMember(c.Name) })
	}}
}

// configRight authorizes an operation on a configuration resource. It also returns the ACL resource
// type that it checked.
func configRight(r *Permissions, op acl.Operation, kind kmsg.ConfigResourceType, name string) (bool, acl.ResourceType) {
	switch kind {
	case kmsg.ConfigResourceTypeTopic:
		return r.May(op, acl.Topic, name), acl.Topic
	case kmsg.ConfigResourceTypeGroupConfig:
		return r.May(op, acl.Group, name), acl.Group
	case tenant.ResourceType:
		return r.mayTenant(op, name), acl.Cluster
	}
	return r.MayCluster(op), acl.Cluster
}

// eachConfig is like each, for lists that mix resource types.
func eachConfig[R kmsg.Request, T any](op acl.Operation, list func(R) *[]T, of func(*T) (kmsg.ConfigResourceType, string)) AuthorizeFunc {
	var all []AuthorizeFunc
	for _, t := range []acl.ResourceType{acl.Topic, acl.Group, acl.Cluster} {
		all = append(all, each(t, list, func(r *Permissions, res *T) bool {
			kind, name := of(res)
			may, about := configRight(r, op, kind, name)
			return may || about != t
		}))
	}
	return authorizeAll(all...)
}

// AuthorizeDescribeConfigs requires DescribeConfigs on each resource.
func AuthorizeDescribeConfigs() AuthorizeFunc {
	return eachConfig(acl.DescribeConfigs, func(r *kmsg.DescribeConfigsRequest) *[]kmsg.DescribeConfigsRequestResource { return &r.Resources },
		func(r *kmsg.DescribeConfigsRequestResource) (kmsg.ConfigResourceType, string) {
			return r.ResourceType, r.ResourceName
		})
}

// AuthorizeAlterConfigs requires AlterConfigs on each resource.
func AuthorizeAlterConfigs() AuthorizeFunc {
	return eachConfig(acl.AlterConfigs, func(r *kmsg.AlterConfigsRequest) *[]kmsg.AlterConfigsRequestResource { return &r.Resources },
		func(r *kmsg.AlterConfigsRequestResource) (kmsg.ConfigResourceType, string) {
			return r.ResourceType, r.ResourceName
		})
}

// AuthorizeIncrementalAlterConfigs requires AlterConfigs on each resource.
func AuthorizeIncrementalAlterConfigs() AuthorizeFunc {
	return eachConfig(acl.AlterConfigs, func(r *kmsg.IncrementalAlterConfigsRequest) *[]kmsg.IncrementalAlterConfigsRequestResource {
		return &r.Resources
	},
		func(r *kmsg.IncrementalAlterConfigsRequestResource) (kmsg.ConfigResourceType, string) {
			return r.ResourceType, r.ResourceName
		})
}

// AuthorizeInitProducerID requires an idempotent producer to have IdempotentWrite on the cluster or
// Write on some topic.
func AuthorizeInitProducerID(r *Permissions, req kmsg.Request) Decision {
	id := req.(*kmsg.InitProducerIDRequest).TransactionalID
	switch {
	case id != nil && !r.May(acl.Write, acl.TransactionalID, *id):
		return Decision{Denial: DeniedResponse(req, acl.TransactionalID)}
	case id == nil && !r.MayCluster(acl.IdempotentWrite) && !r.by.AllowedSome(r.who, acl.Write, acl.Topic):
		return Decision{Denial: DeniedResponse(req, acl.Cluster)}
	}
	return Decision{}
}

// AuthorizeOffsetFetch hides the offsets of the topics that the caller may not describe.
func AuthorizeOffsetFetch(r *Permissions, req kmsg.Request) Decision {
	fetch := req.(*kmsg.OffsetFetchRequest)
	if fetch.Version < 8 {
		return authorizeOneOffsetFetch(r, fetch)
	}
	groups := authorizeAll(each(acl.Group, func(r *kmsg.OffsetFetchRequest) *[]kmsg.OffsetFetchRequestGroup { return &r.Groups },
		func(r *Permissions, g *kmsg.OffsetFetchRequestGroup) bool {
			return r.May(acl.Describe, acl.Group, g.Group)
		}))
	v := groups(r, req)
	if v.Denial != nil {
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
			if r.MayTopic(acl.Describe, t.Topic, t.TopicID) {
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
	return Decision{Amend: func(resp kmsg.Response) {
		out := resp.(*kmsg.OffsetFetchResponse)
		for i := range out.Groups {
			g := &out.Groups[i]
			g.Topics = slices.DeleteFunc(g.Topics, func(t kmsg.OffsetFetchResponseGroupTopic) bool { return !r.MayTopic(acl.Describe, t.Topic, t.TopicID) })
			for _, hidden := range rejected {
				if hidden.Group == g.Group && g.ErrorCode == 0 {
					g.Topics = append(g.Topics, deniedOffsets(hidden.Topics)...)
				}
			}
		}
		if v.Amend != nil {
			v.Amend(resp)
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
			p.Partition, p.Offset, p.Metadata, p.ErrorCode = index, -1, new(""), int16(kafka.ErrTopicAuthorizationFailed)
			to.Partitions = append(to.Partitions, p)
		}
		out = append(out, to)
	}
	return out
}

func authorizeOneOffsetFetch(r *Permissions, req *kmsg.OffsetFetchRequest) Decision {
	if !r.May(acl.Describe, acl.Group, req.Group) {
		return Decision{Denial: group.Refuse(req, kafka.ErrGroupAuthorizationFailed)}
	}
	var allowed, rejected []kmsg.OffsetFetchRequestTopic
	for _, t := range req.Topics {
		if r.May(acl.Describe, acl.Topic, t.Topic) {
			allowed = append(allowed, t)
		} else {
			rejected = append(rejected, t)
		}
	}
	if req.Topics != nil {
		req.Topics = orNone(allowed)
	}
	return Decision{Amend: func(resp kmsg.Response) {
		out := resp.(*kmsg.OffsetFetchResponse)
		out.Topics = slices.DeleteFunc(out.Topics, func(t kmsg.OffsetFetchResponseTopic) bool { return !r.May(acl.Describe, acl.Topic, t.Topic) })
		if out.ErrorCode != 0 { // as in the later versions, an error of the group takes precedence
			return
		}
		for _, t := range rejected {
			to := kmsg.NewOffsetFetchResponseTopic()
			to.Topic = t.Topic
			for _, index := range t.Partitions {
				p := kmsg.NewOffsetFetchResponseTopicPartition()
				p.Partition, p.Offset, p.Metadata, p.ErrorCode = index, -1, new(""), int16(kafka.ErrTopicAuthorizationFailed)
				to.Partitions = append(to.Partitions, p)
			}
			out.Topics = append(out.Topics, to)
		}
	}}
}
