package adminclient

import (
	"fmt"
	"strings"
	"unicode"
)

// API describes a request type as the Java client of Kafka 4.3 knows it.
type API struct {
	Name           string
	Oldest, Newest int16
	// ForClients is true if brokers offer the request to clients.
	ForClients bool
}

// APIs returns the request types, indexed by API key.
func APIs() []API {
	return []API{
		{"Produce", 3, 13, true},
		{"Fetch", 4, 18, true},
		{"ListOffsets", 1, 11, true},
		{"Metadata", 0, 13, true},
		{"LeaderAndIsr", 0, -1, false},
		{"StopReplica", 0, -1, false},
		{"UpdateMetadata", 0, -1, false},
		{"ControlledShutdown", 0, -1, false},
		{"OffsetCommit", 2, 10, true},
		{"OffsetFetch", 1, 10, true},
		{"FindCoordinator", 0, 6, true},
		{"JoinGroup", 0, 9, true},
		{"Heartbeat", 0, 4, true},
		{"LeaveGroup", 0, 5, true},
		{"SyncGroup", 0, 5, true},
		{"DescribeGroups", 0, 6, true},
		{"ListGroups", 0, 5, true},
		{"SaslHandshake", 0, 1, true},
		{"ApiVersions", 0, 4, true},
		{"CreateTopics", 2, 7, true},
		{"DeleteTopics", 1, 6, true},
		{"DeleteRecords", 0, 2, true},
		{"InitProducerId", 0, 6, true},
		{"OffsetForLeaderEpoch", 2, 4, true},
		{"AddPartitionsToTxn", 0, 5, true},
		{"AddOffsetsToTxn", 0, 4, true},
		{"EndTxn", 0, 5, true},
		{"WriteTxnMarkers", 1, 2, true},
		{"TxnOffsetCommit", 0, 5, true},
		{"DescribeAcls", 1, 3, true},
		{"CreateAcls", 1, 3, true},
		{"DeleteAcls", 1, 3, true},
		{"DescribeConfigs", 1, 4, true},
		{"AlterConfigs", 0, 2, true},
		{"AlterReplicaLogDirs", 1, 2, true},
		{"DescribeLogDirs", 1, 5, true},
		{"SaslAuthenticate", 0, 2, true},
		{"CreatePartitions", 0, 3, true},
		{"CreateDelegationToken", 1, 3, true},
		{"RenewDelegationToken", 1, 2, true},
		{"ExpireDelegationToken", 1, 2, true},
		{"DescribeDelegationToken", 1, 3, true},
		{"DeleteGroups", 0, 2, true},
		{"ElectLeaders", 0, 2, true},
		{"IncrementalAlterConfigs", 0, 1, true},
		{"AlterPartitionReassignments", 0, 1, true},
		{"ListPartitionReassignments", 0, 0, true},
		{"OffsetDelete", 0, 0, true},
		{"DescribeClientQuotas", 0, 1, true},
		{"AlterClientQuotas", 0, 1, true},
		{"DescribeUserScramCredentials", 0, 0, true},
		{"AlterUserScramCredentials", 0, 0, true},
		{"Vote", 0, 2, false},
		{"BeginQuorumEpoch", 0, 1, false},
		{"EndQuorumEpoch", 0, 1, false},
		{"DescribeQuorum", 0, 2, true},
		{"AlterPartition", 2, 3, false},
		{"UpdateFeatures", 0, 2, true},
		{"Envelope", 0, 0, false},
		{"FetchSnapshot", 0, 1, false},
		{"DescribeCluster", 0, 2, true},
		{"DescribeProducers", 0, 0, true},
		{"BrokerRegistration", 0, 4, false},
		{"BrokerHeartbeat", 0, 2, false},
		{"UnregisterBroker", 0, 0, true},
		{"DescribeTransactions", 0, 0, true},
		{"ListTransactions", 0, 2, true},
		{"AllocateProducerIds", 0, 0, false},
		{"ConsumerGroupHeartbeat", 0, 1, true},
		{"ConsumerGroupDescribe", 0, 1, true},
		{"ControllerRegistration", 0, 0, false},
		{"GetTelemetrySubscriptions", 0, 0, true},
		{"PushTelemetry", 0, 0, true},
		{"AssignReplicasToDirs", 0, 0, false},
		{"ListConfigResources", 0, 1, true},
		{"DescribeTopicPartitions", 0, 0, true},
		{"ShareGroupHeartbeat", 1, 1, true},
		{"ShareGroupDescribe", 1, 1, true},
		{"ShareFetch", 1, 2, true},
		{"ShareAcknowledge", 1, 2, true},
		{"AddRaftVoter", 0, 1, true},
		{"RemoveRaftVoter", 0, 0, true},
		{"UpdateRaftVoter", 0, 0, false},
		{"InitializeShareGroupState", 0, 0, true},
		{"ReadShareGroupState", 0, 0, true},
		{"WriteShareGroupState", 0, 1, true},
		{"DeleteShareGroupState", 0, 0, true},
		{"ReadShareGroupStateSummary", 0, 1, true},
		{"StreamsGroupHeartbeat", 0, 0, true},
		{"StreamsGroupDescribe", 0, 0, true},
		{"DescribeShareGroupOffsets", 0, 1, true},
		{"AlterShareGroupOffsets", 0, 0, true},
		{"DeleteShareGroupOffsets", 0, 0, true},
	}
}

// constantName returns the name of an API key in Kafka's error messages, such as DESCRIBE_CONFIGS.
func constantName(key int16) string {
	apis := APIs()
	if int(key) >= len(apis) {
		return fmt.Sprint("API key ", key)
	}
	var b strings.Builder
	for i, r := range apis[key].Name {
		if i > 0 && unicode.IsUpper(r) {
			b.WriteByte('_')
		}
		b.WriteRune(unicode.ToUpper(r))
	}
	return b.String()
}
