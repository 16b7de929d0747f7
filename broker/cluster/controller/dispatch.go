package controller

import (
	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/moldau/moldau/broker/kafka"
	"github.com/moldau/moldau/broker/metadata/metaimage"
	"github.com/moldau/moldau/broker/metadata/metarecord"
	"github.com/moldau/moldau/broker/policy/quota"
)

// dispatch handles one request and returns its records and reply.
func (m *Machine) dispatch(t Times, by *quota.Payer, req kmsg.Request) ([]metarecord.Record, kmsg.Response) {
	switch req := req.(type) {
	case *kmsg.CreateDelegationTokenRequest, *kmsg.RenewDelegationTokenRequest, *kmsg.ExpireDelegationTokenRequest:
		return m.dispatchToken(t, by, req)
	case *kmsg.BrokerHeartbeatRequest:
		return m.heartbeat(t, req)
	case *kmsg.AlterPartitionRequest:
		if metarecord.HasProposal(req) {
			return m.commitProposal(req)
		}
		return m.alterPartition(req)
	case *kmsg.BrokerRegistrationRequest:
		return m.registerBroker(t, req)
	case *kmsg.UnregisterBrokerRequest:
		return m.unregisterBroker(req)
	case *kmsg.ControllerRegistrationRequest:
		return m.registerController(t, req)
	case *kmsg.UnregisterControllerRequest:
		return m.unregisterController(req)
	case *kmsg.AllocateProducerIDsRequest:
		return m.allocateProducerIDs(req)
	case *kmsg.AssignReplicasToDirsRequest:
		return m.assignReplicasToDirs(req)
	case *kmsg.CreateTopicsRequest:
		return m.createTopics(req)
	case *kmsg.DeleteTopicsRequest:
		return m.deleteTopics(req)
	case *kmsg.CreatePartitionsRequest:
		return m.createPartitions(req)
	case *kmsg.IncrementalAlterConfigsRequest:
		return m.incrementalAlterConfigs(req)
	case *kmsg.AlterConfigsRequest:
		return m.alterConfigs(req)
	case *kmsg.ElectLeadersRequest:
		return m.electLeaders(req)
	case *kmsg.UpdateFeaturesRequest:
		return m.updateFeatures(req)
	case *kmsg.AlterPartitionAssignmentsRequest:
		return m.alterPartitionAssignments(req)
	case *kmsg.ListPartitionReassignmentsRequest:
		return m.listPartitionReassignments(req)
	}
	return m.dispatchSecurity(req)
}

// dispatchSecurity handles requests for ACLs, SCRAM credentials and quotas. It accepts them only
// when every node enforces them. Before that, they would give a false sense of protection.
func (m *Machine) dispatchSecurity(req kmsg.Request) ([]metarecord.Record, kmsg.Response) {
	switch req.(type) {
	case *kmsg.CreateACLsRequest, *kmsg.DeleteACLsRequest, *kmsg.AlterUserSCRAMCredentialsRequest, *kmsg.AlterClientQuotasRequest:
		if m.img.Level() < metaimage.LevelSecurity {
			return nil, ErrorReply(req, kafka.ErrUnsupportedVersion, "Not all nodes of the cluster enforce this yet. Upgrade the nodes that run an older version.")
		}
	}
	switch req := req.(type) {
	case *kmsg.CreateACLsRequest:
		return m.createACLs(req)
	case *kmsg.DeleteACLsRequest:
		return m.deleteACLs(req)
	case *kmsg.AlterUserSCRAMCredentialsRequest:
		return m.alterScramCredentials(req)
	case *kmsg.AlterClientQuotasRequest:
		return m.alterClientQuotas(req)
	}
	return nil, nil
}
