package workload

import (
	"io"
	"time"

	"github.com/moldau/moldau/broker/metadata/metaimage"
	"github.com/moldau/moldau/internal/simhook/simcore"
	"github.com/moldau/moldau/linearizability/history"
	"github.com/moldau/moldau/sim/internal/actor"
	"github.com/moldau/moldau/sim/internal/actor/operations"
	"github.com/moldau/moldau/sim/internal/actor/unrecorded"
)

// This file has the names that are implemented in the packages below sim/internal/actor.

// The environment of the actors, the topics, and the writers of the history.
type (
	Actor        = actor.Actor
	Copy         = actor.Copy
	Counts       = actor.Counts
	Env          = actor.Env
	RaftScanner  = actor.RaftScanner
	Recorder     = actor.Recorder
	Scanner      = actor.Scanner
	StateScanner = actor.StateScanner
	Topic        = actor.Topic
	TopicSpec    = actor.TopicSpec
)

// The clients that operate the cluster, or read from its controllers.
type (
	Change         = operations.Change
	Controller     = operations.Controller
	MetadataReader = operations.MetadataReader
	Operator       = operations.Operator
	QuorumProbe    = operations.QuorumProbe
	Scratch        = operations.Scratch
	VoterChanger   = operations.VoterChanger
)

// The clients that send random or invalid requests, which are not in the history.
type (
	Blunderer    = unrecorded.InvalidRequester
	Committer    = unrecorded.Committer
	Fumbler      = unrecorded.RandomTxnClient
	Janitor      = unrecorded.GroupAdmin
	LongIDs      = unrecorded.LongIDs
	Ownership    = unrecorded.Ownership
	Prober       = unrecorded.Prober
	Protocol     = unrecorded.Protocol
	Queuer       = unrecorded.Queuer
	RandomAdmin  = unrecorded.RandomAdmin
	RandomMember = unrecorded.RandomMember
	RandomReader = unrecorded.RandomReader
	Rebalancer   = unrecorded.Rebalancer
	StateWriter  = unrecorded.StateWriter
	Venue        = unrecorded.SharedGroups
	Visitor      = unrecorded.ChurningMember
)

// The constants of those clients.
const (
	MessageMax       = unrecorded.MessageMax
	MetadataMax      = unrecorded.MetadataMax
	Migrating        = unrecorded.Migrating
	ProtocolClassic  = unrecorded.ProtocolClassic
	ProtocolConnect  = unrecorded.ProtocolConnect
	ProtocolConsumer = unrecorded.ProtocolConsumer
	ProtocolShare    = unrecorded.ProtocolShare
	ProtocolStreams  = unrecorded.ProtocolStreams
	ScratchTopic     = actor.ScratchTopic
	ShortLived       = unrecorded.ShortLived
)

// LastRaftEntry returns the index and term of the last complete entry in a segment, or zeros if
// there is none.
func LastRaftEntry(raw []byte) (index int64, term int32) {
	return actor.LastRaftEntry(raw)
}

// NewOperator returns an Operator whose requests time out after limit.
func NewOperator(env *Env, limit time.Duration) *Operator {
	return operations.NewOperator(env, limit)
}

// NewRaftScanner returns an empty scanner.
func NewRaftScanner(r *Recorder) *RaftScanner {
	return actor.NewRaftScanner(r)
}

// NewRecorder starts a history at the current time of base, which must be free of faults.
func NewRecorder(out io.Writer, base simcore.Timebase, header history.Header) (*Recorder, error) {
	return actor.NewRecorder(out, base, header)
}

// NewScanner returns an empty scanner.
func NewScanner(r *Recorder) *Scanner {
	return actor.NewScanner(r)
}

// NewStateScanner returns an empty scanner.
func NewStateScanner(r *Recorder) *StateScanner {
	return actor.NewStateScanner(r)
}

// NewVoterChanger returns a VoterChanger for a quorum in which all controllers are voters.
func NewVoterChanger(env *Env, controllers []Controller) *VoterChanger {
	return operations.NewVoterChanger(env, controllers)
}

// ScanImage records a node's metadata image. It skips an image that is empty or in the middle of a
// transaction.
func ScanImage(r *Recorder, node int32, img *metaimage.Image) {
	actor.ScanImage(r, node, img)
}
