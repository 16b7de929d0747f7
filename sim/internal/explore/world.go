package explore

import (
	"github.com/moldau/moldau/broker/kafka"
	"github.com/moldau/moldau/internal/simhook/guard"
)

// World defines which events may happen and how often. Initially A is the leader in epoch 1 and all
// logs are empty.
type World struct {
	Name string
	// ISR is the initial ISR, which includes A (0).
	ISR []int
	// Order is the replica assignment, which determines the order of elections. Nil means A, B, C.
	// A broker that is not listed initially has no replica.
	Order []int
	// MoveTo is the assignment to which the operator may reassign the partition.
	MoveTo []int
	// MinISR is min.insync.replicas; 0 means 2.
	MinISR     int
	Durability kafka.Durability
	Unclean    bool // unclean.leader.election.enable
	// Mixed replaces the controller with a model of Apache Kafka's.
	Mixed bool
	// KafkaPeers makes each replica of a mixed world treat the others as Kafka's brokers.
	KafkaPeers bool

	// The budgets give the number of times that each event may happen in one history, at most 6.
	Appends   int
	Crashes   int
	Elections int // elections after the initial leader
	Fences    int
	Alters    int // AlterPartition requests that the controller processes
	Held      int // delayed messages or lost responses
	Rots      int // crashes that destroy the last synced batch
	Replaced  int // crashes after which the disk is replaced with an empty one
	Lags      int // times that replica.lag.time.max.ms elapses
	Deletes   int // DeleteRecords up to the high watermark
	Operator  int // elections, configuration changes and reassignments by the operator
	Failures  int // writes that fail on a full disk; they need SlowWrites
	Reported  int // broken links and slow disks that the controller acts on

	Torn    bool // a crash may leave a torn tail
	Clean   bool // processes may stop cleanly
	Reports bool // followers also report durable end offsets between fetches
	Marks   bool // every sync writes a synced-through mark, so rot is detected as damage
	Hints   bool // the high watermark checkpoint may survive a crash
	SlowCut bool // a truncation takes time, and a crash may interrupt it
	// SlowWrites makes the write of each append a step of its own.
	SlowWrites bool
	// Streams lets a leader continue a follower without requests. Each stream spends one of Held.
	Streams bool
	// SlowLogStart makes a change of the log start offset take time.
	SlowLogStart bool
	// Arrivals makes the high watermark wait for a follower that is about to join the ISR, until
	// the lag limit elapses.
	Arrivals bool
	AcksAll  bool  // appends use acks=all and are rejected below min.insync.replicas
	MinISRs  []int // values to which the operator may set min.insync.replicas

	// Verbose gives replicas the full metadata, for tests.
	Verbose bool
	// Out is the set of disabled rules.
	Out guard.Set
	// Prefix is a script that runs before the search.
	Prefix string

	budgets spent // all budgets, each with a bias of 8
	copies  int   // minimum number of disks that hold committed data
}

// spent counts the events that have happened, in four bits per kind.
type spent uint64

// The fields of spent.
const (
	spentAppends = iota
	spentCrashes
	spentFences
	spentAlters
	spentHeld
	spentRots
	spentReplaced
	spentLags
	spentDeletes
	spentOperator
	spentElections
	spentReported
	spentFailures
	spentLost // a bit for each broker whose disk lost synced data
)

// lostAt is the bit offset of spentLost.
const lostAt = 4 * spentLost

func (s spent) get(at int) int { return int(s>>(4*at)) & 15 }

// within reports whether s has spent no more of any budget than t, and has no lossy disk that t
// does not have.
func (s spent) within(t spent) bool {
	const lost, high = spent(15) << lostAt, spent(0x8888888888888888)
	return s == t || ((t|high)-s&^lost)&high == high && s&^t&lost == 0
}

func (s spent) plus(at int) spent { return s + 1<<(4*at) }

// lose records that the disk of broker i lost synced data.
func (s spent) lose(i int) spent { return s | 1<<(lostAt+i) }

// step encodes an event: its kind, its broker and a number.
type step uint16

type stepKind uint8

const (
	stepAppend stepKind = iota
	stepSync
	stepFetch
	stepReport
	stepAlter
	stepLearn
	stepCut
	stepLogStart
	stepLag
	stepFence
	stepUnfence
	stepCrash // number: batches kept * 2, + 1 for torn
	stepRevert
	stepRot
	stepReplace
	stepStop
	stepForget // loses the checkpoint of a broker that is down
	stepRestart
	stepRecover // an interrupted recovery
	stepDelete
	stepHoldFetch
	stepHoldResponse
	stepHoldReport
	stepHoldAlter
	stepLoseResponse
	stepDeliver // number: index of the message
	stepElect
	stepElectUnclean
	stepSetMinISR // number: the value
	stepReassign
	stepAvoid  // number: a bit for each broker that cannot reach this one
	stepDemote // number: 1 starts the demotion, and 0 ends it
	stepWrite
	stepFailWrite
	stepStream
	stepKinds
	// These kinds are used only in queries and are not steps.
	askRequest
	askTake
)

// stepNames holds the names of steps in scripts and counterexamples.
var stepNames = [stepKinds]string{
	"append", "sync", "fetch", "report", "alter", "learn", "cut", "log-start", "lag", "fence", "unfence", "crash", "revert", "rot",
	"replace", "stop", "forget", "restart", "recover", "delete", "hold-fetch", "hold-answer", "hold-report", "hold-alter", "lose-answer", "deliver",
	"elect", "elect-unclean", "set-min-isr", "reassign", "avoid", "demote", "write", "fail-write", "stream",
}

func makeStep(k stepKind, i, n int) step { return step(k)<<10 | step(i)<<8 | step(n) }

func (s step) kind() stepKind { return stepKind(s >> 10) }
func (s step) broker() int    { return int(s>>8) & 3 }
func (s step) number() int    { return int(s) & 255 }
