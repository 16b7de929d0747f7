package broker

import (
	"context"
	"errors"
	"fmt"
	"hash/fnv"
	"math"
	"sync"
	"time"

	"github.com/moldau/moldau/broker/api"
	"github.com/moldau/moldau/broker/config"
	"github.com/moldau/moldau/broker/controller"
	"github.com/moldau/moldau/broker/identity"
	"github.com/moldau/moldau/broker/internal/bootstrap"
	"github.com/moldau/moldau/broker/kafka"
	"github.com/moldau/moldau/broker/metaimage"
	"github.com/moldau/moldau/broker/metaimage/published"
	"github.com/moldau/moldau/broker/quorum"
	"github.com/moldau/moldau/broker/quota"
	"github.com/moldau/moldau/broker/raftmeta"
	"github.com/moldau/moldau/broker/seglog/logdir"
	"github.com/moldau/moldau/broker/server"
	"github.com/moldau/moldau/broker/shard"
	"github.com/moldau/moldau/disk/vfs"
	"github.com/moldau/moldau/net/transport"
)

const (
	// lockName is the lock file that keeps a second node out of a directory. It is locked before
	// anything in the directory is read.
	lockName = "moldau.lock"
	// internalListener is the name of the in-process controller listener, which is trusted. The
	// names of configured listeners are in upper case, so they never equal this name.
	internalListener = "in-process"
	// internalAddress is the address of the in-process controller listener.
	internalAddress = "controller:1"
)

// start runs the startup sequence until the node serves requests. On error, the caller closes
// whatever was opened.
func (b *Broker) start(ctx context.Context) error {
	set := b.cfg.Settings
	b.encryption.starting = ctx
	b.corrupt = make(chan struct{}, 1)
	b.reserve = raftmeta.NewReserve(b.cfg.FS, set.MetadataDir, b.cfg.Tuning.metadataReserveBytes())
	if err := b.listen(); err != nil {
		return err
	}
	if err := b.prepareDirectories(); err != nil {
		return err
	}
	if err := b.prepareRestore(ctx); err != nil {
		return err
	}
	if set.IsController {
		if err := b.startController(); err != nil {
			return err
		}
	}
	store, err := b.identify(ctx)
	if err != nil {
		return err
	}
	if store, err = b.bootstrapImported(ctx, store); err != nil {
		return err
	}
	if err := b.openAll(store); err != nil {
		return err
	}
	if err := b.startUplink(ctx); err != nil {
		return err
	}
	if set.IsController {
		b.wg.Go(b.keepMetadataReserve)
	}
	if err := b.restoreLogs(ctx); err != nil {
		return err
	}
	if err := b.rejectSecondCluster(ctx); err != nil {
		return err
	}
	if err := b.checkImportedStore(ctx); err != nil {
		return err
	}
	if err := b.startKeys(ctx); err != nil {
		return err
	}
	if !set.IsBroker {
		if err := b.completeImport(); err != nil {
			return err
		}
		return b.users().CreateInitial(b.holder.Load(), b.cfg.InitialUsers)
	}
	if err := bootstrap.CheckDefaultID(set, b.identity, b.dirs, b.holder.Load()); err != nil {
		b.disown = true
		return err
	}
	if err := b.startTier(ctx); err != nil {
		return err
	}
	if err := b.truncateUngranted(); err != nil {
		return err
	}
	if err := b.register(ctx); err != nil {
		return err
	}
	if err := b.completeRestore(); err != nil {
		return err
	}
	if err := b.completeImport(); err != nil {
		return err
	}
	if err := b.encryption.keeper.Settle(ctx); err != nil { // encryption may have started before the registration
		return err
	}
	if err := b.startManager(); err != nil {
		return err
	}
	if err := b.unfence(ctx); err != nil {
		return err
	}
	if err := b.encryption.keeper.Settle(ctx); err != nil { // the registration may have raised the cluster level
		return err
	}
	if err := b.users().CreateFirst(b.manager.Load().Image()); err != nil {
		return err
	}
	if err := b.users().CreateInitial(b.holder.Load(), b.cfg.InitialUsers); err != nil {
		return err
	}
	return b.serve()
}

