package config

// The supported non-empty values of replica.selector.class.
const (
	RackAwareSelector = "org.apache.kafka.common.replica.RackAwareReplicaSelector"
	LeaderSelector    = "org.apache.kafka.common.replica.LeaderSelector"
)

// replicaEntries returns the properties for replication and topic creation.
func replicaEntries() []Entry {
	return []Entry{
		{Name: "alter.log.dirs.replication.quota.window.num", Type: Int, Scope: ScopeBroker, Default: value("11"), Valid: atLeast{1}, Importance: Low, Support: Ignored, Why: whyQuotas,
			Doc: "The number of samples retained for the quota on moves between log directories."},
		{Name: "alter.log.dirs.replication.quota.window.size.seconds", Type: Int, Scope: ScopeBroker, Default: value("1"), Valid: atLeast{1}, Importance: Low, Support: Ignored, Why: whyQuotas,
			Doc: "The duration of each sample for the quota on moves between log directories."},
		{Name: "auto.create.topics.enable", Type: Boolean, Scope: ScopeBroker, Default: value("true"), Importance: High,
			Doc: "Whether a topic is created automatically when a client first requests its metadata."},
		{Name: "auto.leader.rebalance.enable", Type: Boolean, Scope: ScopeBroker, Default: value("true"), Importance: High,
			Doc: "Whether partition leadership automatically returns to the preferred replica."},
		{Name: "default.replication.factor", Type: Int, Scope: ScopeBroker, Importance: Medium,
			Kafka: kafkaDefault("1"), Reason: "If unset, the value is min(3, registered brokers), so that data is replicated whenever possible.",
			Doc: "The replication factor of topics that are created without an explicit one."},
		{Name: "delete.topic.enable", Type: Boolean, Scope: ScopeBroker, Default: value("true"), Importance: High,
			Doc: "Whether topics can be deleted."},
		{Name: "fetch.max.bytes", Type: Int, Scope: ScopeBroker, Default: value("57671680"), Valid: atLeast{1024}, Importance: Medium,
			Doc: "The maximum number of bytes returned for a fetch request."},
		{Name: "fetch.purgatory.purge.interval.requests", Type: Int, Scope: ScopeBroker, Default: value("1000"), Importance: Medium, Support: Ignored, Why: whyPurgatory,
			Doc: "The purge interval of the fetch purgatory, in requests."},
		{Name: "leader.imbalance.check.interval.seconds", Type: Long, Scope: ScopeBroker, Default: value("300"), Valid: atLeast{1}, Importance: High,
			Doc: "The interval between checks for partitions that are not led by their preferred replica."},
		{Name: "max.incremental.fetch.session.cache.slots", Type: Int, Scope: ScopeBroker, Default: value("1000"), Valid: atLeast{0}, Importance: Medium,
			Doc: "The maximum number of incremental fetch sessions that the broker caches."},
		{Name: "max.request.partition.size.limit", Type: Int, Scope: ScopeBroker, Default: value("2000"), Valid: atLeast{1}, Importance: Medium,
			Doc: "The maximum number of partitions in a DescribeTopicPartitions response."},
		{Name: "min.insync.replicas", Type: Int, Scope: ScopeBroker, Valid: atLeast{1}, Dynamic: Cluster, Importance: High,
			Kafka: kafkaDefault("1"), Reason: "If unset, the value is a majority of the topic's replicas, or 1 if there are two replicas. It is stored when the topic is created.",
			Doc: "The minimum number of in-sync replicas required for a write with acks=all. Topics can override it with min.insync.replicas. A static value applies only to topics created after it is set."},
		{Name: "num.partitions", Type: Int, Scope: ScopeBroker, Default: value("1"), Valid: atLeast{1}, Importance: Medium,
			Doc: "The number of partitions of topics that are created without an explicit count."},
		{Name: "num.replica.alter.log.dirs.threads", Type: Int, Scope: ScopeBroker, Importance: High,
			Doc: "The number of replicas that are copied between log directories concurrently. The default is the number of log directories."},
		{Name: "num.replica.fetchers", Type: Int, Scope: ScopeBroker, Default: value("1"), Valid: atLeast{1}, Dynamic: Cluster, Importance: High, Support: Ignored, Why: whyFetchers,
			Doc: "The number of fetcher threads that replicate from each leader broker."},
		{Name: "replica.fetch.backoff.ms", Type: Int, Scope: ScopeBroker, Default: value("1000"), Valid: atLeast{0}, Importance: Medium,
			Doc: "How long a follower waits after a failed fetch."},
		{Name: "replica.fetch.max.bytes", Type: Int, Scope: ScopeBroker, Default: value("1048576"), Valid: atLeast{0}, Importance: Medium,
			Doc: "The number of bytes per partition that a follower requests in one fetch."},
		{Name: "replica.fetch.min.bytes", Type: Int, Scope: ScopeBroker, Default: value("1"), Importance: High,
			Doc: "The minimum number of bytes that a follower's fetch waits for."},
		{Name: "replica.fetch.response.max.bytes", Type: Int, Scope: ScopeBroker, Default: value("10485760"), Valid: atLeast{0}, Importance: Medium,
			Doc: "The maximum total size of the response to a follower's fetch. " +
				"Unless it is set, a small memory limit of the process lowers it."},
		{Name: "replica.fetch.wait.max.ms", Type: Int, Scope: ScopeBroker, Default: value("500"), Importance: High,
			Doc: "The maximum time that a follower's fetch waits for new data."},
		{Name: "replica.high.watermark.checkpoint.interval.ms", Type: Long, Scope: ScopeBroker, Default: value("5000"), Importance: High,
			Doc: "The interval between updates of the high watermark checkpoint."},
		{Name: "replica.lag.time.max.ms", Type: Long, Scope: ScopeBroker, Default: value("5000"), Importance: High,
			Kafka: kafkaDefault("30000"), Reason: "A lagging replica delays writes with acks=all for this long.",
			Doc: "The maximum time that a follower may lag behind the leader. By the end of this time the " +
				"follower has been removed from the ISR, and writes no longer wait for it. " +
				"Unless this property is set, a follower may lag three times as long if the ISR would be smaller " +
				"than min.insync.replicas without it."},
		{Name: "replica.selector.class", Type: String, Scope: ScopeBroker, Importance: Medium,
			Doc: "The policy that selects the replica that a consumer fetches from. Kafka's RackAwareReplicaSelector matches client.rack against broker.rack. Kafka's LeaderSelector, or no value, selects the leader. Other classes are not supported."},
		{Name: "replica.socket.receive.buffer.bytes", Type: Int, Scope: ScopeBroker, Default: value("65536"), Importance: High, Support: Ignored, Why: whyBuffers,
			Doc: "The socket receive buffer size for replication."},
		{Name: "replica.socket.timeout.ms", Type: Int, Scope: ScopeBroker, Default: value("3000"), Importance: High,
			Kafka: kafkaDefault("30000"), Reason: "Failover is faster. The timeout applies to inactivity, not to the duration of a response.",
			Doc: "The socket timeout for a follower's requests to the leader."},
		{Name: "replication.quota.window.num", Type: Int, Scope: ScopeBroker, Default: value("11"), Valid: atLeast{1}, Importance: Low, Support: Ignored, Why: whyQuotas,
			Doc: "The number of samples retained for replication quotas."},
		{Name: "replication.quota.window.size.seconds", Type: Int, Scope: ScopeBroker, Default: value("1"), Valid: atLeast{1}, Importance: Low, Support: Ignored, Why: whyQuotas,
			Doc: "The duration of each sample for replication quotas."},
		{Name: "unclean.leader.election.enable", Type: Boolean, Scope: ScopeBroker, Default: value("false"), Dynamic: Cluster, Importance: High,
			Doc: "Whether a replica outside the ISR can be elected leader as a last resort, which can lose data. Topics can override it with unclean.leader.election.enable."},
		{Name: "unclean.leader.election.interval.ms", Type: Long, Scope: ScopeBroker, Default: value("300000"), Valid: atLeast{1}, Importance: Medium, Support: Ignored, Why: whyInternal, Internal: true,
			Doc: "Internal to Apache Kafka."},
	}
}
