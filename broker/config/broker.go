package config

import (
	"log/slog"
	"path"
	"slices"
	"strings"
	"time"

	"github.com/moldau/moldau/acl"
	"github.com/moldau/moldau/broker/kafka"
	"github.com/moldau/moldau/internal/base/invariant"
)

// Broker is the typed and validated static configuration of a node. Load creates it.
type Broker struct {
	NodeID       int32
	IsBroker     bool // process.roles includes broker
	IsController bool // process.roles includes controller
	Rack         string
	// Mixed is moldau.mixed.cluster.enable: the controllers are those of Apache Kafka.
	Mixed bool

	// Listeners are all the addresses to listen on, in the configured order.
	Listeners []Listener
	// Advertised are the advertised client listeners, in the configured order. A host may be empty
	// (see SetHostname).
	Advertised []Listener
	// ControllerAnywhere is true if the controller listener's address is not configured. The node
	// then uses the address that the cluster has on record for it.
	ControllerAnywhere bool
	// AdvertisedControllers are the advertised controller listeners, in the configured order. A
	// host may be empty.
	AdvertisedControllers []Listener
	// OfListeners holds the per-listener properties, keyed by their full names (see ListenerValue).
	OfListeners map[string]string
	// ControllerListener is the name of the first controller listener, and ControllerProtocol is
	// its security protocol.
	ControllerListener, ControllerProtocol string
	// InterBroker is the name of the inter-broker listener. InterBrokerToo names additional
	// listeners that accept brokers while the inter-broker listener is being changed.
	InterBroker    string
	InterBrokerToo []string

	// Authorize is true if ACLs are enforced. SuperUsers may perform every operation. AllowUnspoken
	// allows access to resources that have no ACL.
	Authorize     bool
	SuperUsers    []acl.Principal
	AllowUnspoken bool

	// FirstUser is the user to create if the cluster has never had a user with a password.
	FirstUser *Credentials
	// ResetFirstUser makes the node set the password of FirstUser in any case.
	ResetFirstUser bool

	// ServicesInherit gives the node's services its host, its certificate and its authentication.
	ServicesInherit bool
	// ServicesSecret is the source of the passwords of services that share their users. It may be empty.
	ServicesSecret string
	// ServicesUserSuffix ends the names of the users that services share.
	ServicesUserSuffix string

	// AbsentNodes is moldau.upgrade.absent.nodes.
	AbsentNodes []int32

	Voters []Voter  // controller.quorum.voters; empty for a standalone or joining node
	Join   []string // controllers of a running cluster (host:port), excluding this node
	// OwnJoin is this node's own address in controller.quorum.bootstrap.servers.
	OwnJoin string

	LogDirs     []string // at least one
	WorkingDir  string   // base of relative log directories, used to report absolute paths
	MetadataDir string   // contains __cluster_metadata-0

	StoreURL       string // moldau.store.url; empty if the node has no object store
	BundleStoreURL string // moldau.replication.store.url; empty if the bundles use StoreURL

	SchemasTopic string // moldau.schema.registry.topic

	// EncryptionKeys holds the URLs of the master keys. The first wraps new keys.
	EncryptionKeys []string

	AuditFile string // empty if disabled
	// ExclusiveAccounts is true if the cluster's own password accounts accept no other credential.
	ExclusiveAccounts bool
	// ControllerPlain is true if the controller accepts connections without TLS and authentication.
	// ToControllersPlain is true if this node opens such connections. Both are used while a cluster
	// migrates to TLS.
	ControllerPlain, ToControllersPlain bool
	AuditTopic                          string // receives a copy of the audit file; empty if disabled
	HTTPListen                          string // empty if HTTP is disabled
	HTTPDiagnostics                     string // network, local or none
	HTTPMetricsPublic                   bool
	HTTPTokenFile                       string   // empty if there is no token
	HTTPTLSListener                     string   // empty for plain HTTP
	PyroscopeURL                        string   // empty if disabled
	Services                            []string // services that run alongside the node, as name or name=file
	ServiceMemoryBytes                  int64    // per service
	LogFormat                           string   // text or json
	LogLevel                            string   // debug, info, warn or error
	Shards                              int      // 0 means one per CPU
	RequestMemoryBytes                  int64    // at least SocketRequestMaxBytes
	RequestMemorySet                    bool     // a property sets RequestMemoryBytes

	Durability kafka.Durability // default for new topics

	TelemetryMaxBytes   int32         // telemetry.max.bytes
	BrokerHeartbeat     time.Duration // broker.heartbeat.interval.ms
	BrokerSession       time.Duration // broker.session.timeout.ms
	DisconnectGrace     time.Duration // moldau.broker.disconnect.grace.ms
	RegistrationTimeout time.Duration // initial.broker.registration.timeout.ms
	RaftElection        time.Duration // controller.quorum.election.timeout.ms
	RaftHeartbeat       time.Duration // moldau.raft.heartbeat.ms
	RaftLease           time.Duration // moldau.raft.lease.ms
	DiskStall           time.Duration // moldau.disk.stall.ms
	CutOff              bool          // moldau.broker.cutoff.enable
	DiskDirect          bool          // moldau.disk.direct
	DiskTailBytes       int64         // moldau.disk.tail.bytes
	ClockDifferenceMax  time.Duration // moldau.clock.difference.max.ms
	RequestTimeout      time.Duration // request.timeout.ms, for requests that the node sends
	ReplicaLagMax       time.Duration // replica.lag.time.max.ms
	NeededReplicaLag    time.Duration // added to its default for a follower that min.insync.replicas needs

	MetadataSnapshotBytes    int64         // metadata.log.max.record.bytes.between.snapshots
	MetadataSnapshotInterval time.Duration // metadata.log.max.snapshot.interval.ms, 0 for never

	LeaderRebalance time.Duration // interval between preferred leader checks; 0 disables them

	AutoCreateTopics         bool
	DeleteTopics             bool
	ControlledShutdown       bool
	NumPartitions            int32
	DefaultReplicationFactor int // 0 means min(3, registered brokers); see func DefaultReplicationFactor

	SocketRequestMaxBytes int
	ConnectionsMaxIdle    time.Duration // negative disables the timeout
	// ListenerLimits holds the per-listener connection limits, keyed by listener name.
	// ResolveConnectionLimits returns the node-wide limits.
	ListenerLimits        map[string]ListenerLimits
	FetchMaxBytes         int
	SocketReceiveBytes    int // socket buffer size; 0 or less uses the OS default
	SocketSendBytes       int // socket buffer size; 0 or less uses the OS default
	DescribePartitionsMax int // max.request.partition.size.limit
	FetchSessionSlots     int // max.incremental.fetch.session.cache.slots

	ReplicaFetchMaxBytes         int
	ReplicaFetchMinBytes         int
	ReplicaStreamWindowBytes     int // moldau.replica.stream.window.bytes
	ReplicaFetchWaitMax          time.Duration
	ReplicaFetchResponseMaxBytes int
	ReplicaFetchBackoff          time.Duration // replica.fetch.backoff.ms
	ReplicaSocketTimeout         time.Duration // replica.socket.timeout.ms
	ReplicaSelector              string        // replica.selector.class

	RetentionCheck     time.Duration // log.retention.check.interval.ms
	ProducerCheck      time.Duration // producer.id.expiration.check.interval.ms
	CheckpointInterval time.Duration // replica.high.watermark.checkpoint.interval.ms
	RecoveryLanes      int           // num.recovery.threads.per.data.dir

	GroupInitialRebalanceDelay time.Duration
	GroupMinSession            time.Duration
	GroupMaxSession            time.Duration
	GroupMaxSize               int

	OffsetsTopicPartitions        int32
	OffsetsTopicReplicationFactor int // 0 means min(3, registered brokers)
	OffsetsTopicSegmentBytes      int
	OffsetsTopicCompression       Compression
	OffsetMetadataMaxBytes        int
	OffsetsCommitTimeout          time.Duration
	OffsetsLoadBytes              int
	OffsetsRetention              time.Duration
	OffsetsRetentionCheck         time.Duration

	TransactionPartitions        int32
	TransactionReplicationFactor int // 0 means min(3, registered brokers)
	TransactionSegmentBytes      int
	TransactionDurability        kafka.Durability
	TransactionLoadBytes         int
	TransactionTimeoutMax        time.Duration
	TransactionalIDExpiration    time.Duration
	TransactionalIDCheck         time.Duration
	TransactionMinISR            int // 0 means a majority of the replicas

	ShareCoordinator ShareCoordinator

	// Static holds the explicitly set properties. It is the static layer for DescribeConfigs and
	// ResolveTopic.
	Static Map
}

