package raftmeta

import (
	"errors"
	"fmt"
	"io/fs"
	"strings"

	"github.com/hashicorp/raft"

	"github.com/moldau/moldau/clock"
	"github.com/moldau/moldau/disk/vfs"
)

// StoreConfig configures a Store.
type StoreConfig struct {
	FS    vfs.FS
	Clock clock.Clock
	// LogDir is the metadata log directory. The store is in its subdirectory Folder, which is
	// created if missing.
	LogDir string
	// OnFailure is called for the first failed write or sync. The node must stop. It may be called
	// from any goroutine and must not block.
	OnFailure func(error)
	// Reserve, if not nil, provides space on a full disk.
	Reserve *Reserve
	// Stop, if not nil, lets the open store wait for space until it is closed.
	Stop <-chan struct{}
}

// Store combines a node's three Raft stores. The lock on the log directory ensures that only one
// process opens them.
type Store struct {
	Log       *LogStore
	Stable    *StableStore
	Snapshots *SnapshotStore
	guard     *Guard
}

// OpenStore opens the stores and discards anything that a crash left unfinished. It returns
// ErrDamaged if synced data is missing or corrupt, and ErrNewerFormat for files of a newer version.
func OpenStore(cfg StoreConfig) (st *Store, err error) {
	if cfg.FS == nil || cfg.Clock == nil || cfg.LogDir == "" {
		return nil, errors.New("open metadata store: file system, clock or directory is missing")
	}
	dir := cfg.LogDir + "/" + Folder
	if _, err := cfg.FS.Stat(dir); errors.Is(err, fs.ErrNotExist) {
		if err := cfg.FS.MkdirAll(dir); err != nil {
			return nil, fmt.Errorf("create metadata log directory: %w", err)
		}
		// Guarantee (Raft): the files in the subdirectory are durable, so the subdirectory must be
		// too.
		if err := cfg.FS.SyncDir(cfg.LogDir); err != nil {
			return nil, fmt.Errorf("sync metadata log directory: %w", err)
		}
	}
	if err := sweep(cfg.FS, dir); err != nil {
		return nil, err
	}
	if err := retireFenced(cfg.FS, dir); err != nil {
		return nil, err
	}
	if err := syncNames(cfg.FS, dir); err != nil {
		return nil, err
	}
	st = &Store{guard: newGuard(cfg.Clock, cfg.OnFailure)}
	space := &st.guard.space
	*space = spaceWaiter{reserve: cfg.Reserve, clock: cfg.Clock}
	cfg.FS = spaceAwaiting{FS: cfg.FS, space: space}
	defer func() {
		space.stop = cfg.Stop // a starting node exits instead
		if err != nil {
			err = errors.Join(err, st.Close())
		}
	}()
	log, metas, err := existingFiles(cfg.FS, dir)
	if err != nil {
		return st, err
	}
	st.Stable, err = openStable(cfg.Reserve.over(cfg.FS, false), dir, st.guard, !log && !metas)
	if err != nil {
		return st, err
	}
	term, err := st.Term()
	if err != nil {
		return st, err
	}
	st.Log, err = openLog(cfg.Reserve.over(cfg.FS, false), dir, st.guard, term == 0 && !metas)
	if err != nil {
		return st, err
	}
	st.Snapshots, err = openSnapshots(cfg.Reserve.over(cfg.FS, true), dir, st.guard)
	if err != nil {
		return st, err
	}
	st.Log.reserve, st.Snapshots.reserve = cfg.Reserve, cfg.Reserve
	if latest := st.Snapshots.newest(); latest != nil {
		cfg.Reserve.noteSnapshot(latest.size)
	}
	if err := st.reconcile(); err != nil {
		return st, err
	}
	return st, st.adoptSnapshotTerm(term)
}

// syncNames makes the entries of dir durable. A killed process may have created a file without
// syncing the directory.
func syncNames(fsys vfs.FS, dir string) error {
	// Guarantee (Raft): later entries, terms and votes are in files whose names are durable.
	if err := fsys.SyncDir(dir); err != nil {
		return fmt.Errorf("sync metadata log directory at startup: %w", err)
	}
	return nil
}

// sweep removes the temporary files that a crash left behind.
func sweep(fsys vfs.FS, dir string) error {
	infos, err := fsys.List(dir)
	if err != nil {
		return fmt.Errorf("list metadata log directory: %w", err)
	}
	for _, info := range infos {
		if !strings.HasPrefix(info.Name, ownPrefix) || !strings.HasSuffix(info.Name, tmpSuffix) {
			continue
		}
		if err := fsys.Remove(dir + "/" + info.Name); err != nil {
			return fmt.Errorf("remove unfinished file of the metadata log: %w", err)
		}
	}
	return nil
}

