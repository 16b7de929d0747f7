package history

// Format and Version identify the file format in the first line of a history.
const (
	Format  = "moldau-history"
	Version = 10
)

// versionMin is the oldest version that Load accepts. Later versions have only added members.
const versionMin = 9

// History is the record of one run.
type History struct {
	Header Header
	Topics []Topic
	Ops    []Op
	Events []Event
	End    int64 // true time in ns
}

// Header holds the properties of the whole run.
type Header struct {
	Format    string `json:"format"`
	Version   int    `json:"version"`
	Seed      uint64 `json:"seed,string"`
	Scenario  string `json:"scenario,omitzero"`
	EpochMs   int64  `json:"epochMs"`   // wall time in ms at true time 0
	SkewMaxMs int64  `json:"skewMaxMs"` // maximum skew of any broker's wall clock, in addition to EventClock
	// HeededMaxMs is the maximum skew of a wall clock that a broker still trusts. If it is 0, each
	// broker trusts its own clock regardless of skew.
	HeededMaxMs int64 `json:"heededMaxMs,omitzero"`
	// Elections is true if every unclean election that legitimately lost records is recorded as an
	// EventUnclean. A power loss alone then excuses nothing.
	Elections bool `json:"elections,omitzero"`
	// RetentionMs and RetentionBytes are the defaults for topics without their own value. -1 means
	// no limit. 0 means unknown, in which case any record may be deleted.
	RetentionMs    int64 `json:"retentionMs,omitzero"`
	RetentionBytes int64 `json:"retentionBytes,omitzero"`
}

// Durability is a topic's guarantee in case of power loss.
type Durability string

// Durability levels.
const (
	DurabilitySync Durability = "sync"
	DurabilityOS   Durability = "os"
)

// Topic is a topic ID and the guarantees with which the topic was created.
type Topic struct {
	ID             string     `json:"id"`
	Name           string     `json:"name"`
	Partitions     int32      `json:"partitions"`
	Durability     Durability `json:"durability"`
	RetentionMs    int64      `json:"retentionMs"`    // -1 for no limit
	RetentionBytes int64      `json:"retentionBytes"` // -1 for no limit
	AppendTime     bool       `json:"appendTime,omitzero"`
	Sparse         bool       `json:"sparse,omitzero"` // compacted or transactional: offsets may be missing
	// Compacted is true if a record may be removed once it is LagMs old and a newer record has the
	// same key.
	Compacted bool  `json:"compacted,omitzero"`
	LagMs     int64 `json:"lagMs,omitzero"`
	// TombstonesMs is how long a tombstone is kept after its first compaction. It may then be
	// removed even if no newer record exists.
	TombstonesMs int64 `json:"tombstonesMs,omitzero"`
	// OverheadBytes is the size that brokers may add to each batch, for example to encrypt it.
	OverheadBytes int64 `json:"overheadBytes,omitzero"`
}

// EventKind is the type of a fault, or of a mark that a checker needs.
type EventKind string

