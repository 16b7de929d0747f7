package setting

import (
	"slices"
	"sync"

	"github.com/moldau/moldau/internal/service"
	"github.com/moldau/moldau/serde"
)

// Names of the properties that a session may override.
const (
	Strict         = "moldau.sql.strict"
	StartGroup     = "moldau.sql.start.group"
	StreamStart    = "moldau.sql.start.streams"
	CheckTables    = "moldau.sql.check.tables"
	CheckChains    = "moldau.sql.check.chains"
	BadRecords     = "moldau.sql.bad.records"
	PartitionIdle  = "moldau.sql.partition.idle.ms"
	JoinGrace      = "moldau.sql.join.grace.ms"
	Repartition    = "moldau.sql.repartition.sources"
	InlineWarnings = "moldau.sql.warnings.inline"
	Threads        = "ksql.streams.num.stream.threads"
	PullTimeout    = "moldau.sql.pull.timeout.ms"
	OffsetReset    = "ksql.streams.auto.offset.reset"
	Guarantee      = "ksql.streams.processing.guarantee"
	CommitEvery    = "ksql.streams.commit.interval.ms"
	CacheBytes     = "ksql.streams.cache.max.bytes.buffering"
	Standbys       = "ksql.streams.num.standby.replicas"
	StandbyReads   = "ksql.query.pull.enable.standby.reads"
	StandbyLagMax  = "ksql.query.pull.max.allowed.offset.lag"
	PushV2         = "ksql.query.push.v2.enabled"
	Substitution   = "ksql.variable.substitution.enable"
	AssertTopic    = "ksql.assert.topic.default.timeout.ms"
	AssertSchema   = "ksql.assert.schema.default.timeout.ms"
	Rules          = "moldau.sql.rules"
	ExactIntegers  = "moldau.sql.exact.integers"
	ExactResults   = "moldau.sql.exact.results"
	VaryingKeys    = "moldau.sql.repartition.varying.keys"
)

// Names of the settings that only stored commands can have another value for. Version 0.5.0 let a session set them.
const (
	Watermarks = "moldau.sql.watermarks"
	PushDown   = "moldau.sql.push.down.filters"
)

// Names of the properties of the server.
const (
	ServiceID        = "ksql.service.id"
	Advertised       = "ksql.advertised.listener"
	Replicas         = "ksql.internal.topic.replicas"
	Compression      = "compression.type"
	StateDir         = "ksql.streams.state.dir"
	StoreKind        = "ksql.streams.default.dsl.store"
	PersistentMax    = "ksql.query.persistent.active.limit"
	PushMax          = "ksql.max.concurrent.push.queries"
	PullMax          = "ksql.query.pull.max.concurrent.requests"
	PullEnabled      = "ksql.pull.queries.enable"
	InsertEnabled    = "ksql.insert.into.values.enabled"
	TransientState   = "moldau.sql.transient.state.bytes"
	FutureMax        = "moldau.sql.future.max.ms"
	BackoffInitial   = "ksql.query.retry.backoff.initial.ms"
	BackoffMax       = "ksql.query.retry.backoff.max.ms"
	CommandTimeout   = "ksql.server.command.response.timeout.ms"
	HiddenTopics     = "ksql.hidden.topics"
	ReadOnlyTopics   = "ksql.readonly.topics"
	FunctionsEnabled = "ksql.udfs.enabled"
	OwnersEnabled    = "moldau.sql.owners.enable"
	LogTopicCreate   = "ksql.logging.processing.topic.auto.create"
	LogTopicName     = "ksql.logging.processing.topic.name"
	LogStreamCreate  = "ksql.logging.processing.stream.auto.create"
	LogStreamName    = "ksql.logging.processing.stream.name"
	LogRows          = "ksql.logging.processing.rows.include"
	RegistryURL      = "ksql.schema.registry.url"
	RegistryUserInfo = "ksql.schema.registry.basic.auth.user.info"
	RegistryToken    = "ksql.schema.registry.bearer.auth.token"
	ConnectURL       = "ksql.connect.url"
	ConnectTopic     = "moldau.sql.connect.config.topic"
	PostgresListener = "moldau.sql.postgres.listener"
	denylist         = "ksql.properties.overrides.denylist"
	allowlist        = "ksql.properties.overrides.allowlist"
)

