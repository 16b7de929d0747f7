package harness

import (
	"math/rand/v2"
	"time"

	"github.com/moldau/moldau/broker/event"
	"github.com/moldau/moldau/broker/metadata/metaimage"
	"github.com/moldau/moldau/internal/simhook/simcore"
	"github.com/moldau/moldau/linearizability/history"
	"github.com/moldau/moldau/sim/internal/actor"
	"github.com/moldau/moldau/sim/internal/draws"
	"github.com/moldau/moldau/sim/internal/fault"
	"github.com/moldau/moldau/sim/internal/replay"
	"github.com/moldau/moldau/sim/internal/secrets"
	"github.com/moldau/moldau/sim/internal/truth"
	"github.com/moldau/moldau/sim/internal/world"
)

// CoreTag is the build tag of the core guest, which omits the services and the client libraries.
// They take much of the time of a first build, and most scenarios do not run them.
const CoreTag = "moldau_sim_core"

// Scenario is a kind of run.
type Scenario struct {
	// Libraries is true if the scenario runs third-party libraries, whose locks a synctest bubble
	// cannot wait for. The core guest omits such a scenario; see CoreTag.
	Libraries bool
	Name      string
	// About describes the scenario in one sentence.
	About string
	// Resumes is the p99, over all seeds, of the time until appends resume after the script
	// interrupts them. Zero means no guarantee.
	Resumes time.Duration
	// Strikes is the time by which the script has called Stage.Available at least once. Zero means
	// no guarantee.
	Strikes time.Duration
	// Weight is the number of seeds that the scenario gets in each rotation of a sweep that spreads
	// its seeds. Zero means one.
	Weight int
	// Plan draws a run.
	Plan func(d *Draw) Plan
}

// Draw holds the inputs from which a plan is drawn.
type Draw struct {
	// Rand is the plan's own random stream. Streams provides additional streams.
	Rand    *rand.Rand
	Streams simcore.Streams
	// Duration is the time during which clients run and faults are injected.
	Duration time.Duration

	Features string // the option features
}

// Plan describes one run.
type Plan struct {
	Nodes []world.NodeConfig
	// Later is the number of nodes, at the end of Nodes, that the script starts.
	Later int
	// Topics are created before the clients start.
	Topics []actor.TopicSpec
	// Clients returns the run's clients. Each has its own host ("c1", ...).
	Clients func(topics []*actor.Topic) []actor.Actor
	// Unrecorded returns additional clients whose requests are not in the history. They run as long
	// as Clients and are subject to the same faults. Violations returns their results for the checkers.
	Unrecorded func(topics []*actor.Topic) []actor.Actor
	Violations func() []history.Leftover
	// Secrets inspects the disks of encrypted nodes, and decrypts them for the scans. It may be nil.
	Secrets *secrets.Checker
	// Faults are injected while the clients run.
	Faults fault.Swarm
	// CopiesLostMax is the number of replicas of a partition that may be lost simultaneously. If
	// that covers all replicas, data loss is legitimate, and the history records it.
	CopiesLostMax int
	// Net describes all links in the absence of faults; see simnet.Link. The zero value has no
	// delay.
	Net draws.Net
	// Resettle draws new settings for a process that a fault restarts.
	Resettle func(*rand.Rand) world.Settings
	// Script, if not nil, runs concurrently with the clients and causes events in a specific order.
	// It must return when Stage.Stop is closed.
	Script func(s *Stage)
	// Store, if not nil, is the object store of all nodes. The run injects its faults, and audits the
	// objects of the tiered topics.
	Store *world.Store
	// Evicts allows aimed faults to move the replicas of any partition to other brokers.
	Evicts bool
	// Settle continues the run until the progress deadline after the heal, so that sessions
	// expire before the checkers require that groups have converged.
	Settle bool
	// FullSize keeps the production values of all bounds and counters. A plan sets it if its script
	// depends on timing, or calls Stage.Available or Stage.Kept.
	FullSize bool
	// HeededMax is the maximum error of any wall clock that a node acts on. Zero means no
	// guarantee.
	HeededMax time.Duration
	// Prompt is the maximum response time under the plan's faults, including any wait that the
	// client requested. Zero means no guarantee.
	Prompt time.Duration

	Groups *truth.GroupRules // see truth.Config.Groups
	// deadlines requires all due work in the calm phases and at the end of the run.
	deadlines bool
	// FailingDisk, if not nil, is the ID of the only node that has I/O errors.
	FailingDisk *int32
	// RestartsIdle restarts the nodes at the end of the run, when the state of the clients has expired.
	RestartsIdle bool
	// Undo, if not nil, reverts the changes of the script before a calm phase.
	Undo func(*actor.Env)
	// Emitted, if not nil, receives the events of all nodes. It must not block.
	Emitted func(*world.Node, event.Event)
	// Diverges is set if the script often makes a leader lose records that it has appended. The nodes then take
	// backups, which may have such records.
	Diverges bool
	// Driller is set if the nodes take backups.
	Driller *driller
	// Generated is set if the seed has chosen the features.
	Generated *FeatureSet
	// CrashesOne is set if only the script that corrupts replicas may crash a node.
	CrashesOne bool
	// ModelOnly is set if the run drives state machines outside its nodes. Its rare states do not count.
	ModelOnly bool
	// IDExpiration is transactional.id.expiration.ms, if IDs expire during the run.
	IDExpiration time.Duration
	GroupSizeMax int // see truth.Config.GroupSizeMax
}

