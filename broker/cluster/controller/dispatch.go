package controller

import (
	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/moldau/moldau/broker/metadata/metarecord"
	"github.com/moldau/moldau/broker/policy/quota"
)

// dispatch handles one request and returns its records and reply.
func (m *Machine) dispatch(t Times, by *quota.Payer, req kmsg.Request) ([]metarecord.Record, kmsg.Response) {
	switch req := req.(type) {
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
	case *kmsg.ListPartitionReassignmentsRequest:
		return m.listPartitionReassignments(req)
	}
	if m.img.Outdated() {
		return nil, m.rejectOutdated(req)
	}
	return m.dispatchAdmin(t, by, req)
}

// dispatchAdmin handles the requests with which clients change the metadata.
func (m *Machine) dispatchAdmin(t Times, by *quota.Payer, req kmsg.Request) ([]metarecord.Record, kmsg.Response) {
	switch req := req.(type) {
	case *kmsg.CreateDelegationTokenRequest, *kmsg.RenewDelegationTokenRequest, *kmsg.ExpireDelegationTokenRequest:
		return m.dispatchToken(t, by, req)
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