// Default returns the configuration of a node that has no properties set.
func Default() *Broker {
	b, _, err := Load(nil)
	invariant.Check(err == nil, "cannot load the default configuration: %v", err)
	return b
}

// SetHostname sets the host of each advertised listener that has none because it binds to all
// interfaces.
func (b *Broker) SetHostname(host string) {
	for _, list := range [][]Listener{b.Advertised, b.AdvertisedControllers} {
		for i := range list {
			if list[i].Host == "" {
				list[i].Host = host
			}
		}
	}
}

// WholePath returns the absolute path of a log directory, as reported to clients.
func (b *Broker) WholePath(dir string) string {
	if path.IsAbs(dir) {
		return dir
	}
	return path.Join(b.WorkingDir, dir)
}

// BetweenBrokers reports whether the listener accepts inter-broker connections.
func (b *Broker) BetweenBrokers(listener string) bool {
	return listener == b.InterBroker || slices.Contains(b.InterBrokerToo, listener)
}

// ClientListeners returns the listeners that serve clients and brokers.
func (b *Broker) ClientListeners() []Listener { return b.listeners(false) }

// ControllerListeners returns the controller listeners. The result is empty if the node is not a
// controller.
func (b *Broker) ControllerListeners() []Listener { return b.listeners(true) }

