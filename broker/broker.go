package broker

import (
	"context"
	"errors"
	"fmt"
	"log/slog"
	"sync"
	"sync/atomic"

	"github.com/moldau/moldau/audit"
	"github.com/moldau/moldau/broker/cluster/courier"
	"github.com/moldau/moldau/broker/cluster/identity"
	"github.com/moldau/moldau/broker/cluster/prober"
	"github.com/moldau/moldau/broker/cluster/quorum"
	"github.com/moldau/moldau/broker/cluster/raftmeta"
	"github.com/moldau/moldau/broker/cluster/slowlink"
	"github.com/moldau/moldau/broker/cluster/uplink"
	"github.com/moldau/moldau/broker/config"
	"github.com/moldau/moldau/broker/event"
	"github.com/moldau/moldau/broker/internal/bootstrap"
	"github.com/moldau/moldau/broker/internal/convert"
	"github.com/moldau/moldau/broker/internal/status"
	"github.com/moldau/moldau/broker/kafka"
	"github.com/moldau/moldau/broker/metadata/metaimage"
	"github.com/moldau/moldau/broker/metadata/metaimage/published"
	"github.com/moldau/moldau/broker/partition/cleaner"
	"github.com/moldau/moldau/broker/partition/coord"
	"github.com/moldau/moldau/broker/partition/fetcher"
	"github.com/moldau/moldau/broker/partition/relay"
	"github.com/moldau/moldau/broker/partition/repair"
	"github.com/moldau/moldau/broker/partition/shard"
	"github.com/moldau/moldau/broker/policy/sasl"
	"github.com/moldau/moldau/broker/remote/backup"
	"github.com/moldau/moldau/broker/remote/tier"
	"github.com/moldau/moldau/broker/request/access"
	"github.com/moldau/moldau/broker/request/api"
	"github.com/moldau/moldau/broker/request/server"
	"github.com/moldau/moldau/broker/request/validation"
	"github.com/moldau/moldau/broker/storage/seal"
	"github.com/moldau/moldau/broker/storage/seglog/logdir"
	"github.com/moldau/moldau/broker/storage/tail"
	"github.com/moldau/moldau/clock"
	"github.com/moldau/moldau/disk/object"
	"github.com/moldau/moldau/disk/vfs"
	"github.com/moldau/moldau/internal/base/life"
	"github.com/moldau/moldau/internal/base/waits"
	"github.com/moldau/moldau/internal/protocol/healthapi"
	"github.com/moldau/moldau/internal/protocol/schemaapi"
	"github.com/moldau/moldau/internal/simhook/tune"
	"github.com/moldau/moldau/net/memnet"
	"github.com/moldau/moldau/net/tlsnet"
	"github.com/moldau/moldau/net/transport"
)

// Config configures a Broker. Settings, FS, Network, Clock, Entropy and Events are required. Shards
// is required unless the settings contain moldau.shards.
type Config struct {
	Settings *config.Broker
	FS       vfs.FS
	Network  transport.Network
	Clock    clock.Clock
	Entropy  clock.Entropy
	Events   event.Sink
	// OpenFiles is the process's limit on open files, including connections, or 0 if the limit is
	// unknown.
	OpenFiles int
	// MemoryLimit is the number of bytes that the process may use, or 0 if there is no limit.
	MemoryLimit int64
	// Shards is the number of shard goroutines to run if moldau.shards is not set. It must be at
	// least 1. In production, use the number of CPUs.
	Shards int
	// Store is the object store that moldau.store.url names, or nil if the node has none.
	Store object.Store
	// BundleStore is the object store that moldau.replication.store.url names, or nil if the bundles use Store.
	BundleStore object.Store
	// MasterKey is the master key that moldau.encryption.key names, or nil if the node has none.
	MasterKey MasterKey
	// Restore, if not nil, builds a new cluster from a backup.
	Restore *Restore
	// Security is required if any listener uses TLS.
	Security *Security
	// Notice, if not nil, receives audit entries. It must not block.
	Notice func(audit.Entry)
	// LogLevel, if not nil, is the level of the logger behind Events. Clients may then change the
	// level at run time.
	LogLevel *slog.LevelVar
	// WrapStart, if not nil, wraps the startup of each named component and must call begin. Use it to
	// set profiler labels on the goroutines that begin starts.
	WrapStart func(name string, begin func())
	// Diagnose, if not nil, handles the authorized requests of `moldau doctor`. Only Moldau's own binary
	// can set it.
	Diagnose func(healthapi.Request) ([]byte, error)
	// Schemas is required for schema validation. Package registry/resolver provides its values.
	Schemas func(schemaapi.Broker) schemaapi.Resolver
	// InitialUsers are created at startup if the cluster has no SCRAM users yet.
	InitialUsers []InitialUser
	// Tuning is reserved for Moldau's own tests and simulator. Its fields can change in any release.
	Tuning tune.Params
}