// Event kinds. Topic and Partition identify the affected partition. An event without a topic
// affects the whole node, and an event whose Node is also Unknown affects everything.
const (
	EventCrash     EventKind = "crash"      // a process was killed; its writes survive
	EventPowerLoss EventKind = "power-loss" // data that was not synced is lost
	EventRestart   EventKind = "restart"
	EventPause     EventKind = "pause"
	EventResume    EventKind = "resume"
	EventDamage    EventKind = "damage"           // more data was destroyed than the guarantee must survive
	EventReplaced  EventKind = "replaced"         // the node's replica was discarded, to be copied from other replicas
	EventUnclean   EventKind = "unclean-election" // the operator allowed data loss, or the last known leader was elected
	// EventLeader means that Node has become the partition leader. If Name is StaleLeader, it
	// instead means that Node considered itself the leader until this time, although another node
	// had taken over.
	EventLeader EventKind = "leader-change"
	// EventClock means that Node's wall clock is SkewMs ahead of true time. The clock is correct
	// before its first event. The skew changes linearly between events and is constant after the
	// last event. A jump is two events with the same time.
	EventClock      EventKind = "clock"
	EventGroupGone  EventKind = "group-gone"  // the group Name was deleted, so its generations start again
	EventGroupReset EventKind = "group-reset" // the group Name was legitimately reset
	EventHealed     EventKind = "healed"      // all faults have ended; Clients must make progress within DeadlineNs
	EventCleanStop  EventKind = "clean-stop"  // Left lists the resources that remained after the node shut down
	EventOutlived   EventKind = "outlived"    // Left lists the resources that remained long after process Name exited
	EventCorrupt    EventKind = "corrupt"     // a client received a malformed batch or a wrong checksum, and no fault explains it
	EventPrompt     EventKind = "prompt"      // no fault delays responses; each must arrive within DeadlineNs
	EventAvailable  EventKind = "available"   // despite current faults, an append with acks -1 must be acknowledged within DeadlineNs
	EventUnserved   EventKind = "unserved"    // the partition could not be read at the end; Name is the reason
	EventOffice     EventKind = "office"      // Node has become the active controller
	EventKept       EventKind = "kept"        // despite current faults, no new controller (with a topic: no new partition leader) may be elected within DeadlineNs
	EventForgotten  EventKind = "forgotten"   // Node rejected the next sequence of producer Name, and no fault explains the lost producer state
	EventThrownOut  EventKind = "thrown-out"  // a group removed member Name, last seen DeadlineNs earlier, and no fault explains it
	EventReadError  EventKind = "read-error"  // a single read of the partition's files failed
	EventFlip       EventKind = "flip"        // a read of the partition's log returned a flipped bit; the data on disk is intact
	// EventSucceeds means that despite current faults, an operation of the kind Name must start and
	// succeed within DeadlineNs.
	EventSucceeds EventKind = "succeeds"
	// EventReplica means that Node is a replica of the partition at the end and that no fault
	// affected this replica. Its final scans must contain all committed records.
	EventReplica EventKind = "replica"
	// EventBehind means that a replica of the partition is out of sync or not yet reassigned at the
	// end, although it had enough time. Name is the reason.
	EventBehind EventKind = "behind"
	// EventRepaired means that no replica of the partition has corrupt data any longer.
	EventRepaired EventKind = "repaired"
	// EventOffline means that Node took the log directory with its replica of the partition
	// offline.
	EventOffline EventKind = "offline"
	// EventLeads means that Node has started to lead a partition in the epoch in Lead. EventCut
	// means that Node has truncated its log as a follower.
	EventLeads EventKind = "leads"
	EventCut   EventKind = "log-cut"
	// EventWatermark reports a changed high watermark of the leader Node, in Lead. It is sampled, so
	// it serves only to explain a run.
	EventWatermark EventKind = "watermark"
	// EventVoted means that Node cast Vote in a controller election.
	EventVoted EventKind = "voted"
	// EventClientsEnd means that the clients of the healed mark start no more operations. Their groups
	// must have converged. The final reads may continue for a long time.
	EventClientsEnd EventKind = "clients-end"
	// EventProducer reports the ID and epoch, in Producer, that the partition leader Node has for a
	// producer at the end, after all committed records were read.
	EventProducer EventKind = "producer"
	// EventPromised declares that the run will record events or operations of the kind Name. If
	// Node or Clients are set, it will record them for that node and for each of those clients.
	EventPromised EventKind = "promised"
	// EventTierBreach reports that the audit of the object store found a violation. Name is the
	// anomaly, a colon and a description. EventTierAudited means that the audit has verified objects.
	EventTierBreach  EventKind = "tier-breach"
	EventTierAudited EventKind = "tier-audited"
	// EventFalseBelief reports that the state of a node differs from the truth. Name is as for
	// EventTierBreach.
	EventFalseBelief EventKind = "false-belief"
	// EventCalm means that no fault is active and that all nodes run, until the next EventCalmEnd.
	EventCalm    EventKind = "calm"
	EventCalmEnd EventKind = "calm-end"
	// EventOverdue reports work that the cluster has not done by its deadline. Name is as for
	// EventTierBreach.
	EventOverdue EventKind = "overdue"
	// EventUnjustified reports an error without a cause that a client received. Name is as for
	// EventTierBreach.
	EventUnjustified EventKind = "unjustified"
	// EventTxnTimedOut means that the coordinator Node has aborted the transaction of Producer after its timeout.
	EventTxnTimedOut EventKind = "txn-timed-out"
	// EventShareSkipped means that the share group Name has given up the records below Offset, because they were deleted.
	EventShareSkipped EventKind = "share-skipped"
	// EventIDExpired means that a coordinator has removed the idle transactional ID Name.
	EventIDExpired EventKind = "id-expired"
	// EventLog describes, in Log, what the leaders of the partition have appended during the whole run.
	EventLog         EventKind = "log"
	EventNetworkCut  EventKind = "network-cut"
	EventNetworkHeal EventKind = "network-heal"
	EventFault       EventKind = "fault" // any other fault; Name describes it
)

// Values of Event.Name that change the meaning of an event.
const (
	// StaleLeader is the Name of an EventLeader.
	StaleLeader = "stale"
	// SparedCopies is the Name of an EventDamage that affects one replica while other replicas are
	// intact. Clients may encounter the corruption, but no data is lost.
	SparedCopies = "spared"
	// Misdirected is the Name of an EventDamage caused by a write that was meant for another
	// location. Reads may return complete batches of another log.
	Misdirected = "misdirect"
)

// Event is one fault or mark.
type Event struct {
	Kind       EventKind  `json:"kind"`
	At         int64      `json:"at"` // true time in ns
	Node       int32      `json:"node"`
	Topic      string     `json:"topic,omitzero"`
	Partition  int32      `json:"partition"`
	Name       string     `json:"name,omitzero"`
	SkewMs     int64      `json:"skewMs,omitzero"`
	Offset     int64      `json:"offset,omitzero"`
	Clients    []string   `json:"clients,omitempty"`
	DeadlineNs int64      `json:"deadlineNs,omitzero"`
	Left       []Leftover `json:"left,omitempty"`
	Lead       *Lead      `json:"lead,omitzero"`
	Log        *Log       `json:"log,omitzero"`
	Vote       *Vote      `json:"vote,omitzero"`
	Producer   *Producer  `json:"producer,omitzero"`
}

// Vote is a vote that a controller cast. Voter is the controller's identity in the quorum, which
// changes if its disk is wiped.
type Vote struct {
	Voter string `json:"voter"`
	To    string `json:"to"`
	Term  int32  `json:"term"`
}

// Lead describes a node's log of a partition in a leader epoch. Topic is the topic's name, which
// another topic may have reused since. The events EventLeads and EventCut also have the topic's ID.
type Lead struct {
	Topic         string `json:"topic"`
	Epoch         int32  `json:"epoch"`
	End           int64  `json:"end"`              // log end offset when leadership starts, or after the truncation
	HighWatermark int64  `json:"highWatermark"`    // as known to the node, before any truncation
	Damaged       bool   `json:"damaged,omitzero"` // the leader knows that its log may be missing committed records
}

// Leftover is a kind of resource that a process leaked.
type Leftover struct {
	What    string `json:"what"` // goroutines, descriptors, bytes, timers
	Count   int64  `json:"count"`
	Allowed int64  `json:"allowed"`
}
