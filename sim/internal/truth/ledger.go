package truth

import (
	"fmt"
	"strconv"
	"sync"
	"time"

	"github.com/moldau/moldau/internal/simhook/probe"
	"github.com/moldau/moldau/sim/internal/records"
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
	// Moment, if not nil, is called when a power loss of the node would be an informative test.
	Moment func(node int32, kind string)
	// Decrypt returns the plain form of an encrypted batch, or nil if no key decrypts it.
	Decrypt func(batch []byte, p probe.Partition) []byte
	// CompactedLater names a topic whose cleanup policy may change to compact, so that its keys are needed.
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
	riseCount  int                  // of all high watermarks
	backups    map[int64]int        // riseCount at the start of each backup, by its time
	decisions  map[decision][]located
	forced     map[decision]bool // the aborts that an operator has requested
	checks     map[string]int64
	contacts   contacts
	patterns   patterns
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
		backups: map[int64]int{}, patterns: patterns{},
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

	// cleanedBelow is the offset below which a cleaner has been able to change a replica, even in a pass
	// that has not completed.
	cleanedBelow int64

	keyed                 bool // the records of new batches are kept, because a cleaner may remove them
	transactional, tiered bool
	opaque                bool // the records of some batch are unknown
	misled                bool // a replica has accepted a corrupt base offset or leader epoch

	newest       probe.State       // of the replica with the latest metadata
	leaders      map[int32]*prefix // the leader's log in each epoch
	electedAt    map[int32]int64   // by epoch; see Config.Now
	commits      map[int32]prefix  // the leader's high watermark in each epoch
	committed    prefix            // the longest of them since the latest unclean election
	committedMax int64             // the highest of them
	rises        []commit          // of committed
	startMax     int64             // the highest log start offset of any leader
	reached      map[following][]reach
	groups       coordination        // at the latest batch that changed a group
	byLeader     map[groupEpoch]bool // the generations whose assignment a classic leader has made
	decided      coordination        // at the latest call of Coordinators
	sampled      Watermark           // the latest result of Watermarks

	allowances
	losses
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
		leaders: map[int32]*prefix{}, electedAt: map[int32]int64{}, commits: map[int32]prefix{}, reached: map[following][]reach{},
		allowances: allowances{
			forgotten: map[int64]int64{}, uncached: map[int64]int64{}, shortened: map[int64]int64{}, outdated: map[int64]int64{}, settled: map[int32]int64{},
		},
		losses: losses{unclean: -1, exposed: map[int32]int{}, lostEpoch: map[int32]int32{}, unindexed: map[int32]int64{}},
	}
	p.newest.PartitionEpoch, p.keyed = -1, id.Topic == l.cfg.CompactedLater
	l.partitions = append(l.partitions, p)
	return p
}

// named calls visit for the partitions with a directory name. A recreated topic has several.
func (l *Ledger) named(name string, visit func(*partition)) {
	l.mu.Lock()
	defer l.mu.Unlock()
	for _, p := range l.partitions {
		if p.name == name {
			visit(p)
		}
	}
}

// corrupt reports whether a fault has silently changed the partition's data.
func (p *partition) corrupt() bool {
	return p.misled || p.ledger.corrupt[p.name] || p.ledger.corrupt[""]
}

// violation reports a violation unless corruption explains it.
func (p *partition) violation(anomaly, format string, args ...any) {
	if !p.reported[anomaly] && (!p.corrupt() || independentOfFiles(anomaly)) {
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

// wasCommitted reports whether a batch has been below the high watermark of some leader.
func (p *partition) wasCommitted(b *batch) bool {
	return p.anyCommit(func(c prefix) bool { return b.end <= c.end && c.tip.has(b) })
}

// anyCommit reports whether the high watermark of any leader matches.
func (p *partition) anyCommit(matches func(prefix) bool) bool {
	if matches(p.committed) {
		return true
	}
	for _, c := range p.commits { //det:ok any match ends the search
		if matches(c) {
			return true
		}
	}
	return false
}

// cleaned reports whether a cleaner may have removed or changed a batch on some replica.
func (p *partition) cleaned(b *batch) bool { return b.base < p.cleanedBelow }
