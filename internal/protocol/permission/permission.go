// Package permission lists the ACL permissions that each Kafka request requires.
//
// The broker authorizes requests with this table. Services use the same table
// when they send a request for a caller that the cluster cannot authenticate.
//
// The table gives operations and resource types. The code that handles a request
// finds the resource names in it and decides which entries apply. For example,
// Produce requires a permission on a transactional ID only if the request has
// one, and Create on the cluster is an alternative to Create on a topic.
package permission

import (
	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/moldau/moldau/acl"
)

// Permission is an operation on a type of resource. If a request names several
// resources of that type, each resource is authorized separately.
type Permission struct {
	Operation acl.Operation
	Resource  acl.ResourceType
}

// Required returns the permissions that a request can require. The first entry
// is the main one. The list is empty if any authenticated client may send the
// request. The caller must not modify the list.
//
// If the key is not in the table, known is false and the caller must reject the request.
func Required(key kmsg.Key) (list []Permission, known bool) {
	if key < 0 || int(key) >= len(table) {
		return nil, false
	}
	return table[key], table[key] != nil
}

// On returns the first operation that a request requires on a type of resource.
// If there is none, ok is false.
func On(key kmsg.Key, resource acl.ResourceType) (op acl.Operation, ok bool) {
	list, _ := Required(key)
	for _, p := range list {
		if p.Resource == resource {
			return p.Operation, true
		}
	}
	return op, false
}