// listen binds all listeners first, so that an address in use is detected before anything on disk
// changes.
func (b *Broker) listen() error {
	for _, l := range b.cfg.Settings.Listeners {
		ln, err := b.cfg.Network.Listen(l.Address())
		if l.Default && errors.Is(err, transport.ErrInUse) {
			free := l
			free.Port = 0
			if ln, err = b.cfg.Network.Listen(free.Address()); err == nil {
				b.portTaken = &DefaultPortTaken{Listener: l.Name, Taken: l.Address(), Address: ln.Addr()}
			}
		}
		if err != nil {
			return fmt.Errorf("listener %s: listen on %s: %w", l.Name, l.Address(), err)
		}
		bound := boundListener{Listener: l, ln: b.listenSecured(l, ln)}
		if l.Controller {
			b.controllerListens = append(b.controllerListens, bound)
		} else {
			b.clientListens = append(b.clientListens, bound)
		}
	}
	return nil
}

// prepareDirectories creates missing log directories and locks the metadata directory. If a log
// directory cannot be created, package identity later takes it offline.
func (b *Broker) prepareDirectories() error {
	set := b.cfg.Settings
	if err := identity.Check(b.identityConfig()); err != nil {
		return err
	}
	for _, dir := range set.LogDirs {
		if err := b.cfg.FS.MkdirAll(dir); err != nil && dir == set.MetadataDir {
			return fmt.Errorf("log directory %s: %w", dir, err)
		}
	}
	if err := b.cfg.FS.MkdirAll(set.MetadataDir); err != nil {
		return fmt.Errorf("metadata directory %s: %w", set.MetadataDir, err)
	}
	lock, err := b.cfg.FS.Lock(set.MetadataDir + "/" + lockName)
	if err != nil {
		if errors.Is(err, vfs.ErrLocked) {
			return fmt.Errorf("%s is in use by another running node", set.MetadataDir)
		}
		return fmt.Errorf("lock %s: %w", set.MetadataDir, err)
	}
	b.lock = append(b.lock, lock)
	return nil
}

func (b *Broker) storeConfig() raftmeta.StoreConfig {
	return raftmeta.StoreConfig{
		FS: b.cfg.FS, Clock: b.cfg.Clock, LogDir: b.cfg.Settings.MetadataDir, Reserve: b.reserve,
		OnFailure: func(err error) { b.fail(fmt.Errorf("metadata log: %w", err)) },
	}
}

func (b *Broker) identityConfig() identity.Config {
	set := b.cfg.Settings
	return identity.Config{
		FS: b.cfg.FS, Entropy: b.cfg.Entropy, NodeID: set.NodeID,
		LogDirs: set.LogDirs, MetadataDir: set.MetadataDir, Controller: set.IsController, Told: !bootstrap.Alone(set),
	}
}

// identify determines the node's identity. On a first start it returns the Raft store that it
// opened; otherwise the store is nil.
func (b *Broker) identify(ctx context.Context) (*raftmeta.Store, error) {
	if err := b.checkNotAbandoned(); err != nil {
		return nil, err
	}
	var store *raftmeta.Store
	id, err := identity.Open(b.identityConfig(), func(id identity.Identity) (cluster string, err error) {
		cluster, store, err = b.finder().FindCluster(ctx, id)
		return cluster, err
	})
	if err != nil {
		if store != nil {
			err = errors.Join(err, store.Close())
		}
		return nil, err
	}
	b.identity, b.incarnation = id, kafka.NewUUID(b.cfg.Entropy)
	return store, nil
}

