package service

import (
	"errors"
	"fmt"
	"math"
	"slices"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/moldau/moldau/acl"
	"github.com/moldau/moldau/internal/protocol/permission"
)

// requirement is a permission on a named resource that a request requires.
type requirement struct {
	op   acl.Operation
	on   acl.ResourceType
	name string
}

// requirements returns the permissions that a broker would require of the caller for a request. The
// operations come from package permission; this function finds the resource names. It returns an
// error for requests that services do not send for their callers.
func (d *authorizingConn) requirements(req kmsg.Request) (list []requirement, err error) {
	key := kmsg.Key(req.Key())
	add := func(on acl.ResourceType, names ...string) {
		op, ok := permission.On(key, on)
		if !ok {
			err = fmt.Errorf("no permission on %s is defined for %s requests", on, key.Name())
		}
		for _, name := range names {
			list = append(list, requirement{op, on, name})
		}
	}
	topic := func(name string, id [16]byte) {
		if name, err = d.caller.rules.topic(d.life, name, id); err == nil {
			add(acl.Topic, name)
		}
	}
	if groups, ok := groupsOf(req); ok {
		add(acl.Group, groups...)
		return list, err
	}
	switch r := req.(type) {
	case *kmsg.MetadataRequest: // the response is filtered
		key = kmsg.CreateTopics // for the topics that the request would create
		for _, t := range r.Topics {
			if r.AllowAutoTopicCreation && t.Topic != nil {
				add(acl.Topic, *t.Topic)
			}
		}
	case *kmsg.ListGroupsRequest: // the response is filtered
	case *kmsg.ProduceRequest:
		if r.TransactionID != nil {
			add(acl.TransactionalID, *r.TransactionID)
		}
		for i := 0; i < len(r.Topics) && err == nil; i++ {
			topic(r.Topics[i].Topic, r.Topics[i].TopicID)
		}
	case *kmsg.InitProducerIDRequest: // each Produce request is authorized separately
		if r.TransactionalID != nil {
			add(acl.TransactionalID, *r.TransactionalID)
		}
	case *kmsg.AddPartitionsToTxnRequest:
		if r.Version > 3 {
			return nil, errors.New("only brokers send this version of AddPartitionsToTxn")
		}
		add(acl.TransactionalID, r.TransactionalID)
		for _, t := range r.Topics {
			add(acl.Topic, t.Topic)
		}
	case *kmsg.AddOffsetsToTxnRequest:
		add(acl.TransactionalID, r.TransactionalID)
		add(acl.Group, r.Group)
	case *kmsg.TxnOffsetCommitRequest:
		add(acl.TransactionalID, r.TransactionalID)
		add(acl.Group, r.Group)
		for _, t := range r.Topics {
			add(acl.Topic, t.Topic)
		}
	case *kmsg.EndTxnRequest:
		add(acl.TransactionalID, r.TransactionalID)
	case *kmsg.FetchRequest:
		for i := 0; i < len(r.Topics) && err == nil; i++ {
			topic(r.Topics[i].Topic, r.Topics[i].TopicID)
		}
	case *kmsg.ListOffsetsRequest:
		for _, t := range r.Topics {
			add(acl.Topic, t.Topic)
		}
	case *kmsg.DescribeProducersRequest:
		for _, t := range r.Topics {
			add(acl.Topic, t.Topic)
		}
	case *kmsg.FindCoordinatorRequest:
		on := acl.Group
		if r.CoordinatorType == 1 {
			on = acl.TransactionalID
		}
		if r.Version < 4 {
			r.CoordinatorKeys = []string{r.CoordinatorKey}
		}
		add(on, r.CoordinatorKeys...)
	case *kmsg.DescribeGroupsRequest:
		add(acl.Group, r.Groups...)
	case *kmsg.DeleteGroupsRequest:
		add(acl.Group, r.Groups...)
	case *kmsg.OffsetCommitRequest:
		add(acl.Group, r.Group)
		for i := 0; i < len(r.Topics) && err == nil; i++ {
			topic(r.Topics[i].Topic, r.Topics[i].TopicID)
		}
	case *kmsg.OffsetDeleteRequest:
		add(acl.Group, r.Group)
		for _, t := range r.Topics {
			add(acl.Topic, t.Topic)
		}
	case *kmsg.AlterShareGroupOffsetsRequest:
		add(acl.Group, r.GroupID)
		for _, t := range r.Topics {
			add(acl.Topic, t.Topic)
		}
	case *kmsg.DeleteShareGroupOffsetsRequest:
		add(acl.Group, r.GroupID)
		for _, t := range r.Topics {
			add(acl.Topic, t.Topic)
		}
	case *kmsg.CreateTopicsRequest:
		for _, t := range r.Topics {
			add(acl.Topic, t.Topic)
		}
	case *kmsg.DeleteTopicsRequest:
		add(acl.Topic, r.TopicNames...)
		for i := 0; i < len(r.Topics) && err == nil; i++ {
			topic(textOf(r.Topics[i].Topic), r.Topics[i].TopicID)
		}
	case *kmsg.DeleteRecordsRequest:
		for _, t := range r.Topics {
			add(acl.Topic, t.Topic)
		}
	case *kmsg.CreatePartitionsRequest:
		for _, t := range r.Topics {
			add(acl.Topic, t.Topic)
		}
	case *kmsg.DescribeClusterRequest:
		return describeClusterRequirements(r)
	case *kmsg.DescribeConfigsRequest:
		for _, res := range r.Resources {
			add(configResource(res.ResourceType, res.ResourceName))
		}
	case *kmsg.IncrementalAlterConfigsRequest:
		for _, res := range r.Resources {
			add(configResource(res.ResourceType, res.ResourceName))
		}
	case *kmsg.DescribeACLsRequest, *kmsg.DescribeLogDirsRequest, *kmsg.ListPartitionReassignmentsRequest, *kmsg.DescribeUserSCRAMCredentialsRequest,
		*kmsg.DescribeQuorumRequest, *kmsg.CreateACLsRequest, *kmsg.DeleteACLsRequest, *kmsg.AlterPartitionAssignmentsRequest, *kmsg.ElectLeadersRequest,
		*kmsg.AlterUserSCRAMCredentialsRequest, *kmsg.DescribeClientQuotasRequest, *kmsg.AlterClientQuotasRequest, *kmsg.ListConfigResourcesRequest:
		add(acl.Cluster, acl.ClusterName)
	default:
		err = fmt.Errorf("%s requests cannot be sent on behalf of a caller", kmsg.NameForKey(req.Key()))
	}
	return list, err
}

