package config

import "github.com/moldau/moldau/internal/protocol/ownership"

// moldauEntries returns the properties that Kafka does not have.
func moldauEntries() []Entry {
	return []Entry{
		mixedEntry(),
		{Name: "moldau.durability", Type: String, Scope: ScopeTopic, Default: value("sync"), Valid: oneOf{"sync", "os"}, Importance: High,
			Synonyms: []Synonym{{"moldau.durability", 1}},
			Doc:      "When a write is acknowledged. With sync, the write is on stable storage. With os, it is in the operating system's page cache, as in Kafka. The value cannot be changed after the topic is created."},
		{Name: ownership.ReplicasProperty, Type: Int, Scope: ScopeTopic, Default: value("0"), Valid: atLeast{0}, Dynamic: Cluster, Importance: Low,
			Doc: "The number of replicas up to which the controller raises the topic as brokers join. It rejects reassignments below that number. With 0, it does neither. Services set it on their own topics, unless it is set."},
		{Name: "moldau.durability", Type: String, Scope: ScopeBroker, Default: value("sync"), Valid: oneOf{"sync", "os"}, Importance: High,
			Doc: "The default durability of new topics. With sync, writes are acknowledged when they are on stable storage. With os, they are acknowledged when they are in the page cache, as in Kafka."},
		{Name: "moldau.compression.validate", Type: Boolean, Scope: ScopeTopic, Default: value("true"), Dynamic: Cluster, Importance: Low,
			Doc: "Whether the leader decompresses each produced batch to validate its records, as Kafka does. With false, it checks only the header and the checksum, so a faulty producer can store a batch that consumers cannot read. The leader still validates the records for compacted topics, for recompression, for max.decompressed.message.bytes, and if the timestamps in the header are missing or out of range."},
		{Name: "moldau.transaction.state.durability", Type: String, Scope: ScopeBroker, Default: value("sync"), Valid: oneOf{"sync", "os"}, Importance: Low,
			Doc: "The moldau.durability value used to create __transaction_state. With os, commits do not wait for the disk, and a power failure can undo all or part of a committed transaction, even in topics that use sync."},
		{Name: "moldau.broker.disconnect.grace.ms", Type: Int, Scope: ScopeBroker, Default: value("100"), Valid: between{0, 60_000}, Importance: Low,
			Doc: "How long the controller waits to receive a heartbeat from a broker whose connection has closed. After this time it fences the broker without waiting for the session timeout."},
		{Name: "moldau.broker.cutoff.enable", Type: Boolean, Scope: ScopeBroker, Default: value("true"), Importance: Low,
			Doc: "Whether a broker without a controller stops naming leaders and accepting writes for " +
				"replicated partitions, if another broker has a controller or most do not respond."},
		{Name: "moldau.clock.difference.max.ms", Type: Long, Scope: ScopeBroker, Default: value("600000"), Valid: atLeast{1000}, Importance: Low,
			Doc: "The maximum difference between a node's wall clock and the cluster's median time. A node that exceeds it reports the skew and suspends time-based expiration."},
		{Name: "moldau.disk.stall.ms", Type: Int, Scope: ScopeBroker, Default: value("1000"), Valid: between{10, 600_000}, Importance: Medium,
			Doc: "How long a disk operation may block before the node reports the log directory as stalled and places no new replicas in it. An active controller with a stalled metadata log resigns."},
		{Name: "moldau.upgrade.absent.nodes", Type: List, Scope: ScopeBroker, Default: value(""), Importance: Low,
			Doc: "The IDs of stopped nodes that must not delay the upgrade of a cluster below level 4. Set it on " +
				"all controllers. Such a node stays registered, and can return only with version 0.5.0 or later."},
		{Name: "moldau.demotion.enable", Type: Boolean, Scope: ScopeBroker, Default: value("true"), Dynamic: Cluster, Importance: Medium,
			Doc: "Whether the controller may demote this broker while it keeps failing, or while its disk or " +
				"network is much slower than its peers'. A demoted broker gives up its leaderships and leaves " +
				"the ISRs that can spare it. Setting this to false ends a demotion."},
		{Name: "moldau.disk.direct", Type: Boolean, Scope: ScopeBroker, Default: value("true"), Importance: Low,
			Doc: "Whether the journal and busy partitions bypass the page cache on ext4 and XFS. With false, and on other file systems, all writes use the page cache, which needs more CPU time. The guarantees are the same."},
		{Name: "moldau.disk.tail.bytes", Type: Long, Scope: ScopeBroker, Default: value("134217728"), Valid: atLeast{0}, Importance: Medium,
			Doc: "The maximum memory for the newest records of busy partitions, which are written to their segments in large pieces. Each partition that receives more than 512 KiB per second needs 1 MiB. A sixteenth is for slower partitions with at least 16 small appends per second, which need 64 KiB each. Other partitions use the page cache. Unless it is set, it is at most a sixteenth of the memory limit of the process."},
		{Name: "moldau.replica.stream.window.bytes", Type: Int, Scope: ScopeBroker, Default: value("16777216"), Valid: atLeast{0}, Importance: Low,
			Doc: "How many bytes a leader may send to one of this broker's log directories without a request, " +
				"before the broker reports them as stored. With 0, the broker requests all records, " +
				"which needs more CPU time and never uses the object store. The guarantees are the same. " +
				"Unless it is set, a small memory limit of the process lowers it."},
		{Name: "moldau.audit.file", Type: String, Scope: ScopeBroker, Default: value(""), Importance: Medium,
			Doc: "The audit log file, which records changes and denied requests with their principals as JSON lines. Verify it with 'moldau audit verify'. An empty value disables the audit log."},
		{Name: "moldau.audit.topic", Type: String, Scope: ScopeBroker, Default: value(""), Importance: Medium,
			Doc: "The topic to which brokers copy moldau.audit.file, for use with 'moldau audit verify --topic'. An empty value disables the copy."},
		{Name: "moldau.first.user", Type: String, Scope: ScopeBroker, Default: value(""), Importance: Medium,
			Doc: "The user to create if the cluster has never had a SCRAM user, like --first-user. " +
				"List it in super.users."},
		{Name: "moldau.first.user.password", Type: Password, Scope: ScopeBroker, Importance: Medium, Sensitive: true,
			Doc: "The initial password of moldau.first.user. It does not change the password of an existing user."},
		{Name: "moldau.encryption.key", Type: List, Scope: ScopeBroker, Default: value(""), Importance: Medium, Protects: true,
			Doc: "The master key for encryption at rest: file:///PATH, vault://HOST:PORT/MOUNT/KEY, awskms:///KEY, gcpkms://KEY or azurekeyvault://HOST/keys/KEY. If several are listed, the first protects new keys and the others only open older keys. An empty value leaves the data unencrypted."},
		{Name: "moldau.http.listen", Type: String, Scope: ScopeBroker, Default: value("127.0.0.1:9644"), Importance: Medium,
			Doc: "The address of the HTTP server for /metrics, /healthz, /readyz and /debug/pprof. An empty value disables the server."},
		{Name: "moldau.http.diagnostics", Type: String, Scope: ScopeBroker, Default: value("network"), Valid: oneOf{"network", "local", "none"}, Importance: Medium, Protects: true,
			Doc: "Which HTTP clients may read the profiles and slow requests below /debug. With network, clients on " +
				"every host. With local, only clients on the node's own host. With none, no client. A node with " +
				"authentication or an authorizer also requires a token of moldau.http.metrics.token.file."},
		{Name: "moldau.http.metrics.public", Type: Boolean, Scope: ScopeBroker, Default: value("false"),
			Importance: Medium, Protects: true,
			Doc: "Whether scrapes without a token receive the metrics that name topics, groups and users, although " +
				"the node has authentication, an authorizer or a token file."},
		{Name: "moldau.http.metrics.token.file", Type: String, Scope: ScopeBroker, Default: value(""), Importance: Medium, Protects: true,
			Doc: "A file with the bearer tokens that may read /metrics, one per line. The node's services accept " +
				"them too. A change of the file applies immediately. With an empty value, a node with " +
				"authentication or an authorizer serves totals without names, and any other node serves all metrics."},
		{Name: "moldau.http.tls.listener", Type: String, Scope: ScopeBroker, Default: value(""), Importance: Medium, Protects: true,
			Doc: "The TLS listener whose certificate the HTTP server uses for HTTPS. The server requests no client certificate. An empty value selects plain HTTP."},
		{Name: "moldau.controller.plaintext", Type: String, Scope: ScopeBroker, Default: value("never"), Valid: oneOf{"never", "accept", "connect"}, Importance: Low,
			Doc: "Allows plaintext controller connections during a rolling migration to TLS. With accept, the TLS controller listener also accepts plaintext connections. With connect, this node also connects to controllers in plaintext."},
		{Name: "moldau.password.accounts.exclusive", Type: Boolean, Scope: ScopeBroker, Default: value("true"), Importance: Low,
			Doc: "Whether the accounts of nodes, services and the operator reject the OAuth tokens, Kerberos tickets and certificates that they do not use themselves."},
		{Name: "moldau.inter.broker.listeners.too", Type: List, Scope: ScopeBroker, Default: value(""), Importance: Low,
			Doc: "Additional listeners that accept inter-broker connections. List the old and the new listener during a rolling change of inter.broker.listener.name."},
		{Name: "moldau.log.format", Type: String, Scope: ScopeBroker, Default: value("text"), Valid: oneOf{"text", "json"}, Importance: Low,
			Doc: "The format of the log that the node writes to standard error."},
		{Name: "moldau.log.level", Type: String, Scope: ScopeBroker, Default: value("info"), Valid: oneOfFold{"debug", "info", "warn", "error"}, Importance: Low,
			Doc: "The minimum severity of messages that are logged."},
		{Name: "moldau.profiling.enable", Type: Boolean, Scope: ScopeBroker, Default: value("false"), Importance: Medium,
			Doc: "Whether the node and its services keep the CPU and allocation profiles of the last hour in memory. The console shows them to users who may describe the cluster."},
		{Name: "moldau.pyroscope.password", Type: Password, Scope: ScopeBroker, Importance: Low, Sensitive: true,
			Doc: "The password for basic authentication with Pyroscope."},
		{Name: "moldau.pyroscope.tags", Type: List, Scope: ScopeBroker, Default: value(""), Importance: Low,
			Doc: "The tags of the pushed profiles, each as name=value. The tag cluster is the cluster ID by default."},
		{Name: "moldau.pyroscope.tenant", Type: String, Scope: ScopeBroker, Importance: Low,
			Doc: "The tenant of the pushed profiles, which is sent in the header X-Scope-OrgID."},
		{Name: "moldau.pyroscope.user", Type: String, Scope: ScopeBroker, Importance: Low,
			Doc: "The user for basic authentication with Pyroscope."},
		{Name: "moldau.pyroscope.url", Type: String, Scope: ScopeBroker, Importance: Low,
			Doc: "The URL of a Pyroscope server to which the node and its services push profiles. If unset, no profiles are pushed."},
		{Name: "moldau.raft.heartbeat.ms", Type: Int, Scope: ScopeBroker, Default: value("250"), Valid: between{5, 60_000}, Importance: Low,
			Doc: "The time without contact from the active controller after which another controller starts " +
				"an election. The election proceeds only if a majority has also lost contact. " +
				"On a link that is too slow for this value, it grows to at most 4 s."},
		{Name: "moldau.raft.lease.ms", Type: Int, Scope: ScopeBroker, Default: value("250"), Valid: between{5, 60_000}, Importance: Low,
			Doc: "The time without contact with a majority of voters after which the active controller " +
				"resigns. Must not exceed moldau.raft.heartbeat.ms. " +
				"On a link that is too slow for this value, it grows to at most 4 s."},
		{Name: "moldau.request.memory.bytes", Type: Long, Scope: ScopeBroker, Default: value("117440512"), Valid: atLeast{4 << 20}, Importance: Medium,
			Doc: "The total memory for client requests that are being received or processed. " +
				"A value that is set is raised to socket.request.max.bytes. " +
				"Unless it is set, it is at most an eighth of the memory limit of the process."},
		{Name: "moldau.sasl.oauthbearer.groups.claim.delimiter", Type: String, Scope: ScopeBroker, Default: value(","), Importance: Low, Protects: true,
			Doc: "The separator of the names in a groups claim that is a string: one character, space or none."},
		{Name: "moldau.sasl.oauthbearer.groups.claim.name", Type: String, Scope: ScopeBroker, Importance: Medium, Protects: true,
			Doc: "The token claim that contains the user's groups, for ACLs with the principal Group:NAME. Dots " +
				"select a nested claim."},
		{Name: "moldau.sasl.oauthbearer.required.scopes", Type: List, Scope: ScopeBroker, Default: value(""), Importance: Medium, Protects: true,
			Doc: "The scopes that an OAuth token must have. All listed scopes are required."},
		{Name: "moldau.service.memory.bytes", Type: Long, Scope: ScopeBroker, Default: value("536870912"), Valid: atLeast{64 << 20}, Importance: Low,
			Doc: "The memory limit of each service that runs alongside the node. Above the limit, the service collects garbage. At twice the limit, it exits and is restarted. Unless it is set, the services collect garbage earlier if they would otherwise take more than half of the memory budget of the cgroup."},
		{Name: "moldau.services", Type: List, Scope: ScopeBroker, Default: value(""), Importance: Medium,
			Doc: "The services to run alongside the node, each in its own process. Each element is a service name, or name=file to specify a properties file. The value all runs every service except rest, balancer and mirror."},
		{Name: "moldau.services.inherit", Type: Boolean, Scope: ScopeBroker, Default: value("false"), Importance: Medium,
			Doc: "Whether the services of the node use its host, its certificate and its authentication, so that other hosts can reach them. A service that does not authenticate its callers stays on loopback."},
		{Name: "moldau.services.secret", Type: Password, Scope: ScopeBroker, Importance: Medium, Sensitive: true,
			Doc: "A secret of at least 16 characters that is the same on all nodes. If it is set, all instances of a service share one user, such as moldau-connect, whose password is derived from the secret."},
		{Name: "moldau.services.user.suffix", Type: String, Scope: ScopeBroker, Default: value(""), Importance: Low,
			Doc: "A suffix for the names of the users that the instances of a service share. " +
				"While moldau.services.secret is replaced, it gives the restarted nodes their own users."},
		{Name: "moldau.shards", Type: Int, Scope: ScopeBroker, Default: value("0"), Valid: between{0, 1024}, Importance: Low,
			Doc: "The number of shards, which are the event loops that own partitions. 0 means one per CPU."},
	}
}