// openAll recovers a broker's log directories concurrently while a controller's quorum starts.
func (b *Broker) openAll(store *raftmeta.Store) error {
	b.holder = published.New(metaimage.New(b.identity.ClusterID))
	b.published.Store(b.holder)
	b.newKeeper()
	if !b.cfg.Settings.IsBroker || b.restoring != nil && b.cfg.Settings.IsController {
		return b.startQuorum(store)
	}
	if b.restoring != nil { // restoreLogs opens the log directories
		return nil
	}
	var wg sync.WaitGroup
	opened := make([]*logdir.Dir, len(b.identity.Directories))
	errs := make([]error, len(opened))
	for i, d := range b.identity.Directories {
		if d.Offline != nil {
			b.markOffline(d.Path, d.Offline)
			continue
		}
		wg.Add(1)
		go func() {
			defer wg.Done()
			b.labeled("seglog", func() { opened[i], errs[i] = b.openDir(d) })
		}()
	}
	var err error
	if b.cfg.Settings.IsController {
		b.labeled("quorum", func() { err = b.startQuorum(store) })
	}
	wg.Wait()
	for i, d := range opened {
		if errs[i] != nil {
			if errors.Is(errs[i], vfs.ErrLocked) {
				err = errors.Join(err, fmt.Errorf("log directory %s is in use by another process", b.identity.Directories[i].Path))
				continue
			}
			b.markOffline(b.identity.Directories[i].Path, errs[i])
		}
		if d != nil {
			b.dirs = append(b.dirs, d)
		}
	}
	if err == nil && len(b.dirs) == 0 {
		err = fmt.Errorf("no log directory can be used: %w", errors.Join(errs...))
	}
	return err
}

func (b *Broker) openDir(d identity.Directory) (*logdir.Dir, error) {
	return logdir.Open(b.cfg.Tuning.disk(logdir.Config{
		FS: b.cfg.FS, Clock: b.cfg.Clock, Path: d.Path, ID: d.ID, Events: b.cfg.Events, Life: b.life, Keys: b.keys, Started: b.ready,
		OnOffline:  func(err error) { b.directoryLost(d, err) },
		OnCorrupt:  b.foundCorruption,
		HandlesMax: b.handlesMax(),
		Buffered:   !b.cfg.Settings.DiskDirect, Tails: b.tails,
		RecoveryLanes: b.cfg.Settings.RecoveryLanes, CheckpointInterval: b.cfg.Settings.CheckpointInterval,
	}))
}

// handlesMax returns the number of segment files that each log directory keeps open, or 0 for
// logdir's default. It lowers the default if all directories together would otherwise use more than
// an eighth of the open file limit.
func (b *Broker) handlesMax() int {
	const few, usual = 16, 4096
	each := b.cfg.OpenFiles / filesShares / len(b.cfg.Settings.LogDirs)
	if b.cfg.OpenFiles == 0 || each >= usual {
		return 0
	}
	return max(each, few)
}

// directoryLost reports a log directory that went offline while the node runs. Its replicas return
// storage errors, all other replicas continue, and the next heartbeat notifies the controller. If
// the directory held the metadata log and was removed, the node fails, because no restart would
// find further writes to that log.
func (b *Broker) directoryLost(d identity.Directory, err error) {
	b.markOffline(d.Path, err)
	if d.Path == b.cfg.Settings.MetadataDir && errors.Is(err, logdir.ErrRemoved) {
		b.fail(fmt.Errorf("metadata log: %w", err))
	}
}

// directoriesKeepID is how long a broker must be offline before a node with its ID and other log
// directories may replace it. An ordinary restart takes less time.
const directoriesKeepID = 10 * time.Second

