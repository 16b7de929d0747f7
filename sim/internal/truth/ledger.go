package truth

import (
	"fmt"
	"math"
	"strconv"
	"sync"
	"time"

	"github.com/moldau/moldau/internal/simhook/probe"
	"github.com/moldau/moldau/sim/records"
)

// The topics of the coordinators.
const (
	offsetsTopic      = "__consumer_offsets"
	transactionsTopic = "__transaction_state"
	shareStateTopic   = "__share_group_state"
)

// Config configures a Ledger. The functions must not block or call the Ledger.
type Config struct {
	// Report receives each violation, at most once per partition and anomaly.
	Report func(anomaly, text string)
	// MayHaveLost reports whether the partition may legitimately have lost committed records, or no
	// longer exists. synced is true if its durability is sync.
	MayHaveLost func(p probe.Partition, synced bool) bool
	// Moment, if not nil, is called when a power loss of the node would be an informative test.
	Moment func(node int32, kind string)
	// Decrypt returns the plain form of an encrypted batch, or nil if no key decrypts it.
	Decrypt func(batch []byte, p probe.Partition) []byte
	// CompactedLater names a topic whose cleanup policy may change to compact.
	CompactedLater string
	// IDExpiration is the idle time after which a transactional ID may expire, or 0 if none may. Expired
	// is called when a coordinator appends the tombstone of an ID.
	IDExpiration time.Duration
	// GroupSizeMax is group.max.size, or 0 if no group reaches it.
	GroupSizeMax int
	Expired      func(id string)
	// Groups, if not nil, enables the checks of removals and of the coordinators' responses.
	Groups *GroupRules
	// Deleted reports whether the topic with the given ID no longer exists.
	Deleted func(id [16]byte) bool
	// TierStart returns the log start offset that the metadata has for a tiered partition.
	TierStart func(id [16]byte, partition int32) int64
	// ProducerEpochLast is the highest epoch that a transactional producer may receive.
	ProducerEpochLast int16
	// NowMs returns the true time. It may be nil if the run has no restore points.
	NowMs func() int64
	// Now returns the time of the history, in ns.
	Now func() int64
}

// Ledger holds the true history of a cluster's partitions. It is safe for concurrent use.
type Ledger struct {
	cfg Config

	mu         sync.Mutex
	partitions []*partition
	serial     int64
	opened     int // the number of replicas that were opened
	reader     records.Reader
	processes  map[registration]int // the process that had each broker epoch
	corrupt    map[string]bool      // by the name of the partition; "" means all
	rots       []rot                // in the order of the faults
	jumps      map[int32]int        // of each node's clock
	decisions  map[decision][]located
	forced     map[decision]bool // the aborts that an operator has requested
	checks     map[string]int64
	contacts   contacts
}

// registration is a broker with one of its broker epochs.
type registration struct {
	node  int32
	epoch int64
}

// New returns an empty Ledger.
func New(cfg Config) *Ledger {
	return &Ledger{
		cfg: cfg, processes: map[registration]int{}, corrupt: map[string]bool{}, jumps: map[int32]int{},
		decisions: map[decision][]located{}, forced: map[decision]bool{}, checks: map[string]int64{},
	}
}

// ForcedAbort allows an abort marker that an operator writes without a coordinator.
func (l *Ledger) ForcedAbort(producer int64, epoch int16) {
	l.mu.Lock()
	defer l.mu.Unlock()
	l.forced[decision{producer, epoch, aborted}] = true
}

// Corrupted excuses most violations in the partition with the given directory name, because a fault
// has silently changed its data. An empty name means all partitions.
func (l *Ledger) Corrupted(name string) {
	l.mu.Lock()
	defer l.mu.Unlock()
	l.corrupt[name] = true
}

// IsCorrupt reports whether Corrupted has excused the partition with the given directory name.
func (l *Ledger) IsCorrupt(name string) bool {
	l.mu.Lock()
	defer l.mu.Unlock()
	return l.corrupt[name] || l.corrupt[""]
}