// table is indexed by API key. A nil row is an unknown request; an empty row
// requires no permission.
var table = [...][]Permission{
	kmsg.Produce:                      {{acl.Write, acl.Topic}, {acl.Write, acl.TransactionalID}},
	kmsg.Fetch:                        {{acl.Read, acl.Topic}, {acl.ClusterAction, acl.Cluster}},
	kmsg.ListOffsets:                  {{acl.Describe, acl.Topic}},
	kmsg.Metadata:                     {{acl.Describe, acl.Topic}, {acl.Create, acl.Topic}},
	kmsg.OffsetCommit:                 {{acl.Read, acl.Group}, {acl.Read, acl.Topic}},
	kmsg.OffsetFetch:                  {{acl.Describe, acl.Group}, {acl.Describe, acl.Topic}},
	kmsg.FindCoordinator:              {{acl.Describe, acl.Group}, {acl.Describe, acl.TransactionalID}, {acl.ClusterAction, acl.Cluster}},
	kmsg.JoinGroup:                    {{acl.Read, acl.Group}},
	kmsg.Heartbeat:                    {{acl.Read, acl.Group}},
	kmsg.LeaveGroup:                   {{acl.Read, acl.Group}},
	kmsg.SyncGroup:                    {{acl.Read, acl.Group}},
	kmsg.DescribeGroups:               {{acl.Describe, acl.Group}},
	kmsg.ListGroups:                   {{acl.Describe, acl.Cluster}, {acl.Describe, acl.Group}},
	kmsg.SASLHandshake:                {},
	kmsg.ApiVersions:                  {},
	kmsg.CreateTopics:                 {{acl.Create, acl.Cluster}, {acl.Create, acl.Topic}},
	kmsg.DeleteTopics:                 {{acl.Delete, acl.Topic}},
	kmsg.DeleteRecords:                {{acl.Delete, acl.Topic}},
	kmsg.InitProducerID:               {{acl.IdempotentWrite, acl.Cluster}, {acl.Write, acl.TransactionalID}},
	kmsg.OffsetForLeaderEpoch:         {{acl.Describe, acl.Topic}, {acl.ClusterAction, acl.Cluster}},
	kmsg.AddPartitionsToTxn:           {{acl.Write, acl.TransactionalID}, {acl.Write, acl.Topic}, {acl.ClusterAction, acl.Cluster}},
	kmsg.AddOffsetsToTxn:              {{acl.Write, acl.TransactionalID}, {acl.Read, acl.Group}},
	kmsg.EndTxn:                       {{acl.Write, acl.TransactionalID}},
	kmsg.WriteTxnMarkers:              {{acl.Alter, acl.Cluster}, {acl.ClusterAction, acl.Cluster}},
	kmsg.TxnOffsetCommit:              {{acl.Write, acl.TransactionalID}, {acl.Read, acl.Group}, {acl.Read, acl.Topic}},
	kmsg.DescribeACLs:                 {{acl.Describe, acl.Cluster}},
	kmsg.CreateACLs:                   {{acl.Alter, acl.Cluster}},
	kmsg.DeleteACLs:                   {{acl.Alter, acl.Cluster}},
	kmsg.DescribeConfigs:              {{acl.DescribeConfigs, acl.Cluster}, {acl.DescribeConfigs, acl.Topic}, {acl.DescribeConfigs, acl.Group}},
	kmsg.AlterConfigs:                 {{acl.AlterConfigs, acl.Cluster}, {acl.AlterConfigs, acl.Topic}, {acl.AlterConfigs, acl.Group}},
	kmsg.AlterReplicaLogDirs:          {{acl.Alter, acl.Cluster}},
	kmsg.DescribeLogDirs:              {{acl.Describe, acl.Cluster}},
	kmsg.SASLAuthenticate:             {},
	kmsg.CreatePartitions:             {{acl.Alter, acl.Topic}},
	kmsg.CreateDelegationToken:        {{acl.CreateTokens, acl.UserResource}},
	kmsg.RenewDelegationToken:         {},
	kmsg.ExpireDelegationToken:        {},
	kmsg.DescribeDelegationToken:      {{acl.Describe, acl.DelegationToken}, {acl.DescribeTokens, acl.UserResource}},
	kmsg.DeleteGroups:                 {{acl.Delete, acl.Group}},
	kmsg.ElectLeaders:                 {{acl.Alter, acl.Cluster}},
	kmsg.IncrementalAlterConfigs:      {{acl.AlterConfigs, acl.Cluster}, {acl.AlterConfigs, acl.Topic}, {acl.AlterConfigs, acl.Group}},
	kmsg.AlterPartitionAssignments:    {{acl.Alter, acl.Cluster}},
	kmsg.ListPartitionReassignments:   {{acl.Describe, acl.Cluster}},
	kmsg.OffsetDelete:                 {{acl.Delete, acl.Group}, {acl.Read, acl.Topic}},
	kmsg.DescribeClientQuotas:         {{acl.DescribeConfigs, acl.Cluster}},
	kmsg.AlterClientQuotas:            {{acl.AlterConfigs, acl.Cluster}},
	kmsg.DescribeUserSCRAMCredentials: {{acl.Describe, acl.Cluster}},
	kmsg.AlterUserSCRAMCredentials:    {{acl.Alter, acl.Cluster}},
	kmsg.DescribeQuorum:               {{acl.Describe, acl.Cluster}},
	kmsg.AlterPartition:               {{acl.ClusterAction, acl.Cluster}},
	kmsg.UpdateFeatures:               {{acl.Alter, acl.Cluster}},
	kmsg.Envelope:                     {{acl.ClusterAction, acl.Cluster}},
	kmsg.FetchSnapshot:                {{acl.ClusterAction, acl.Cluster}},
	kmsg.DescribeCluster:              {},
	kmsg.DescribeProducers:            {{acl.Read, acl.Topic}},
	kmsg.BrokerRegistration:           {{acl.ClusterAction, acl.Cluster}},
	kmsg.BrokerHeartbeat:              {{acl.ClusterAction, acl.Cluster}},
	kmsg.UnregisterBroker:             {{acl.Alter, acl.Cluster}},
	kmsg.DescribeTransactions:         {{acl.Describe, acl.TransactionalID}},
	kmsg.ListTransactions:             {{acl.Describe, acl.TransactionalID}},
	kmsg.AllocateProducerIDs:          {{acl.ClusterAction, acl.Cluster}},
	kmsg.ConsumerGroupHeartbeat:       {{acl.Read, acl.Group}, {acl.Describe, acl.Topic}},
	kmsg.ConsumerGroupDescribe:        {{acl.Describe, acl.Group}, {acl.Describe, acl.Topic}},
	kmsg.ControllerRegistration:       {{acl.ClusterAction, acl.Cluster}},
	kmsg.GetTelemetrySubscriptions:    {},
	kmsg.PushTelemetry:                {},
	kmsg.UnregisterController:         {{acl.Alter, acl.Cluster}},
	kmsg.AssignReplicasToDirs:         {{acl.ClusterAction, acl.Cluster}},
	kmsg.ListConfigResources:          {{acl.DescribeConfigs, acl.Cluster}},
	kmsg.DescribeTopicPartitions:      {{acl.Describe, acl.Topic}},
	kmsg.ShareGroupHeartbeat:          {{acl.Read, acl.Group}, {acl.Describe, acl.Topic}},
	kmsg.ShareGroupDescribe:           {{acl.Describe, acl.Group}, {acl.Describe, acl.Topic}},
	kmsg.ShareFetch:                   {{acl.Read, acl.Group}, {acl.Read, acl.Topic}},
	kmsg.ShareAcknowledge:             {{acl.Read, acl.Group}, {acl.Read, acl.Topic}},
	kmsg.InitializeShareGroupState:    {{acl.ClusterAction, acl.Cluster}},
	kmsg.ReadShareGroupState:          {{acl.ClusterAction, acl.Cluster}},
	kmsg.WriteShareGroupState:         {{acl.ClusterAction, acl.Cluster}},
	kmsg.DeleteShareGroupState:        {{acl.ClusterAction, acl.Cluster}},
	kmsg.ReadShareGroupStateSummary:   {{acl.ClusterAction, acl.Cluster}},
	kmsg.DescribeShareGroupOffsets:    {{acl.Describe, acl.Group}, {acl.Describe, acl.Topic}},
	kmsg.AlterShareGroupOffsets:       {{acl.Read, acl.Group}, {acl.Read, acl.Topic}},
	kmsg.DeleteShareGroupOffsets:      {{acl.Delete, acl.Group}, {acl.Read, acl.Topic}},
	kmsg.AddRaftVoter:                 {{acl.Alter, acl.Cluster}},
	kmsg.RemoveRaftVoter:              {{acl.Alter, acl.Cluster}},

	kmsg.StreamsGroupHeartbeat:                 {{acl.Read, acl.Group}, {acl.Describe, acl.Topic}, {acl.Create, acl.Topic}, {acl.Create, acl.Cluster}},
	kmsg.StreamsGroupDescribe:                  {{acl.Describe, acl.Group}, {acl.Describe, acl.Topic}},
	kmsg.StreamsGroupTopologyDescriptionUpdate: {{acl.Read, acl.Group}},
}