func (b *Broker) startQuorum(store *raftmeta.Store) error {
	if store == nil {
		var err error
		if store, err = raftmeta.OpenStore(b.storeConfig()); err != nil {
			return fmt.Errorf("metadata log: %w", err)
		}
	}
	if err := b.protectMetadata(store); err != nil {
		return errors.Join(err, store.Close())
	}
	if err := b.listenWhereExpected(store); err != nil {
		return errors.Join(err, store.Close())
	}
	set := b.cfg.Settings
	clockDifferenceMax := set.ClockDifferenceMax
	if set.IsBroker { // the broker reports the clock difference
		clockDifferenceMax = 0
	}
	q, err := quorum.New(quorum.Config{
		Clock: b.cfg.Clock, Network: b.toControllers(), Events: b.cfg.Events, Holder: b.holder, Store: store, Life: b.life,
		Machine: controller.Config{
			NodeID: set.NodeID, ClusterID: b.identity.ClusterID, Configs: validator{set.Static},
			Entropy: b.cfg.Entropy, Seed: seedOf(b.identity.ClusterID),
			SessionTimeout: set.BrokerSession, HeartbeatInterval: set.BrokerHeartbeat, DisconnectGrace: set.DisconnectGrace, DirectoriesKeepID: directoriesKeepID,
			DefaultPartitions: set.NumPartitions, DefaultReplicationFactor: int16(set.DefaultReplicationFactor),
			RaisedTopics: raisedTopics(b.kinds), FixedTopics: fixedTopics(b.kinds), DeleteTopics: set.DeleteTopics, RebalanceInterval: set.LeaderRebalance,
			Bootstrap: controller.BootstrapFeatures(), Supported: controller.SupportedFeatures(), Restored: b.restoring.Metadata(),
			Tokens: controller.TokenConfig(set.Tokens()),
			Out:    b.cfg.Tuning.Out,
		},
		Directory: b.identity.Metadata, Incarnation: b.incarnation,
		Endpoints: b.controllerEndpoints(), SnapshotBytes: set.MetadataSnapshotBytes,
		SnapshotInterval: set.MetadataSnapshotInterval, StallLimit: set.DiskStall, ClockDifferenceMax: clockDifferenceMax,
		Alone: bootstrap.Alone(set), Addresses: b.controllerAddresses,
		TrailingLen: b.cfg.Tuning.MetadataTrailingLen, TrailingBytes: b.cfg.Tuning.MetadataTrailingBytes,
		RaftHeartbeat: set.RaftHeartbeat, RaftElection: set.RaftElection, RaftLease: set.RaftLease,
		OnFailure: func(err error) { b.fail(fmt.Errorf("metadata quorum: %w", err)) }, OnTwin: b.onDuplicateNode,
	})
	if err != nil {
		return fmt.Errorf("metadata quorum: %w", err)
	}
	b.quorum = q
	if n := q.Voters(); n > 0 && len(set.Voters) > n {
		b.cfg.Events.Emit(VotersPassedOver{Named: len(set.Voters), Voters: n})
	}
	b.listenerGate.open(api.NewController(set.NodeID, b.identity.ClusterID, q, b.holder.Load, b.access, b.logins), q)
	return nil
}

// seedOf derives a seed from the cluster ID, so that replica placement differs between clusters.
func seedOf(clusterID string) uint64 {
	h := fnv.New64a()
	_, _ = h.Write([]byte(clusterID)) // a hash never fails
	return h.Sum64()
}

// startController opens the controller listener, on the network and in process. The controller is
// attached to the listener once the node knows its cluster.
func (b *Broker) startController() error {
	cfg := b.serverConfig(controllerMemoryBytes)
	cfg.Protected, cfg.Trusted = internalListener, internalListener
	if files := b.cfg.OpenFiles; files > 0 {
		limits := server.Limits{Node: files * controllerFilesShare / filesShares, Listener: math.MaxInt32, Host: math.MaxInt32}
		cfg.Limits = func(string, string) server.Limits { return limits }
	}
	b.controller = server.New(cfg)
	inside, err := b.internal.Listen(internalAddress)
	if err != nil {
		return fmt.Errorf("in-process controller listener: %w", err)
	}
	b.controller.Serve(internalListener, inside, b.listenerGate, nil)
	for _, l := range b.controllerListens {
		b.controller.Serve(l.Name, l.ln, b.listenerGate, b.listenerGate)
	}
	return nil
}

// controllerMemoryBytes is the memory budget for controller requests. It is separate from the
// clients' budget, so brokers can reach a controller however much memory clients hold.
const controllerMemoryBytes = 16 << 20

// serverConfig returns the configuration of a server whose requests share memoryBytes.
func (b *Broker) serverConfig(memoryBytes int64) server.Config {
	set := b.cfg.Settings
	return server.Config{
		Clock: b.cfg.Clock, Events: b.cfg.Events, Budget: server.NewBudget(b.cfg.Clock, memoryBytes),
		MaxFrameBytes: set.SocketRequestMaxBytes, IdleTimeout: set.ConnectionsMaxIdle,
		Turns: max(b.cfg.Shards/2, 1), Unproven: b.logins.Wants, Life: b.life,
	}
}

// The open file limit is divided into eighths. If connections could use all of it, unauthenticated
// clients could prevent segments from being opened and take a log directory offline. The remaining
// quarter is for the logs.
const (
	clientFilesShare     = 5
	controllerFilesShare = 1
	filesShares          = 8
)