// Stage gives a script access to the run.
type Stage struct {
	World   *world.World
	Topics  []*actor.Topic
	Clients []string // hosts
	Rand    *rand.Rand
	Stop    <-chan struct{}
	// Env returns the environment for one of the script's own clients, which needs a unique name.
	Env func(name string) *actor.Env
	// Injector provides the sites at which a script injects named faults.
	Injector *fault.Injector
	// Leader returns the latest leader of a partition, or nil if there has been none.
	Leader func(topic *actor.Topic, partition int32) *world.Node
	// Controller returns the latest active controller, or nil if there has been none.
	Controller func() *world.Node
	// InOffice reports whether a node considers itself the active controller.
	InOffice func(n *world.Node) bool
	// Available announces to the checkers that appends to a partition must resume within the given
	// time, despite the faults that follow.
	Available func(topic *actor.Topic, partition int32, why string, within time.Duration)
	// Kept announces to the checkers that the active controller and the leaders of the topics must
	// not change for the given time, despite the faults that follow.
	Kept func(why string, within time.Duration, topics ...*actor.Topic)
	// Discard removes the log of a partition from the disks of a stopped node.
	Discard func(n *world.Node, topic *actor.Topic, partition int32) error
	// DurableEnds records the data that a node's in-sync replicas would have after a power loss.
	DurableEnds func(n *world.Node)
	// PackChecks frees the memory that the checkers can rebuild, and returns the bytes that they must keep.
	PackChecks func() int64
	// Leave adds a leftover for the checkers to evaluate at the end.
	Leave func(history.Leftover)

	CrashesOne  bool   // see Plan.CrashesOne
	FailingDisk *int32 // see Plan.FailingDisk

	// Expect requires that the metadata satisfies a condition when the clients have stopped.
	Expect      func(what string, holds func(*metaimage.Image) bool)
	Image       func() *metaimage.Image           // the most recent metadata that any node has
	MayKeepCopy func(ReplicaKey) bool             // see run.mayKeepCopy
	Rotted      func(RottenBatch)                 // see run.rotted
	Engine      func(seed uint64, episodes int)   // see run.exerciseEngine
	Succeeds    func(history.Kind, time.Duration) // see history.EventSucceeds
	ForcedAbort func(producer int64, epoch int16) // see truth.Ledger.ForcedAbort
	NewSite     func(name string) *world.World    // see run.newSite
	schedule    *replay.Schedule
	track       *replay.Track // the source of Rand
}

// Swarm draws a swarm from the named faults.
func (d *Draw) Swarm(names ...string) fault.Swarm {
	return fault.Draw(d.Streams.Stream("faults"), draws.Faults(names...), false)
}