// Table returns all properties of the service.
func Table() []service.Setting {
	return slices.Concat(serverSettings(), sessionSettings(), unsupportedSettings())
}

// sessionSettings returns the properties that a session may override.
var sessionSettings = sync.OnceValue(func() []service.Setting {
	on := func(name, doc string) service.Setting {
		return service.Setting{Name: name, Kind: service.Bool, Default: "true", Doc: doc}
	}
	return []service.Setting{
		{Name: Strict, Kind: service.Bool, Default: "false", Doc: "Whether to reject the extensions of ksqlDB's language."},
		{Name: OffsetReset, OneOf: []string{"", "earliest", "latest"},
			Doc: "Where a new query starts to read its streams and tables: earliest or latest. " +
				"By default, it starts at the first record. A push query, and a query in strict mode, " +
				"read streams from their end."},
		{Name: StreamStart, OneOf: []string{"", "earliest", "latest"},
			Doc: "Where a new query starts to read its streams: earliest or latest. " +
				"It then reads tables from their start. It takes precedence over auto.offset.reset."},
		on(CheckTables, "Whether a new query is rejected if it reads a table whose first records were deleted, "+
			"or if it writes a table into a topic whose records would remain as rows."),
		on(CheckChains, "Whether a new persistent query is rejected if the backlog of one query could then make "+
			"records late for a window or a join of another query."),
		{Name: BadRecords, OneOf: []string{"", Stop, Skip},
			Doc: "What a query without a dead letter topic does at a record that it cannot decode, evaluate or " +
				"write: stop or skip. The default is stop, except in strict mode."},
		{Name: StartGroup, Doc: "Consumer group at whose committed offsets a new persistent query starts. It takes precedence over auto.offset.reset."},
		{Name: Guarantee, Default: "exactly_once_v2", OneOf: []string{"exactly_once_v2", "exactly_once", "at_least_once"}, Doc: "Processing guarantee of persistent queries: exactly_once_v2 or at_least_once."},
		{Name: CommitEvery, Kind: service.Millis, Default: "100", Doc: "Commit interval of persistent queries. Consumers and pull queries see results after the commit."},
		{Name: CacheBytes, Kind: service.Number, Default: "10000000", Doc: "With 0, a persistent query writes every update of a table. With any other value, it writes the last update of each key per commit."},
		{Name: Standbys, Kind: service.Number, Default: "0", Doc: "Number of other servers that keep a standby replica of a persistent query's state."},
		{Name: StandbyReads, Kind: service.Bool, Default: "false", Doc: "Whether a pull query reads a standby replica if the active state is unavailable."},
		{Name: StandbyLagMax, Kind: service.Number, Default: "9223372036854775807", Doc: "Maximum lag, in records, of a standby replica that a pull query reads."},
		{Name: PullTimeout, Kind: service.Millis, Default: "20000", Doc: "How long a pull query waits for state that is moving or being restored."},
		on("ksql.query.pull.table.scan.enabled", "Whether a pull query may read a whole table."),
		on("ksql.query.pull.range.scan.enabled", "Whether a pull query may compare a single STRING key using <, <=, > or >=, although table scans are disabled."),
		on("ksql.query.pull.stream.enabled", "Whether a pull query may read a stream."),
		on("ksql.query.pull.limit.clause.enabled", "Whether a pull query may have a LIMIT."),
		{Name: PushV2, Kind: service.Bool, Default: "false", Doc: "Whether push queries that ksqlDB would run as scalable push queries start at the end of their source, and get IDs of that kind."},
		on(Substitution, "Whether ${name} in a statement is replaced by a variable."),
		{Name: AssertTopic, Kind: service.Millis, Default: "1000", Doc: "Default timeout of ASSERT TOPIC."},
		{Name: AssertSchema, Kind: service.Millis, Default: "1000", Doc: "Default timeout of ASSERT SCHEMA."},
		{Name: "ksql.persistence.default.format.key", Default: "KAFKA", Doc: "Key format of a stream or table that specifies none."},
		{Name: "ksql.persistence.default.format.value", Doc: "Value format of a stream or table that specifies none."},
		{Name: "ksql.persistence.wrap.single.values", OneOf: []string{"", "true", "false"}, Doc: "Default of WRAP_SINGLE_VALUE."},
		{Name: "ksql.output.topic.name.prefix", Doc: "Prefix of the topics that persistent queries create without KAFKA_TOPIC."},
		on("ksql.create.or.replace.enabled", "Whether CREATE OR REPLACE is allowed."),
		{Name: "ksql.new.query.planner.enabled", Kind: service.Bool, Default: "false", Doc: "Whether a persistent query may omit its key columns from the SELECT list."},
		{Name: Rules, OneOf: []string{"", KsqlDBRules, StandardRules},
			Doc: "Rules for NULL, division, aggregates and functions: standard or ksqldb. The default is standard, " +
				"except in strict mode. A persistent query keeps the rules that it was created with."},
		on(ExactIntegers, "Whether it is a failure if an integer cannot hold the fraction of a JSON number or an element in the cast of a container, or if a DOUBLE overflows. Dates such as 20240101 in JSON text, and Avro dates, are then never read as milliseconds. It has no effect in strict mode. A persistent query keeps the value that it was created with."),
		on(ExactResults, "Whether a statement is rejected if it could not retract the rows of a table, or if its stream-table join could differ after a backlog. With false, and in strict mode, it succeeds with a warning. With false, an aggregation or a ranking over a table also skips an update that it cannot write, instead of failing."),
		{Name: "ksql.timestamp.throw.on.invalid", Kind: service.Bool, Default: "false",
			Doc: "Whether a record without a valid timestamp also stops a query that skips bad records, " +
				"or that has a dead letter topic."},
		{Name: PartitionIdle, Kind: service.Millis, Default: "30000", Doc: "How long a partition that was read to its end must stay silent before watermarks stop waiting for it. Its later records may be late."},
		{Name: JoinGrace, Kind: service.Millis, Default: "3600000",
			Doc: "How far the stream of a stream-table join may be out of order, unless a window of the query " +
				"allows more. The join keeps the replaced rows of its table for that long."},
		{Name: Repartition, OneOf: []string{"", "true", "false"},
			Doc: "Whether a query repartitions its sources before it joins, groups or stores their rows. " +
				"By default, it repartitions the sources that no query writes. With false, it expects keys where " +
				"Kafka's default partitioner puts them. With true, it repartitions all sources, and the update " +
				"of a table with the latest timestamp wins."},
		on(VaryingKeys, "Whether a query repartitions a source in which equal keys can have different bytes. "+
			"Use false if all producers encode each key in the same way. "+
			"A persistent query keeps the value that it was created with."),
		{Name: InlineWarnings, Kind: service.Bool, Default: "false", Doc: "Whether the REST API sends each warning of a query as an element of the result. ksqlDB's clients do not accept such elements."},
		{Name: Threads, Kind: service.Number, Default: "0", Doc: "Maximum number of cores that a persistent query uses on each server. 0 means all cores, up to 8."},
		{Name: "moldau.sql.window.idle.ms", Kind: service.Millis, Default: "0", Doc: "Time without input after which windows close by the wall clock. With 0, only newer records close windows."},
		{Name: "ksql.functions.collect_list.limit", Kind: service.Number, Default: "2147483647", Doc: "Maximum number of elements that COLLECT_LIST keeps. With the default, a longer list than 10,000 elements is a failure, except in persistent queries from before cluster level 4."},
		{Name: "ksql.functions.collect_set.limit", Kind: service.Number, Default: "2147483647", Doc: "Maximum number of elements that COLLECT_SET keeps. The default has the same meaning as for COLLECT_LIST."},
	}
})