// connectionLimits returns the limits of a client listener according to the applied image.
func (b *Broker) connectionLimits(listener, host string) server.Limits {
	img := b.manager.Load().Image()
	layers := b.layers(img, "")
	limits := config.ResolveConnectionLimits(layers)
	at := config.ResolveListenerLimits(layers, b.cfg.Settings.Listener(listener), listener)
	if files := b.cfg.OpenFiles; files > 0 {
		limits.Node = min(limits.Node, files*clientFilesShare/filesShares)
	}
	return server.Limits{
		Node: limits.Node, Listener: at.Connections, Host: limits.Host(host),
		NodeRate: connectionRate(limits.Rate), ListenerRate: connectionRate(at.Rate), HostRate: b.handler.AddressRate(img, host),
	}
}

// connectionRate converts a rate property for the server. As in Kafka, the maximum value means
// unlimited, and 0 still allows one connection per second.
func connectionRate(setting int) int {
	if setting == math.MaxInt32 {
		return 0
	}
	return max(setting, 1)
}

// startManager opens the replicas of the image that contains this incarnation's registration, and
// then follows later images (rule L1).
func (b *Broker) startManager() error {
	if err := b.startFetcher(); err != nil {
		return err
	}
	b.startCourier()
	b.placements = newPlacements()
	shards := b.cfg.Settings.Shards
	if shards == 0 {
		shards = b.cfg.Shards
	}
	b.labeled("shard", func() {
		b.manager.Store(shard.NewManager(shard.Config{
			NodeID: b.cfg.Settings.NodeID, Shards: shards, Clock: b.cfg.Clock, Events: b.cfg.Events, Dirs: b.dirs, Life: b.life, Stall: b.cfg.Settings.DiskStall,
			Topic: b.topicConfig, Coordinators: b.kinds, Send: b.courier.Send, Admit: b.admit, Directory: b.dirByID, Place: b.place, Lose: b.reportLost, Cordoned: b.cordoned,
			Fetcher: b.fetcher, ISRs: proposals{b.uplink}, BrokerEpoch: b.uplink.BrokerEpoch, Time: b.uplink.Time, WakeTier: b.tier.Wake,
			KeepsUploaded: b.tier.KeepsUploaded, Probe: b.cfg.Tuning.Probe, MoveRate: b.moveRate, MoveThreads: config.ResolveMoveThreads(b.layers(b.holder.Load(), "")),
		}, b.identity.ClusterID))
	})
	b.labeled("fetcher", b.follow) // starts the fetchers that the image requires
	b.labeled("cleaner", b.startCleaner)
	b.labeled("cleaner", b.startRewriter)
	b.labeled("cleaner", b.startRepair)
	b.wg.Add(2)
	b.labeled("fetcher", func() { go b.followLoop() })
	go b.placeLoop()
	return nil
}

// follow applies the newest image if it contains this incarnation.
func (b *Broker) follow() {
	img := b.holder.Load()
	me := img.Broker(b.cfg.Settings.NodeID)
	if me == nil || me.IncarnationID != b.incarnation || img.Offset() <= b.manager.Load().Image().Offset() {
		return
	}
	old := b.manager.Load().Image()
	b.encryption.keeper.Apply(img)
	b.manager.Load().Apply(img)
	b.fetcher.Apply(img)
	b.courier.Apply(img)
	b.tier.Apply(img)
	b.watchLed(old, img)
	if was := old.Broker(me.BrokerID); !me.Fenced && (was == nil || was.Fenced) && b.running() == nil {
		b.reportLeaderless() // as after a start: every partition that can have a leader has one by now
	}
}

func (b *Broker) followLoop() {
	defer b.wg.Done()
	sub := b.holder.Subscribe()
	defer sub.Close()
	again, armed := b.cfg.Clock.NewTimer(createRetryAfter), true
	defer again.Stop()
	for {
		if !armed && b.manager.Load().Unmade() {
			again.Reset(createRetryAfter)
			armed = true
		}
		select {
		case <-sub.Wake():
			b.follow()
			b.applied.wake()
		case <-again.C():
			armed = false
			b.manager.Load().MakeAgain()
		case <-b.stop:
			return
		}
	}
}

// createRetryAfter is the pause between two attempts to create replicas on a full or stalled disk.
const createRetryAfter = time.Second

