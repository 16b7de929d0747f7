package logdir

import (
	"cmp"
	"errors"
	"fmt"

	"github.com/moldau/moldau/broker/kafka"
	"github.com/moldau/moldau/broker/storage/seglog"
	"github.com/moldau/moldau/broker/storage/seglog/logdir/durable"
	"github.com/moldau/moldau/broker/storage/seglog/logdir/handles"
	"github.com/moldau/moldau/broker/storage/seglog/logdir/journal"
	"github.com/moldau/moldau/broker/storage/seglog/logdir/recovery"
	"github.com/moldau/moldau/disk/vfs"
	"github.com/moldau/moldau/internal/base/inbox"
)

// lockFile is Kafka's lock file, so the lock also excludes Kafka processes.
const lockFile = ".lock"

// Open locks the log directory (.lock), recovers its partitions and starts its workers. The caller
// is responsible for meta.properties. Open returns an error for a log directory in an unknown
// format.
func Open(cfg Config) (*Dir, error) {
	cfg.EnsureDefaults()
	if err := cfg.Validate(); err != nil {
		return nil, err
	}
	d := &Dir{
		cfg: cfg, offline: make(chan struct{}), brokerPrev: -1,
		parts: map[kafka.TopicPartition]*Partition{}, byID: map[kafka.TopicPartition]int{},
		unidentified: map[seglog.PartitionName]bool{},
	}
	d.boxList.Store(&[]*outbox{})
	d.handles = handles.New(cfg.HandlesMax)
	d.files = &files{FS: cfg.FS, d: d}
	withDescriptors := &files{FS: cfg.FS, d: d, waits: true}
	d.cfg.FS = spaceAwaiting{FS: withDescriptors, d: d}
	d.disk = durable.New(withDescriptors, cfg.Path)
	d.disk.FS = d.cfg.FS
	d.disk.AwaitSpace = d.retryWhileFull
	d.disk.Stored, _ = cfg.FS.(vfs.StoredReader)
	d.disk.LeaveOut, d.disk.Insist = cfg.leaveOut, func(call func() error) error { return d.retryOnNoFiles(true, call) }
	d.reserveForMarks(0)
	lock, err := cfg.FS.Lock(cfg.Path + "/" + lockFile)
	if err != nil {
		return nil, fmt.Errorf("lock log directory %s: %w", cfg.Path, err)
	}
	d.lock = lock
	d.chooseWrites(cfg.FS)
	d.writeBack.fsys, _ = cfg.FS.(writeBackFS)
	d.committer = newCommitter(d)
	d.background = newBackground(d)
	d.lane = &lane{d: d, in: inbox.New[laneMsg](laneInboxMax), done: make(chan struct{}), replays: make(chan struct{}, replaysMax)}
	if err := d.recover(); err != nil {
		return nil, errors.Join(fmt.Errorf("recover log directory %s: %w", cfg.Path, err), d.closeFiles(), lock.Close())
	}
	d.recoveryDone = true
	d.removeOnEnd = cfg.Life.OnEnd(d.abandon)
	go d.lane.loop()
	go d.committer.loop()
	go d.background.loop()
	go d.tails.Run()
	if !d.hasSpaceToGrow() { // the journal's first block has priority for the remaining space
		if err := d.background.call(func() error { return nil }); err != nil {
			return nil, err
		}
	}
	if err := d.dropDeparted(); err != nil {
		return nil, errors.Join(fmt.Errorf("recover log directory %s: %w", cfg.Path, err), d.Close(false, -1))
	}
	return d, nil
}

// recover runs recovery and initializes the workers' state from the result.
func (d *Dir) recover() error {
	if err := d.readMoveMarkers(); err != nil {
		return err
	}
	found, err := recovery.Run(recovery.Config{
		Dir: d.cfg.Path, Disk: d.disk, Clock: d.cfg.Clock, Events: d.cfg.Events, Worker: recoveryWorker{d},
		Lanes: d.cfg.RecoveryLanes, DirectFilesMax: d.cfg.fewFiles(),
		BlockBytes: d.cfg.blockRoom(), BlocksMax: d.committer.j.blocksMax(), HasReserve: !d.cfg.lazyJournal,
	})
	if err != nil {
		return err
	}
	d.brokerPrev, d.cleaned, d.lost, d.formerHW = found.BrokerEpoch, found.Cleaned, found.Lost, found.FormerWatermarks
	d.foundLost = len(found.Lost) > 0
	d.recovered = make([]Recovered, len(found.Logs))
	for i := range found.Logs {
		l := &found.Logs[i]
		d.recovered[i] = Recovered{
			Topic: l.Topic, ID: l.ID, State: l.State, Err: l.Senseless,
			below: l.Below, waiting: l.Waiting, unsyncedNames: l.Nameless, incomplete: l.Incomplete, corrupt: l.Corrupt,
		}
		if l.Senseless != nil {
			d.unidentified[l.Name()] = true
		} else {
			d.byID[l.ID] = i
		}
	}
	b := d.background
	b.marks, b.unsynced = found.Marks, found.Unsynced
	for _, dirName := range found.Deleted {
		b.removals = append(b.removals, removal{dir: dirName})
	}
	return nil
}

// recoveryWorker is the recovery.Worker of a directory whose goroutines have not started.
type recoveryWorker struct{ d *Dir }

// Spacious implements recovery.Worker.
func (w recoveryWorker) Spacious() bool { return w.d.hasSpaceToGrow() }

// WriteMarks implements recovery.Worker.
func (w recoveryWorker) WriteMarks(t *journal.Table) error { return w.d.background.writeTable(t) }

// RemoveCleanedOffsets implements recovery.Worker.
func (w recoveryWorker) RemoveCleanedOffsets() error { return w.d.removeCleanedOffsets() }

// ContinueJournal implements recovery.Worker.
func (w recoveryWorker) ContinueJournal(generation, sequence uint64, blockNumber int64) {
	w.d.generation.Store(generation)
	w.d.blockNumber.Store(blockNumber)
	j := &w.d.committer.j
	j.sequence = sequence
	j.completed.Store(sequence)
}

// AddBlock implements recovery.Worker.
func (w recoveryWorker) AddBlock() error {
	b, err := w.d.makeBlock()
	if err != nil {
		return err
	}
	j := &w.d.committer.j
	j.free = append(j.free, b)
	j.blocks++
	return nil
}

// CommitTails implements recovery.Worker. These items have no completions.
func (w recoveryWorker) CommitTails(tails []recovery.TailCommit) (sequence uint64, err error) {
	c := content{bodyFirst: true}
	for _, t := range tails {
		p := &Partition{id: t.ID}
		if t.Bytes != nil {
			c.items = append(c.items, &item{
				p: p, upTo: -1, logStart: -1, entries: []journal.Entry{*t.Bytes}, inline: journal.EntryHeadLen + len(t.Bytes.Data.Bytes),
			})
		}
		if t.Grown {
			c.marks = append(c.marks, syncMark{p: p, s: t.End})
		}
	}
	j := &w.d.committer.j
	if len(c.items)+len(c.marks) == 0 {
		return j.sequence, nil
	}
	late, err := j.commit(c, durable.PromiseTails)
	for _, b := range append(j.closed[:len(j.closed):len(j.closed)], j.current) {
		if b != nil {
			b.tails = true
		}
	}
	if len(late) > 0 {
		err = cmp.Or(err, errJournalFull)
	}
	return j.sequence, err
}