func textOf(s *string) string {
	if s == nil {
		return ""
	}
	return *s
}

// configResource returns the ACL resource that protects a configuration. The cluster resource
// protects broker configurations.
func configResource(kind kmsg.ConfigResourceType, name string) (acl.ResourceType, string) {
	switch kind {
	case kmsg.ConfigResourceTypeTopic:
		return acl.Topic, name
	case kmsg.ConfigResourceTypeGroupConfig:
		return acl.Group, name
	}
	return acl.Cluster, acl.ClusterName
}

// authorizer evaluates the ACLs for one caller.
type authorizer struct {
	rules *acl.Authorizer
	who   acl.Caller
}

// allows reports whether the caller meets a requirement. Create on the cluster allows the creation
// of any topic.
func (j *authorizer) allows(n requirement) bool {
	return j.rules.Allowed(j.who, n.op, n.on, n.name) ||
		n.op == acl.Create && n.on == acl.Topic && j.rules.Allowed(j.who, acl.Create, acl.Cluster, acl.ClusterName)
}

// operations returns the caller's authorized operations on a resource, if the request asked for
// them.
func (j *authorizer) operations(given int32, on acl.ResourceType, name string) int32 {
	if given == math.MinInt32 {
		return given
	}
	return j.rules.Operations(j.who, on, name)
}

// deniedProduceResponse returns the response to a Produce request that is denied in whole or in
// part. Allowed topics get a retriable error, so the client sends them again.
func deniedProduceResponse(req *kmsg.ProduceRequest, requirements []requirement, j *authorizer) kmsg.Response {
	resp := req.ResponseKind().(*kmsg.ProduceResponse)
	topics := requirements[len(requirements)-len(req.Topics):] // one per topic, after the requirement for the transactional ID
	for i, t := range req.Topics {
		code := kerr.NotLeaderForPartition.Code
		if !j.allows(topics[i]) {
			code = kerr.TopicAuthorizationFailed.Code
		} else if len(requirements) > len(topics) && !j.allows(requirements[0]) {
			code = kerr.TransactionalIDAuthorizationFailed.Code
		}
		of := kmsg.NewProduceResponseTopic()
		of.Topic, of.TopicID = t.Topic, t.TopicID
		for _, p := range t.Partitions {
			one := kmsg.NewProduceResponseTopicPartition()
			one.Partition, one.ErrorCode = p.Partition, code
			of.Partitions = append(of.Partitions, one)
		}
		resp.Topics = append(resp.Topics, of)
	}
	return resp
}

// filter removes the entries that the caller may not see from a response. As on a broker, a topic
// that was requested by name gets an authorization error instead.
func filter(req kmsg.Request, resp kmsg.Response, j *authorizer) {
	switch r := resp.(type) {
	case *kmsg.MetadataResponse:
		requested := req.(*kmsg.MetadataRequest).Topics
		seen := r.Topics[:0]
		for _, t := range r.Topics {
			switch name := textOf(t.Topic); {
			case t.Topic == nil || j.rules.Allowed(j.who, acl.Describe, acl.Topic, name):
				t.AuthorizedOperations = j.operations(t.AuthorizedOperations, acl.Topic, name)
				seen = append(seen, t)
			case requested != nil:
				hidden := kmsg.NewMetadataResponseTopic()
				hidden.TopicID, hidden.ErrorCode = t.TopicID, kerr.UnknownTopicID.Code
				if slices.ContainsFunc(requested, func(a kmsg.MetadataRequestTopic) bool { return textOf(a.Topic) == name }) {
					hidden.Topic, hidden.TopicID, hidden.ErrorCode = t.Topic, [16]byte{}, kerr.TopicAuthorizationFailed.Code
				}
				seen = append(seen, hidden)
			}
		}
		r.Topics = seen
		r.AuthorizedOperations = j.operations(r.AuthorizedOperations, acl.Cluster, acl.ClusterName)
	case *kmsg.ListGroupsResponse:
		seen := r.Groups[:0]
		for _, g := range r.Groups {
			if j.rules.Allowed(j.who, acl.Describe, acl.Group, g.Group) {
				seen = append(seen, g)
			}
		}
		r.Groups = seen
	case *kmsg.DescribeShareGroupOffsetsResponse:
		hidden := func(t kmsg.DescribeShareGroupOffsetsResponseGroupTopic) bool {
			return !j.rules.Allowed(j.who, acl.Describe, acl.Topic, t.Topic)
		}
		for i := range r.Groups {
			r.Groups[i].Topics = slices.DeleteFunc(r.Groups[i].Topics, hidden)
		}
	}
}