// existingFiles reports whether dir contains a log segment and a snapshot meta file.
func existingFiles(fsys vfs.FS, dir string) (log, metas bool, err error) {
	infos, err := fsys.List(dir)
	if err != nil {
		return false, false, fmt.Errorf("list metadata log directory: %w", err)
	}
	for _, info := range infos {
		_, segment := parseSegmentName(info.Name)
		_, meta := parseMetaName(info.Name)
		log, metas = log || segment, metas || meta
	}
	return log, metas, nil
}

// reconcile checks the log against the snapshot. A log that ends before the snapshot is left over
// from an unfinished removal. A log that starts after the snapshot is missing entries.
func (st *Store) reconcile() error {
	first, _ := st.Log.FirstIndex()
	last, _ := st.Log.LastIndex()
	snap := st.Snapshots.LatestIndex()
	switch {
	case first > snap+1:
		return fmt.Errorf("raft log starts at entry %d, but the newest snapshot ends at %d: %w", first, snap, ErrDamaged)
	case first > 0 && last < snap:
		return st.Log.DeleteRange(first, last)
	}
	return nil
}

// Empty reports whether the store has no term, entry or snapshot.
func (st *Store) Empty() (bool, error) {
	has, err := raft.HasExistingState(st.Log, st.Stable, st.Snapshots)
	return !has, err
}

// Bootstrap durably stores the first configuration, in which all servers are voters. The store must
// be Empty.
func (st *Store) Bootstrap(servers []raft.Server) error {
	empty, err := st.Empty()
	if err != nil {
		return err
	}
	if !empty {
		return errors.New("bootstrap: the metadata log is not empty")
	}
	if err := st.Stable.SetUint64([]byte("CurrentTerm"), 1); err != nil {
		return err
	}
	return st.Log.StoreLog(&raft.Log{
		Index: 1, Term: 1, Type: raft.LogConfiguration,
		Data: raft.EncodeConfiguration(raft.Configuration{Servers: servers}),
	})
}

// Bootstrap opens an empty store and durably records the peers as the voters of a new cluster.
func Bootstrap(cfg StoreConfig, voters ...Peer) (*Store, error) {
	st, err := OpenStore(cfg)
	if err != nil {
		return nil, err
	}
	if err := st.Bootstrap(serversFor(voters)); err != nil {
		return nil, errors.Join(err, st.Close())
	}
	return st, nil
}

// Servers returns the servers of the newest configuration, whether or not it is committed.
func (st *Store) Servers() ([]raft.Server, error) {
	if index := st.Log.last(raft.LogConfiguration); index > 0 {
		var l raft.Log
		if err := st.Log.getLog(index, &l); err != nil {
			return nil, err
		}
		return raft.DecodeConfiguration(l.Data).Servers, nil
	}
	snap := st.Snapshots.newest()
	if snap == nil {
		return nil, nil
	}
	c, err := snap.meta.configuration()
	return c.Servers, err
}

// OnlyBootstrap reports whether the store holds only the bootstrap configuration, which means that
// no metadata record was ever proposed.
func (st *Store) OnlyBootstrap() bool {
	_, snap := st.Snapshots.Latest()
	return !snap && st.Log.LastCommand() == 0
}

// Guard returns the guard that monitors the store's calls.
func (st *Store) Guard() *Guard { return st.guard }

// Close closes all files.
func (st *Store) Close() (err error) {
	if st.Log != nil {
		err = st.Log.Close()
	}
	if st.Stable != nil {
		err = errors.Join(err, st.Stable.Close())
	}
	return err
}

// HasFiles reports whether the Folder of logDir contains any Raft file.
func HasFiles(fsys vfs.FS, logDir string) (bool, error) {
	infos, err := fsys.List(logDir + "/" + Folder)
	if errors.Is(err, fs.ErrNotExist) {
		return false, nil
	}
	if err != nil {
		return false, fmt.Errorf("list metadata log directory: %w", err)
	}
	for _, info := range infos {
		if strings.HasPrefix(info.Name, segmentPrefix) || info.Name == stableName {
			return true, nil
		}
		if _, ok := parseMetaName(info.Name); ok {
			return true, nil
		}
	}
	return false, nil
}

// lastEntry returns the Raft index and term of the last entry in the log or the snapshot.
func (st *Store) lastEntry() (index, term uint64) {
	index, term = st.Snapshots.latestEntry()
	last, _ := st.Log.LastIndex()
	var l raft.Log
	if last > index && st.Log.GetLog(last, &l) == nil {
		return last, l.Term
	}
	return index, term
}
