package observe

import (
	"github.com/moldau/moldau/internal/base/histogram"
	"github.com/moldau/moldau/internal/base/waits"

	"github.com/moldau/moldau/internal/protocol/healthapi"
	"github.com/moldau/moldau/internal/protocol/schemaapi"
)

// Source provides a node's metrics.
type Source interface {
	// Snapshot fills s, which is empty. It is called for every scrape, possibly from different
	// goroutines but never concurrently. It must not wait for a disk.
	Snapshot(s *Snapshot)
}

// Snapshot holds a node's metrics at one moment. Counters only increase. Zero fields are exported
// as zero, and empty lists export nothing.
type Snapshot struct {
	Version     string // version of the binary
	BrokerState int    // as in Kafka: 1 starting, 2 recovery, 3 running, 6 pending controlled shutdown, 7 shutting down

	Topics        []Topic
	OtherTopics   Topic // the total of all topics that are not in Topics
	BytesRejected uint64
	FailedProduce uint64 // failed partitions in Produce requests
	FailedFetch   uint64 // failed partitions in Fetch requests
	FetchSessions int    // incremental fetch sessions
	Listeners     []Listener
	Requests      []Request
	Slow          []SlowRequest
	MemoryUsed    int64  // bytes of requests in flight
	MemoryMax     int64  // the clients' budget, or the controller's on a controller-only node
	MemoryEvicted uint64 // connections closed to free memory
	Partitions    []Partition
	Replication   Replication
	Host          healthapi.Host
	Dirs          []Dir
	Cleaner       Cleaner
	Controller    Controller
	Raft          Raft
	GroupsByState []GroupCount
	GroupsByType  []TypedGroupCount // the groups that are not classic
	GroupOffsets  int               // number of committed offsets
	Groups        []Group
	Tenants       []Tenant
	Encryption    Encryption
	Tier          *Tier      // nil if the node does not use an object store
	StorePath     *StorePath // nil if the node has no rack
	Shares        Shares
	ShareStalls   []ShareStall
	Backup        Backup
	Repair        Repair
	Schemas       []schemaapi.Report
	Moves         Moves
	Waits         []waits.Wait // the longest first
	Clients       ClientTelemetry
	ImageOffset   int64

	Authentications  []Authentications
	DelegationTokens int

	LogLinesDropped uint64 // by the process's logger
}

// Topic holds the traffic counters of one topic on this broker.
type Topic struct {
	Name                     string
	MessagesIn               uint64
	BytesIn, BytesOut        uint64
	ProduceRequests, Fetches uint64
}

// Authentications counts the SASL authentications with one mechanism on one listener.
type Authentications struct {
	Listener, Mechanism string
	Succeeded, Failed   uint64
}

// Listener holds the connection counters of one listener.
type Listener struct {
	Name              string
	Connections       int64
	Accepted, Refused uint64 // Refused: closed for a malformed or unsupported request
	OverHost          uint64 // closed for exceeding a per-address limit
	BlockedNanos      uint64 // time spent waiting for a connection to close
	ThrottledNanos    uint64 // time spent waiting because of connection rate limits
	BytesIn, BytesOut uint64
}

// Request holds the counters of one request type.
type Request struct {
	Name  string // as in Kafka's metrics: Produce, Fetch, ApiVersions
	Count uint64
	Bytes uint64
	Times Times // of completed requests
}

// Times holds the total time of requests, from their last byte to the last byte of the response,
// and its phases.
type Times struct {
	Total         histogram.Counts
	RequestQueue  histogram.Counts // waiting to be processed
	Local         histogram.Counts // processing
	Remote        histogram.Counts // waiting for disks, other brokers, records or group members
	ResponseQueue histogram.Counts // waiting to be sent
	ResponseSend  histogram.Counts
}

// Partition is one replica on this broker.
type Partition struct {
	Topic     string
	Partition int32
	Leader    bool
	Offline   bool
	Replicas  int
	InSync    int
	MinInSync int
	LogStart  int64
	LogEnd    int64
	// HeldUp is the number of offsets that read_committed consumers cannot read yet. OpenSeconds is
	// the age of the oldest open transaction.
	HeldUp      int64
	OpenSeconds float64
	Segments    int
	Bytes       int64
}

// Replication holds the metrics of replication between this broker and others.
type Replication struct {
	BytesIn, BytesOut   uint64 // record bytes fetched as a follower and sent as a leader
	BytesStreamed       uint64 // the part of BytesIn that arrived without a request
	MaxLag              int64  // maximum records by which a local follower trails its leader's high watermark
	FailedPartitions    int    // local followers that are backing off after a failure
	CorruptAnswers      uint64
	DisconnectedLeaders int
	Shrinks, Expands    uint64 // ISR changes of partitions that this broker leads
	RefusedISRs         uint64 // ISR updates that the controller rejected or did not respond to
}

// Dir holds the metrics of one log directory.
type Dir struct {
	Path            string
	Offline         bool
	Turns           uint64 // write cycles of the append goroutine
	Appends         uint64
	AppendedBytes   uint64
	DirectSyncs     uint64 // files synced directly to acknowledge writes
	JournalCommits  uint64
	JournalBytes    uint64
	BackgroundSyncs uint64
	PendingBytes    int64 // written but not yet durable
	OpenFiles       int
	Tails           int    // partitions that keep their newest bytes in memory
	TailBytes       uint64 // written from there without the page cache
	SyncMillis      int64  // duration so far of the sync in progress, or 0
	Full            bool   // out of space
}

// Cleaner holds the metrics of log compaction.
type Cleaner struct {
	Logs                 uint64 // logs compacted
	BytesRead, BytesKept uint64
	Recopied             float64 // fraction of the last log that was retained
	MaxSeconds           float64 // longest compaction of one log
	KeysUsed             float64 // highest utilization of a thread's key map
	DelaySeconds         float64 // longest delay beyond max.compaction.lag.ms
	MaxDirty             float64 // highest uncompacted fraction of a log
	Uncleanable          int     // logs that cannot be compacted
	UncleanableBytes     int64
	IdleMillis           int64 // time since the logs were last checked
	Dead                 bool
}

// Controller holds the metrics of this node's controller. Only the active controller sets the
// cluster-wide fields.
type Controller struct {
	Active            bool
	ActiveBrokers     int
	FencedBrokers     int
	Topics            int
	Partitions        int
	OfflinePartitions int
	PreferredAway     int // partitions whose leader is not the preferred replica
	UncleanElections  uint64
}

// Raft holds this node's view of the metadata quorum.
type Raft struct {
	State         string // leader, follower, candidate or observer; empty exports nothing
	Leader        int32  // -1 for none
	Epoch         int32
	HighWatermark int64
	LogEnd        int64
	Voters        int
}

// GroupCount is the number of this broker's classic groups in one state.
type GroupCount struct {
	State string // Empty, PreparingRebalance, CompletingRebalance, Stable
	Count int
}

// TypedGroupCount is the number of this broker's groups of one type in one state.
type TypedGroupCount struct {
	Type, State string
	Count       int
}

// Group holds the lag of a consumer group that this broker coordinates.
type Group struct {
	Name    string
	Records int64   // unread records
	Seconds float64 // time since the oldest unread record was written
}