// Checks adds to counts how often each kind of check was made.
func (l *Ledger) Checks(counts map[string]int64) {
	l.mu.Lock()
	defer l.mu.Unlock()
	for name, n := range l.checks { //det:ok fills a map
		counts["checked."+name] = n
	}
}

// partition is the history of one partition.
type partition struct {
	probe.Partition
	name     string
	ledger   *Ledger
	batches  map[position]*batch
	branches []*branch
	replicas []*replica // the latest incarnation on each node
	reported map[string]bool

	compactedTo int64 // the highest end of any replica's pass

	synced, compacted, mirrored bool
	transactional, tiered       bool
	opaque                      bool // the records of some batch are unknown
	imported                    bool // some batch was not appended in this cluster
	misled                      bool // a replica has accepted a corrupt base offset or leader epoch

	newest    probe.State       // of the replica with the latest metadata
	leaders   map[int32]*prefix // the leader's log in each epoch
	electedAt map[int32]int64   // by epoch; see Config.Now
	commits   map[int32]prefix  // the leader's high watermark in each epoch
	committed prefix            // the longest of them since the latest unclean election
	rises     []commit          // of committed
	unclean   int32             // the epoch of the latest unclean election, or -1
	startMax  int64             // the highest log start offset of any leader
	reached   map[following][]reach
	groups    coordination        // at the latest batch that changed a group
	byLeader  map[groupEpoch]bool // the generations whose assignment a classic leader has made
	decided   coordination        // at the latest call of Coordinators
	sampled   Watermark           // the latest result of Watermarks

	allowances
}

// position identifies a batch by its leader epoch and its end offset. Compaction keeps both for the
// last batch of each range that it merges.
type position struct {
	epoch int32
	end   int64
}

// partition returns the history of a partition, which it creates if necessary.
func (l *Ledger) partition(id probe.Partition) *partition {
	for _, p := range l.partitions {
		if p.Partition == id {
			return p
		}
	}
	p := &partition{
		Partition: id, name: id.Topic + "-" + strconv.Itoa(int(id.Index)), ledger: l, batches: map[position]*batch{}, reported: map[string]bool{}, byLeader: map[groupEpoch]bool{},
		leaders: map[int32]*prefix{}, electedAt: map[int32]int64{}, commits: map[int32]prefix{}, unclean: -1, reached: map[following][]reach{},
		allowances: allowances{forgotten: map[int64]int64{}, uncached: map[int64]int64{}, shortened: map[int64]int64{}, settled: map[int32]int64{}, producersMax: math.MaxInt},
	}
	p.newest.PartitionEpoch, p.compacted = -1, id.Topic == l.cfg.CompactedLater
	l.partitions = append(l.partitions, p)
	return p
}

// violation reports a violation unless corruption explains it.
func (p *partition) violation(anomaly, format string, args ...any) {
	corrupt := p.misled || p.ledger.corrupt[p.name] || p.ledger.corrupt[""]
	if !p.reported[anomaly] && (!corrupt || independentOfFiles(anomaly)) {
		p.reported[anomaly] = true
		p.ledger.cfg.Report(anomaly, p.name+": "+fmt.Sprintf(format, args...))
	}
}

// independentOfFiles reports whether an anomaly concerns only the messages between replicas.
func independentOfFiles(anomaly string) bool {
	switch anomaly {
	case "commit-without-log", "joins-without-log", "joins-while-fenced", "watermark-stalled":
		return true
	}
	return false
}

// mayHaveLost reports whether records that were committed may be missing.
func (p *partition) mayHaveLost() bool {
	return p.unclean >= 0 || p.mayHaveLostSinceElection()
}

// mayHaveLostSinceElection is mayHaveLost for the records committed since the latest unclean election.
func (p *partition) mayHaveLostSinceElection() bool {
	return p.mirrored || p.misled || p.ledger.corrupt[p.name] || p.ledger.cfg.MayHaveLost(p.Partition, p.synced)
}

// isCommitted reports whether a batch is below the high watermark of some leader.
func (p *partition) isCommitted(b *batch) bool {
	return b.end <= p.committed.end && p.committed.tip.has(b)
}
