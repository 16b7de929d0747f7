package broker

import (
	"context"
	"errors"
	"fmt"
	"sync"

	"github.com/moldau/moldau/broker/cluster/identity"
	"github.com/moldau/moldau/broker/cluster/raftmeta"
	"github.com/moldau/moldau/broker/internal/bootstrap"
	"github.com/moldau/moldau/broker/kafka"
	"github.com/moldau/moldau/broker/metadata/metaimage"
	"github.com/moldau/moldau/broker/metadata/metaimage/published"
	"github.com/moldau/moldau/broker/storage/seglog/logdir"
	"github.com/moldau/moldau/disk/vfs"
)

// lockName is the lock file that keeps a second node out of a directory. It is locked before
// anything in the directory is read.
const lockName = "moldau.lock"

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
		FS: b.cfg.FS, Clock: b.cfg.Clock, LogDir: b.cfg.Settings.MetadataDir, Reserve: b.reserve, Stop: b.stop,
		OnFailure: func(err error) { b.fail(fmt.Errorf("metadata log: %w", err)) },
	}
}

func (b *Broker) identityConfig() identity.Config {
	set := b.cfg.Settings
	return identity.Config{
		FS: b.cfg.FS, Entropy: b.cfg.Entropy, NodeID: set.NodeID,
		LogDirs: set.LogDirs, MetadataDir: set.MetadataDir, Controller: set.IsController, Told: !bootstrap.Alone(set),
		Mixed: set.Mixed,
	}
}

// identify determines the node's identity. On a first start it returns the Raft store that it
// opened; otherwise the store is nil.
func (b *Broker) identify(ctx context.Context) (*raftmeta.Store, error) {
	if err := b.checkNotAbandoned(); err != nil {
		return nil, err
	}
	b.wasUnsynced = identity.HasMark(b.cfg.FS, identity.MixedName, allDirs(b.cfg.Settings)...)
	var store *raftmeta.Store
	id, err := identity.Open(b.identityConfig(), func(id identity.Identity) (cluster string, err error) {
		if b.cfg.Settings.Mixed {
			return b.finder().FindKafkaCluster(ctx, b.configuredControllers())
		}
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
			if vfs.IsFull(errs[i]) { // an offline directory would cost its replicas their place in the ISR
				err = errors.Join(err, fmt.Errorf("%w; free a few MiB and start the node again", errs[i]))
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
	return logdir.Open(tunedDisk(&b.cfg.Tuning, logdir.Config{
		FS: b.cfg.FS, Clock: b.cfg.Clock, Path: d.Path, ID: d.ID, Events: b.cfg.Events, Life: b.life, Keys: b.keys, Started: b.ready,
		OnOffline:  func(err error) { b.directoryLost(d, err) },
		OnCorrupt:  b.foundCorruption,
		HandlesMax: b.handlesMax(), CheckFiles: b.checkFiles,
		Buffered: !b.cfg.Settings.DiskDirect, Tails: b.tails, Batches: b.memory.searched,
		RecoveryLanes: b.cfg.Settings.RecoveryLanes, CheckpointInterval: b.cfg.Settings.CheckpointInterval,
	}))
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