var serverSettings = sync.OnceValue(func() []service.Setting {
	return []service.Setting{
		{Name: ServiceID, Default: "default_", Doc: "Name of the group of servers that share streams, tables and queries."},
		{Name: Advertised, Doc: "URL at which the other servers reach this server. The default is the first listener."},
		{Name: PostgresListener, Doc: "Address for PostgreSQL clients, as host:port, or none. The default is 127.0.0.1:5433, or a free port if that one is in use. It has the authentication and the TLS settings of the HTTP listeners."},
		{Name: Replicas, Kind: service.Number, Default: "0", Doc: "Replication factor of the command topic, changelogs and repartition topics. 0 means one replica per broker up to three, including brokers that join later."},
		{Name: StateDir, Doc: "Directory for state stores that are too large for memory. The default is moldau/sql in the user's cache directory."},
		{Name: Compression, Default: "snappy", OneOf: []string{"none", "gzip", "snappy", "lz4", "zstd"}, Doc: "Compression of the records that persistent queries write: none, gzip, snappy, lz4 or zstd."},
		{Name: StoreKind, Default: "rocksDB", OneOf: []string{"rocksDB", "in_memory"}, Doc: "With in_memory, state stores never move to disk."},
		{Name: PersistentMax, Kind: service.Number, Default: "1000", Doc: "Maximum number of persistent queries."},
		{Name: PushMax, Kind: service.Number, Default: "100", Doc: "Maximum number of push queries, PRINT statements and queries that read a topic, per server."},
		{Name: PullMax, Kind: service.Number, Default: "1000", Doc: "Maximum number of concurrent pull queries on tables, per server."},
		{Name: TransientState, Kind: service.Number, Default: "268435456", Doc: "Maximum size in bytes of the state of one query that is not persistent."},
		{Name: FutureMax, Kind: service.Millis, Default: "3600000",
			Doc: "How far an event time may be after the server's clock. In a query with windows or other " +
				"operators that follow time, a later record is late. 0 means the default."},
		{Name: PullEnabled, Kind: service.Bool, Default: "true", Doc: "Whether pull queries are allowed."},
		{Name: InsertEnabled, Kind: service.Bool, Default: "true", Doc: "Whether INSERT … VALUES and /inserts-stream are allowed."},
		{Name: FunctionsEnabled, Kind: service.Bool, Default: "true", Doc: "Whether CREATE FUNCTION is allowed."},
		{Name: OwnersEnabled, Kind: service.Bool, Default: "true",
			Doc: "Whether a persistent query pauses when its owner loses access. " +
				"Disable it only if the server cannot derive the cluster's decisions from its ACLs."},
		{Name: BackoffInitial, Kind: service.Millis, Default: "1000", Doc: "Delay before a failed persistent query restarts. It doubles with each failure."},
		{Name: BackoffMax, Kind: service.Millis, Default: "60000", Doc: "Maximum delay before a failed persistent query restarts."},
		{Name: CommandTimeout, Kind: service.Millis, Default: "30000", Doc: "Timeout of a statement that is not a query."},
		{Name: HiddenTopics, Kind: service.List, Default: "_confluent.*,__confluent.*,_moldau.*,_schemas,__consumer_offsets,__transaction_state,__share_group_state,connect-configs,connect-offsets,connect-status,connect-statuses",
			Doc: "Regular expressions for the topics that SHOW TOPICS omits."},
		{Name: ReadOnlyTopics, Kind: service.List, Default: "_confluent.*,__confluent.*,_moldau.*,_schemas,__consumer_offsets,__transaction_state,__share_group_state,connect-configs,connect-offsets,connect-status,connect-statuses",
			Doc: "Regular expressions for the topics that statements may not write or delete."},
		{Name: denylist, Kind: service.List, Doc: "Properties that a session may not override."},
		{Name: allowlist, Kind: service.List, Doc: "The only properties that a session may override, if the list is not empty."},
		{Name: LogTopicCreate, Kind: service.Bool, Default: "false", Doc: "Whether to create the topic of the processing log and write to it."},
		{Name: LogTopicName, Doc: "Topic of the processing log. The default is the service ID followed by ksql_processing_log."},
		{Name: LogStreamCreate, Kind: service.Bool, Default: "false", Doc: "Whether a new group of servers declares a stream for the processing log. It implies the topic."},
		{Name: LogStreamName, Default: "KSQL_PROCESSING_LOG", Doc: "Name of that stream."},
		{Name: LogRows, Kind: service.Bool, Default: "false", Doc: "Whether the processing log includes the records that failed."},
		{Name: RegistryURL, Doc: "URL of the schema registry. The default is the registry of the same node or host."},
		{Name: serde.IgnoreRulesProperty, Kind: service.Bool, Default: "false", Doc: "Whether to write with schemas whose data contract rules Moldau cannot run. Conditions are then not checked, and fields that a rule encrypts are written in plaintext."},
		{Name: RegistryUserInfo, Doc: "Credentials for that registry, as user:password."},
		{Name: RegistryToken, Doc: "Bearer token for that registry."},
		{Name: "ksql.schema.registry.basic.auth.credentials.source", Default: "URL", OneOf: []string{"URL", "USER_INFO"}, Doc: "Source of the registry's credentials: URL or USER_INFO."},
		{Name: "ksql.schema.registry.bearer.auth.credentials.source", Default: "STATIC_TOKEN", OneOf: []string{"STATIC_TOKEN"}, Doc: "Source of the registry's token."},
		{Name: ConnectURL, Doc: "URL of the Connect worker for the statements on connectors. The default is the worker of the same node or host."},
		{Name: ConnectTopic, Default: "connect-configs",
			Doc: "Config topic of the Connect cluster. The connector NAME has the ACLs of the topic name TOPIC/NAME."},
	}
})