// serve starts accepting client connections.
func (b *Broker) serve() error {
	b.labeled("backup", b.startBackup)
	b.handler = api.New(api.Config{
		ProducerEpochLast: b.cfg.Tuning.ProducerEpochLast,
		NodeID:            b.cfg.Settings.NodeID, ClusterID: b.identity.ClusterID, Settings: b.cfg.Settings,
		Clock: b.uplink.Clock(), Entropy: b.cfg.Entropy, Events: b.cfg.Events, Life: b.life,
		Manager: b.manager.Load(), Controllers: controllers{b.uplink, b.cfg.Settings.RequestTimeout, b.stop}, Dirs: b.dirs, Layers: b.layers, Synced: b.synced, CatchUp: b.catchUp, Coordinators: b.kinds,
		Access: b.access, Logins: b.logins, Backup: b.serveBackup, Repair: b.repair.Load().Serve, Tenants: &b.tenants, LogLevel: b.cfg.LogLevel, Throttle: b.newThrottle(quota.Leader),
		Send: b.courier.Send, Stop: b.stop, Keys: b.keys, Encryption: &b.encryption, Tier: b.tier,
		Leaders: leaders{b}, ReplaceStore: b.replaceStore, ArrivalMax: b.unthrottledLag(),
	})
	b.inside.Store(b.handler)
	cfg := b.serverConfig(b.cfg.Settings.RequestMemoryBytes)
	cfg.Limits, cfg.Protected = b.connectionLimits, b.cfg.Settings.InterBroker
	b.labeled("server", func() {
		b.server = server.New(cfg)
		for _, l := range b.clientListens {
			b.server.Serve(l.Name, l.ln, b.handler, nil)
		}
	})
	b.wg.Add(3)
	go b.controllerTimeoutLoop()
	b.wg.Go(b.measureLag)
	b.wg.Go(b.usageLoop)
	go func() {
		defer b.wg.Done()
		b.handler.ConfirmLeadership(b.stop)
	}()
	go func() {
		defer b.wg.Done()
		b.handler.CreateWanted(b.stop)
	}()
	return nil
}

// syncedWaitMax is the longest that a response waits for its own metadata change to be applied.
const syncedWaitMax = 5 * time.Second

// synced waits until this broker has applied all currently committed metadata. It asks the active
// controller for the committed offset, because the controller responds to a request before the
// brokers receive the change.
func (b *Broker) synced() {
	until := b.cfg.Clock.Mono().Add(syncedWaitMax)
	want, err := b.uplink.Committed(syncedWaitMax)
	if err != nil { // wait only for the metadata that this node has already received
		want = -1
	}
	b.awaitApplied(max(want, b.holder.Load().Offset()), max(until.Sub(b.cfg.Clock.Mono()), 0))
}

// catchUpWaitMax is the longest that a rejection waits for the controller to confirm that this
// broker is still the leader.
const catchUpWaitMax = time.Second

// catchUp is like synced with a shorter timeout, and does not trust a replaced controller. It reports
// whether the broker caught up.
func (b *Broker) catchUp() bool {
	until := b.cfg.Clock.Mono().Add(catchUpWaitMax)
	want, err := b.uplink.Confirmed(catchUpWaitMax)
	if err != nil {
		return false
	}
	b.awaitApplied(want, max(until.Sub(b.cfg.Clock.Mono()), 0))
	return b.manager.Load().Image().Offset() >= want
}

// awaitApplied waits until the image at an offset is applied and its local replicas are open.
func (b *Broker) awaitApplied(want int64, timeout time.Duration) {
	timer := b.cfg.Clock.NewTimer(timeout)
	defer timer.Stop()
	for {
		moved := b.applied.wait()
		if b.manager.Load().Image().Offset() >= want && b.manager.Load().PlacedTo() > want {
			return
		}
		select {
		case <-moved:
		case <-timer.C():
			return
		case <-b.stop:
			return
		}
	}
}

// advertised returns the endpoints that are advertised to clients.
func (b *Broker) advertised() []config.Listener {
	var out []config.Listener
	for _, a := range b.cfg.Settings.Advertised {
		for _, l := range b.clientListens {
			if l.Name != a.Name {
				continue
			}
			host, port := splitAddr(l.ln.Addr())
			if a.Host == "" {
				a.Host = host
			}
			if a.Port == 0 {
				a.Port = int(port)
			}
			out = append(out, a)
		}
	}
	return out
}
