package replica

import (
	"github.com/moldau/moldau/broker/kafka"
	"github.com/moldau/moldau/broker/storage/buffer"
	"github.com/moldau/moldau/broker/storage/seglog"
)

// Position is the state that a follower sends to the leader in a fetch or a DurableReport.
type Position struct {
	Broker      int32
	BrokerEpoch int64 // -1 if unknown; the position is then ignored
	LeaderEpoch int32 // the epoch under which the position was sent
	LEO         int64
	LastEpoch   int32 // of the last batch, NoEpoch for an empty log
	// Durable is D; -1 for unknown. DurableEpoch is the epoch of the batch below it.
	Durable      int64
	DurableEpoch int32
	LogStart     int64 // the durable log start offset; -1 if unknown, see Ask
}

// Member is a replica in a proposed ISR, with the broker epoch of the intended incarnation.
type Member struct {
	Broker int32
	Epoch  int64
}

// ProposalKind is the change that a Proposal requests.
type ProposalKind uint8

// Only ProposeISR has an Attempt. The others are repeated until the metadata shows their effect.
const (
	ProposeISR      ProposalKind = iota
	ProposeHandOver              // elect the planned leader
	ProposeDeletion              // record a deletion
)

// Proposal is a change that the leader requests from the controller with AlterPartition.
type Proposal struct {
	Kind                        ProposalKind
	ID                          kafka.TopicPartition
	LeaderEpoch, PartitionEpoch int32
	ISR                         []Member
	// Whole lists the ISR members whose doubt mark this proposal clears.
	Whole []int32
	// Recovered is the LeaderRecoveryState to send: RECOVERED, or RECOVERING.
	Recovered bool
	Attempt   uint64 // returned in ProposalResult
	// DeletedBelow is the offset of a ProposeDeletion.
	DeletedBelow int64
}

// ProposalResult is the outcome of a Proposal.
type ProposalResult struct {
	Attempt uint64
	Code    kafka.ErrorCode
	// Unanswered reports that the connection broke or the request timed out. The controller may
	// have accepted the request or may still accept it.
	Unanswered bool
	// PartitionEpoch is the epoch that an accepted proposal starts.
	PartitionEpoch int32
}

// Ask is a follower's next fetch request, with the state under which it is sent.
type Ask struct {
	Leader        int32
	LeaderEpoch   int32
	Offset        int64 // LEO
	LastEpoch     int32 // of the last batch, NoEpoch for an empty log
	Durable       int64
	DurableEpoch  int32 // of the batch below Durable
	LogStart      int64 // the durable log start offset; -1 if the log is empty and the leader must supply its start
	HighWatermark int64
	Incarnation   uint64
}

// Answer is a leader's response to an Ask for one partition.
type Answer struct {
	Ask                     Ask
	Code                    kafka.ErrorCode
	HighWatermark, LogStart int64
	Diverging               EpochEnd               // Epoch >= 0 if the log diverges from the leader's
	Producers               []seglog.ProducerEntry // producer state below LogStart, if the log must restart there
	// Batches are complete and have valid checksums. Data holds exactly these batches, and the
	// state machine takes ownership of it.
	Batches []seglog.Batch
	Data    buffer.Slice
	// Step is the response's place in a stream, and Request numbers the request that started it. If the
	// response follows another, the Offset and LastEpoch of Ask are those that it continues.
	Step    StreamStep
	Request uint64
}

// FollowerState is the leader's view of a follower.
type FollowerState struct {
	Broker   int32
	LEO      int64 // -1 if unknown, as are the next two fields
	Durable  int64
	LogStart int64
	InISR    bool
}