// Broker is one node of a cluster. Create it with New and start it with Run.
type Broker struct {
	cfg      Config
	identity identity.Identity
	internal *memnet.Network // connects this node's broker to its own controller

	offline      status.LostDirs
	lock         []interface{ Close() error }
	dirs         []*logdir.Dir
	memory       memoryPlan
	tails        *tail.Arena // shared by dirs; nil if there is no memory for tails
	holder       *published.Holder
	quorum       *quorum.Quorum
	controller   *server.Server
	access       *access.Access
	logins       *access.Logins
	tls          *tlsnet.Layer
	toNodes      transport.Network                // cfg.Network, with timeouts that adapt to distant nodes
	salted       sasl.Memo                        // caches salted passwords for authenticating to other nodes
	published    atomic.Pointer[published.Holder] // holder, for goroutines that may run before holder is set
	listenerGate *listenerGate                    // handler of the controller listener
	uplink       *uplink.Uplink
	fetcher      *fetcher.Fetcher
	prober       *prober.Prober // nil unless the node is a broker
	manager      atomic.Pointer[shard.Manager]
	kinds        coord.Kinds // coordinator kinds
	cleaner      atomic.Pointer[cleaner.Cleaner]
	repair       atomic.Pointer[repair.Service]
	corrupt      chan struct{} // wakes repair; capacity 1
	tier         *tier.Service
	relay        *relay.Service // nil without a rack
	handler      *api.Handler
	validation   *validation.Service
	inside       atomic.Pointer[api.Handler] // serves the requests that this broker sends to itself
	courier      *courier.Courier
	server       atomic.Pointer[server.Server]

	clientListens     []boundListener
	controllerListens []boundListener
	// expected is the address at which the other voters expect this node's controller, if no listen
	// address is configured. portTaken is the event to emit if the controller listener took a free
	// port instead of the default port.
	expected  string
	portTaken *DefaultPortTaken

	isrShrinks, isrExpands atomic.Uint64 // of the partitions that this broker leads

	keys       *seal.Keys // nil without a master key
	encryption keyService

	lag *status.Lag // consumer group lag

	configChanges status.ConfigChanges
	smallBatches  status.SmallBatches

	waits        *waits.Board
	tenants      access.Tenants
	pendingUsage pendingUsage
	placements   *placements // directory assignments not yet sent to the controller

	reserve   *raftmeta.Reserve              // used only by a controller
	backup    atomic.Pointer[backup.Service] // nil unless the node or the cluster has a store
	restoring *bootstrap.Restorer            // nil unless this start is part of a restore
	// downloaded is set if this start has written the logs from a backup and synced them.
	downloaded bool
	// imported is the state that an import from Apache Kafka has left for this start.
	imported convert.State
	// wasUnsynced is set if a directory had identity.MixedName when this run began. unsynced is set while one has it.
	wasUnsynced bool
	unsynced    atomic.Bool

	// disown is set if the cluster rejected this node. Shutdown then removes the identity from its
	// new log directories.
	disown bool

	// bootstrappedAt is the time at which this process bootstrapped a single-node cluster, or 0 if
	// it did not.
	bootstrappedAt atomic.Int64

	applied broadcast // signals that the manager has applied a metadata image

	ready    chan struct{}
	failed   chan error
	stop     chan struct{}
	stopOnce sync.Once
	life     *life.Life
	// incarnation identifies this run of the node. The broker and the controller share it.
	incarnation kafka.UUID
	// leaderlessUntil belongs to watchLeaderless, which runs in followLoop.
	leaderlessUntil clock.Mono
	wg              sync.WaitGroup

	mu          sync.Mutex
	cancelStart context.CancelFunc // cancels the waits during startup
}