// unsupportedSettings returns ksqlDB's properties that stop the start or have no effect. Package
// service also rejects every unknown name that resembles a security property.
func unsupportedSettings() (rows []service.Setting) {
	add := func(advice string, harmless []string, names ...string) {
		for _, name := range names {
			rows = append(rows, service.Setting{Name: name, Kind: service.Unsupported, OneOf: harmless, Doc: advice})
		}
	}
	const java = "Java classes cannot be loaded; use authentication.method and the cluster's ACLs"
	add(java, nil, "ksql.security.extension.class", "ksql.authentication.plugin.class", "ksql.connect.request.headers.plugin")
	add(java, []string{"io.confluent.ksql.security.license.KsqlLicenseValidatorExtension"}, "ksql.resource.extension.class")
	add("the ACLs of an authenticated caller are always checked", []string{"on", "auto"}, "ksql.access.validator.enable")
	add("servers reach each other at ksql.advertised.listener, with the caller's credentials", nil, "ksql.internal.listener")
	add("use ssl.client.authentication", []string{"NONE"}, "ksql.internal.ssl.client.authentication")
	add("the REST API cannot be disabled; run the file with moldau sql -f, and limit access with ACLs", nil, "ksql.queries.file")
	add("use a reverse proxy", nil, "ksql.query.pull.max.qps", "ksql.query.pull.max.hourly.bandwidth.megabytes", "ksql.query.push.v2.max.hourly.bandwidth.megabytes")
	add("the caller's credentials are forwarded to Connect", []string{"NONE"}, "ksql.connect.basic.auth.credentials.source")
	for _, name := range []string{
		"ksql.extension.dir", "ksql.udf.enable.security.manager", "ksql.authorization.cache.expiry.time.secs", "ksql.authorization.cache.max.entries",
		"ksql.heartbeat.enable", "ksql.lag.reporting.enable", "ksql.metrics.extension",
	} {
		rows = append(rows, service.Setting{Name: name, Kind: service.Ignored})
	}
	return rows
}
