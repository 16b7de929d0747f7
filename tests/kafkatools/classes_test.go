package kafkatools

const toolsPackage = "org.apache.kafka.tools."

// mainClasses maps the name of each of Kafka's scripts to the class that it runs.
var mainClasses = map[string]string{
	"kafka-acls":                      toolsPackage + "AclCommand",
	"kafka-broker-api-versions":       toolsPackage + "BrokerApiVersionsCommand",
	"kafka-client-metrics":            toolsPackage + "ClientMetricsCommand",
	"kafka-cluster":                   toolsPackage + "ClusterTool",
	"kafka-configs":                   "kafka.admin.ConfigCommand",
	"kafka-console-consumer":          toolsPackage + "consumer.ConsoleConsumer",
	"kafka-console-producer":          toolsPackage + "ConsoleProducer",
	"kafka-console-share-consumer":    toolsPackage + "consumer.ConsoleShareConsumer",
	"kafka-consumer-groups":           toolsPackage + "consumer.group.ConsumerGroupCommand",
	"kafka-consumer-perf-test":        toolsPackage + "ConsumerPerformance",
	"kafka-delegation-tokens":         toolsPackage + "DelegationTokenCommand",
	"kafka-delete-records":            toolsPackage + "DeleteRecordsCommand",
	"kafka-dump-log":                  toolsPackage + "DumpLogSegments",
	"kafka-e2e-latency":               toolsPackage + "EndToEndLatency",
	"kafka-features":                  toolsPackage + "FeatureCommand",
	"kafka-get-offsets":               toolsPackage + "GetOffsetShell",
	"kafka-groups":                    toolsPackage + "GroupsCommand",
	"kafka-leader-election":           toolsPackage + "LeaderElectionCommand",
	"kafka-log-dirs":                  toolsPackage + "LogDirsCommand",
	"kafka-metadata-quorum":           toolsPackage + "MetadataQuorumCommand",
	"kafka-metadata-shell":            "org.apache.kafka.shell.MetadataShell",
	"kafka-producer-perf-test":        toolsPackage + "ProducerPerformance",
	"kafka-reassign-partitions":       toolsPackage + "reassign.ReassignPartitionsCommand",
	"kafka-share-consumer-perf-test":  toolsPackage + "ShareConsumerPerformance",
	"kafka-share-groups":              toolsPackage + "consumer.group.ShareGroupCommand",
	"kafka-storage":                   "kafka.tools.StorageTool",
	"kafka-streams-application-reset": toolsPackage + "StreamsResetter",
	"kafka-streams-groups":            toolsPackage + "streams.StreamsGroupCommand",
	"kafka-topics":                    toolsPackage + "TopicCommand",
	"kafka-transactions":              toolsPackage + "TransactionsCommand",
	"kafka-verifiable-consumer":       toolsPackage + "VerifiableConsumer",
	"kafka-verifiable-producer":       toolsPackage + "VerifiableProducer",
}