type boundListener struct {
	config.Listener
	ln transport.Listener
}

// New validates cfg and returns a Broker. It does not acquire any resources.
func New(cfg Config) (*Broker, error) {
	switch {
	case cfg.Settings == nil, cfg.FS == nil, cfg.Network == nil, cfg.Clock == nil, cfg.Entropy == nil, cfg.Events == nil:
		return nil, errors.New("broker config: settings, file system, network, clock, entropy and events are required")
	case len(cfg.Settings.EncryptionKeys) > 0 && cfg.MasterKey == nil:
		return nil, errors.New("broker config: moldau.encryption.key is set, so a master key is required")
	case cfg.Settings.Mixed && cfg.Restore != nil:
		return nil, errors.New("broker config: a broker in an Apache Kafka cluster cannot restore a backup")
	case cfg.Settings.Shards == 0 && cfg.Shards < 1:
		return nil, errors.New("broker config: the number of shards is not set")
	case cfg.Store == nil && cfg.Settings.IsBroker && config.ResolveBackup(cfg.Settings.Layers()).Enabled, cfg.Restore != nil && cfg.Restore.Store == nil:
		return nil, errors.New("broker config: backups and restores require an object store")
	}
	switch class := cfg.Settings.ReplicaSelector; class {
	case "", config.RackAwareSelector, config.LeaderSelector:
	default:
		return nil, fmt.Errorf("replica.selector.class %s is not supported: use %s or %s", class, config.RackAwareSelector, config.LeaderSelector)
	}
	if err := checkSecurity(cfg.Settings, cfg.Security); err != nil {
		return nil, err
	}
	if cfg.LogLevel == nil {
		cfg.LogLevel = cfg.Settings.NewLogLevel()
	}
	l, memory := life.New(), cfg.planMemory()
	b := &Broker{
		tls: tlsnet.New(memory.tls), memory: memory, toNodes: slowlink.Over(cfg.Network, cfg.Clock),
		cfg: cfg, internal: memnet.NewUntil(cfg.Clock, l.Over()), life: l,
		listenerGate: &listenerGate{events: cfg.Events}, ready: make(chan struct{}), failed: make(chan error, 1), stop: make(chan struct{}),
		lag: status.NewLag(), waits: waits.NewBoard(cfg.Clock), tails: tail.NewArena(cfg.tailBytes(), cfg.Tuning.TailChunkBytes),
	}
	if b.encryption.b = b; cfg.MasterKey != nil {
		b.keys = seal.NewKeys(cfg.Entropy)
		b.keys.SetBufferBytes(b.memory.records)
	}
	b.listenerGate.mistaken = b.onMistakenIdentity
	b.kinds = coordinatorKinds(cfg.Settings, &cfg.Tuning, b.producersFencedBelow, b.fail)
	b.access = access.New(access.Config{
		Authorize: cfg.Settings.Authorize, SuperUsers: cfg.Settings.SuperUsers, AllowUnspoken: cfg.Settings.AllowUnspoken, Notice: cfg.Notice, Newest: b.imageIfAny,
	})
	var err error
	if b.logins, err = b.newLogins(); err != nil {
		return nil, err
	}
	b.listenerGate.mayJoin, b.listenerGate.logins = b.mayJoin, b.logins
	b.listenerGate.decoder = api.NewSASLDecoder()
	b.life.OnEnd(b.closeStop)
	return b, nil
}

// ErrAbandoned is returned by Run after a call to Abandon.
var ErrAbandoned = errors.New("the node was abandoned")

// labeled starts a component of the node through Config.WrapStart.
func (b *Broker) labeled(name string, begin func()) {
	if b.cfg.WrapStart == nil {
		begin()
		return
	}
	b.cfg.WrapStart(name, begin)
}

// Abandon releases a node after a simulated crash, in which its clock, network and disk terminate
// every goroutine that calls them. Abandon also terminates the goroutines that wait for each other
// inside the node. It does not shut anything down, save state or respond to requests. It does not
// block or call the node's clock, network or disk. If Run returns at all, it returns ErrAbandoned.
func (b *Broker) Abandon() { b.life.End() }