func (b *Broker) listeners(controller bool) []Listener {
	var out []Listener
	for _, l := range b.Listeners {
		if l.Controller == controller {
			out = append(out, l)
		}
	}
	return out
}

// Layers returns layers that contain only the static configuration.
func (b *Broker) Layers() Layers { return Layers{Static: b.Static} }

// fill sets the fields that each map directly to one property.
func (b *Broker) fill(l Layers) {
	v := func(name string) Value { return l.effective(table.byBroker[name]).Value }
	num := func(name string) int { return int(v(name).Int) }
	ms := func(name string) time.Duration { return millis(v(name).Int) }

	b.Mixed = l.mixed()
	b.Rack = v("broker.rack").Text
	b.InterBrokerToo = upper(v("moldau.inter.broker.listeners.too").List)
	b.EncryptionKeys = v("moldau.encryption.key").List
	b.AuditFile, b.AuditTopic = v("moldau.audit.file").Text, v("moldau.audit.topic").Text
	plain := v("moldau.controller.plaintext").Text
	b.ExclusiveAccounts = v("moldau.password.accounts.exclusive").Bool
	b.ControllerPlain, b.ToControllersPlain = plain != "never", plain == "connect"
	b.StoreURL = v("moldau.store.url").Text
	b.BundleStoreURL = v(bundleStoreProperty).Text
	b.SchemasTopic = v("moldau.schema.registry.topic").Text
	b.HTTPListen = v("moldau.http.listen").Text
	b.HTTPDiagnostics = v("moldau.http.diagnostics").Text
	b.HTTPTokenFile = v("moldau.http.metrics.token.file").Text
	b.HTTPMetricsPublic = v("moldau.http.metrics.public").Bool
	b.HTTPTLSListener = strings.ToUpper(v("moldau.http.tls.listener").Text)
	b.PyroscopeURL = v("moldau.pyroscope.url").Text
	b.Services = v("moldau.services").List
	b.ServiceMemoryBytes = v("moldau.service.memory.bytes").Int
	b.LogFormat = v("moldau.log.format").Text
	b.LogLevel = v("moldau.log.level").Text
	b.Shards = num("moldau.shards")
	b.Durability = durability(v("moldau.durability").Text)

	b.TelemetryMaxBytes = int32(num("telemetry.max.bytes"))
	b.BrokerHeartbeat = ms("broker.heartbeat.interval.ms")
	b.BrokerSession = ms("broker.session.timeout.ms")
	b.DisconnectGrace = ms("moldau.broker.disconnect.grace.ms")
	b.RegistrationTimeout = ms("initial.broker.registration.timeout.ms")
	b.RaftElection = ms("controller.quorum.election.timeout.ms")
	b.RaftHeartbeat = ms("moldau.raft.heartbeat.ms")
	b.RaftLease = ms("moldau.raft.lease.ms")
	b.DiskStall = ms("moldau.disk.stall.ms")
	b.CutOff = v("moldau.broker.cutoff.enable").Bool
	b.DiskDirect = v("moldau.disk.direct").Bool
	b.DiskTailBytes = v("moldau.disk.tail.bytes").Int
	b.ClockDifferenceMax = ms("moldau.clock.difference.max.ms")
	b.RequestTimeout = ms("request.timeout.ms")
	b.ReplicaLagMax = ms("replica.lag.time.max.ms")
	if _, explicit := b.Static["replica.lag.time.max.ms"]; !explicit {
		b.NeededReplicaLag = 2 * b.ReplicaLagMax
	}
	b.MetadataSnapshotBytes = v("metadata.log.max.record.bytes.between.snapshots").Int
	b.MetadataSnapshotInterval = ms("metadata.log.max.snapshot.interval.ms")

	b.AutoCreateTopics = v("auto.create.topics.enable").Bool
	b.DeleteTopics = v("delete.topic.enable").Bool
	b.ControlledShutdown = v("controlled.shutdown.enable").Bool
	b.NumPartitions = int32(num("num.partitions"))
	b.DefaultReplicationFactor = num("default.replication.factor")

	b.SocketRequestMaxBytes = num("socket.request.max.bytes")
	b.RequestMemoryBytes = max(v("moldau.request.memory.bytes").Int, int64(b.SocketRequestMaxBytes))
	b.RequestMemorySet = b.Static["moldau.request.memory.bytes"] != ""
	if queued := v("queued.max.request.bytes").Int; queued > 0 && !b.RequestMemorySet {
		b.RequestMemorySet = true
		b.RequestMemoryBytes = max(queued, int64(b.SocketRequestMaxBytes))
	}
	b.ConnectionsMaxIdle = ms("connections.max.idle.ms")
	b.FetchMaxBytes = num("fetch.max.bytes")
	b.FetchSessionSlots = num("max.incremental.fetch.session.cache.slots")
	b.ReplicaFetchMaxBytes = num("replica.fetch.max.bytes")
	b.ReplicaFetchMinBytes = num("replica.fetch.min.bytes")
	b.ReplicaStreamWindowBytes = num("moldau.replica.stream.window.bytes")
	b.ReplicaFetchWaitMax = ms("replica.fetch.wait.max.ms")
	b.ReplicaFetchResponseMaxBytes = num("replica.fetch.response.max.bytes")
	b.ReplicaFetchBackoff = ms("replica.fetch.backoff.ms")
	b.ReplicaSocketTimeout = ms("replica.socket.timeout.ms")
	b.ReplicaSelector = v("replica.selector.class").Text
	b.CheckpointInterval = ms("replica.high.watermark.checkpoint.interval.ms")
	b.RecoveryLanes = num("num.recovery.threads.per.data.dir")
	if v("auto.leader.rebalance.enable").Bool {
		b.LeaderRebalance = millis(v("leader.imbalance.check.interval.seconds").Int * 1000)
	}
	b.SocketReceiveBytes = num("socket.receive.buffer.bytes")
	b.SocketSendBytes = num("socket.send.buffer.bytes")
	b.DescribePartitionsMax = num("max.request.partition.size.limit")
	b.OffsetsLoadBytes = num("offsets.load.buffer.size")
	b.RetentionCheck = ms("log.retention.check.interval.ms")
	b.ProducerCheck = ms("producer.id.expiration.check.interval.ms")

	b.GroupInitialRebalanceDelay = ms("group.initial.rebalance.delay.ms")
	b.GroupMinSession = ms("group.min.session.timeout.ms")
	b.GroupMaxSession = ms("group.max.session.timeout.ms")
	b.GroupMaxSize = num("group.max.size")
	b.OffsetsTopicPartitions = int32(num("offsets.topic.num.partitions"))
	b.OffsetsTopicReplicationFactor = num("offsets.topic.replication.factor")
	b.OffsetsTopicSegmentBytes = num("offsets.topic.segment.bytes")
	b.OffsetsTopicCompression = Compression(num("offsets.topic.compression.codec"))
	b.OffsetMetadataMaxBytes = num("offset.metadata.max.bytes")
	b.OffsetsCommitTimeout = ms("offsets.commit.timeout.ms")
	b.OffsetsRetention = millis(v("offsets.retention.minutes").Int * 60_000)
	b.OffsetsRetentionCheck = ms("offsets.retention.check.interval.ms")

	b.ShareCoordinator = resolveShareCoordinator(&l)

	b.TransactionPartitions = int32(num("transaction.state.log.num.partitions"))
	b.TransactionReplicationFactor = num("transaction.state.log.replication.factor")
	b.TransactionSegmentBytes = num("transaction.state.log.segment.bytes")
	b.TransactionDurability = durability(v("moldau.transaction.state.durability").Text)
	b.TransactionLoadBytes = num("transaction.state.log.load.buffer.size")
	b.TransactionTimeoutMax = ms("transaction.max.timeout.ms")
	b.TransactionalIDExpiration = ms("transactional.id.expiration.ms")
	b.TransactionalIDCheck = ms("transaction.remove.expired.transaction.cleanup.interval.ms")
	b.TransactionMinISR = num("transaction.state.log.min.isr")
}

// NewLogLevel returns a level variable initialized to moldau.log.level.
func (b *Broker) NewLogLevel() *slog.LevelVar {
	level := new(slog.LevelVar)
	_ = level.UnmarshalText([]byte(b.LogLevel)) // validated by Load
	return level
}

// millis converts milliseconds to a Duration. It clamps the result to 100 years, so that adding it
// to a clock reading cannot overflow.
func millis(ms int64) time.Duration {
	const millisMax = 100 * 365 * 24 * 3600 * 1000
	return time.Duration(max(-millisMax, min(ms, millisMax))) * time.Millisecond
}