// extraEntries returns the properties that Kafka reads but does not list in its table of broker
// properties.
func extraEntries() []Entry {
	return []Entry{
		{Name: "allow.everyone.if.no.acl.found", Type: Boolean, Scope: ScopeBroker, Default: value("false"), Importance: Low,
			Doc: "Whether the authorizer allows access to resources that have no ACLs."},
		{Name: "super.users", Type: String, Scope: ScopeBroker, Default: value(""), Importance: Low,
			Doc: "A semicolon-separated list of the principals that may perform every operation."},
		{Name: "follower.replication.throttled.rate", Type: Long, Scope: ScopeBroker, Default: value(maxLongText), Valid: atLeast{0}, Dynamic: Cluster, Importance: Medium,
			Doc: "The maximum inbound replication rate for throttled follower replicas, in bytes per second."},
		{Name: "leader.replication.throttled.rate", Type: Long, Scope: ScopeBroker, Default: value(maxLongText), Valid: atLeast{0}, Dynamic: Cluster, Importance: Medium,
			Doc: "The maximum outbound replication rate for throttled leader replicas, in bytes per second."},
		{Name: "replica.alter.log.dirs.io.max.bytes.per.second", Type: Long, Scope: ScopeBroker, Default: value(maxLongText), Valid: atLeast{0}, Dynamic: Cluster, Importance: Medium,
			Doc: "The maximum rate of replica moves between log directories, in bytes per second."},
	}
}