// closeStop closes b.stop. It is safe to call more than once.
func (b *Broker) closeStop() { b.stopOnce.Do(func() { close(b.stop) }) }

// Run starts the node, serves requests until ctx is canceled, and then shuts the node down cleanly.
// It returns an error if the node could not start, failed while running, or did not shut down
// cleanly.
func (b *Broker) Run(ctx context.Context) error {
	ctx, cancel := context.WithCancel(ctx)
	defer b.life.OnEnd(cancel)()
	defer cancel()
	started, cancelStart := context.WithCancel(ctx) // also cancels the waits of a failed startup
	defer cancelStart()
	b.setCancelStart(cancelStart)
	if err := b.start(started); err != nil {
		err = b.startFailure(err)
		if b.life.Ended() {
			return ErrAbandoned
		}
		stopRequested := ctx.Err() != nil
		if stopRequested { // a shutdown requested during startup is not a failure
			err = nil
		}
		opened := b.manager.Load() != nil // otherwise the log directories are unchanged since the last shutdown
		return errors.Join(err, b.close(stopRequested || !opened))
	}
	close(b.ready)
	select {
	case <-b.life.Over():
		return ErrAbandoned
	case <-ctx.Done():
		return b.close(true)
	case err := <-b.failed:
		return errors.Join(err, b.close(b.leavesCleanly(err)))
	}
}

// startFailure returns the cause of a failed startup. An error passed to fail takes precedence over
// err.
func (b *Broker) startFailure(err error) error {
	select {
	case cause := <-b.failed:
		err = errors.Join(cause, err)
	default:
	}
	if errors.Is(err, quorum.ErrNobodyKnown) {
		return fmt.Errorf("%w. If this node joined a cluster, start it again with the address of one of that cluster's controllers: --join HOST:PORT (controller.quorum.bootstrap.servers). "+
			"If its metadata log is lost, see \"Corrupt metadata log\" in docs/how-to/recover-from-failures.md", err)
	}
	if errors.Is(err, raftmeta.ErrDamaged) {
		err = fmt.Errorf("%w. If the cluster has other controllers, move this node's log directories away, start the node, "+
			"and make it a voter again with 'moldau cluster quorum replace %d'. Otherwise see \"Corrupt metadata log\" in docs/how-to/recover-from-failures.md",
			err, b.cfg.Settings.NodeID)
	}
	return err
}

func (b *Broker) setCancelStart(cancelStart context.CancelFunc) {
	b.mu.Lock()
	defer b.mu.Unlock()
	b.cancelStart = cancelStart
}

// Ready returns a channel that is closed when the node has started serving requests.
func (b *Broker) Ready() <-chan struct{} { return b.ready }

// Addr returns the bound address of the first client listener, or "" if the node is not a broker.
// Call it after Ready is closed.
func (b *Broker) Addr() string {
	if len(b.clientListens) == 0 {
		return ""
	}
	return b.clientListens[0].ln.Addr()
}

// Addrs returns the bound addresses of all listeners, keyed by listener name. Call it after Ready
// is closed.
func (b *Broker) Addrs() map[string]string {
	out := make(map[string]string)
	for _, l := range append(b.clientListens[:len(b.clientListens):len(b.clientListens)], b.controllerListens...) {
		out[l.Name] = l.ln.Addr()
	}
	return out
}

// ControllerAddr returns the address of the controller listener, or "" if the node is not a
// controller.
func (b *Broker) ControllerAddr() string {
	if len(b.controllerListens) == 0 {
		return ""
	}
	return b.controllerListens[0].ln.Addr()
}

// Identity returns the node's cluster ID, node ID and directory IDs. Call it after Ready is closed.
func (b *Broker) Identity() identity.Identity { return b.identity }

// Image returns the node's current metadata image. Call it after Ready is closed.
func (b *Broker) Image() *metaimage.Image { return b.holder.Load() }

// fail makes Run return err. Only the first error is kept. fail never blocks.
func (b *Broker) fail(err error) {
	select {
	case b.failed <- err:
	default:
	}
	b.mu.Lock()
	defer b.mu.Unlock()
	if b.cancelStart != nil {
		b.cancelStart()
	}
}
