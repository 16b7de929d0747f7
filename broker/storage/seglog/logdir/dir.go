package logdir

import (
	"errors"
	"fmt"
	"io"
	"slices"
	"strings"
	"sync"
	"sync/atomic"

	"github.com/moldau/moldau/broker/kafka"
	"github.com/moldau/moldau/broker/storage/seglog"
	"github.com/moldau/moldau/broker/storage/seglog/logdir/durable"
	"github.com/moldau/moldau/broker/storage/seglog/logdir/handles"
	"github.com/moldau/moldau/broker/storage/seglog/logdir/journal"
	"github.com/moldau/moldau/broker/storage/seglog/logdir/segfile"
	"github.com/moldau/moldau/broker/storage/tail"
	"github.com/moldau/moldau/disk/vfs"
	"github.com/moldau/moldau/internal/base/longlock"
	"github.com/moldau/moldau/internal/base/reuse"
	"github.com/moldau/moldau/internal/simhook/yield"
)

// Dir is one log directory of a broker. Its methods may be called concurrently.
type Dir struct {
	cfg  Config
	lock io.Closer
	disk *durable.Files

	directFS     vfs.DirectFS // nil if the configuration or the platform rules out direct writes
	mode         atomic.Int32 // a writeMode
	tails        *tail.Writer
	writeBack    writeBack
	handles      *handles.Cache
	lane         *lane
	committer    *committer
	background   *background
	counters     counters
	writes       writeWatch
	space        spaceWatch
	noFiles      spaceWatch // for descriptors
	files        vfs.FS     // for calls that may fail when descriptors run out
	recoveryDone bool       // Open has finished recovery
	foundLost    bool       // recovery has found a lost log

	mu           sync.Mutex
	parts        map[kafka.TopicPartition]*Partition // adopted and created partitions
	recovered    []Recovered
	byID         map[kafka.TopicPartition]int   // index into recovered, until the partition is adopted
	lost         map[kafka.TopicPartition]int64 // see LostEnd
	unidentified map[seglog.PartitionName]bool  // partition directories without a readable topic id
	formerHW     map[seglog.PartitionName]bool  // deleted logs that may still be in the high watermark checkpoint
	moves        moveMarkers
	boxes        []*outbox
	closing      bool
	brokerPrev   int64 // broker epoch of the previous clean shutdown, or -1

	callers   sync.WaitGroup // calls that create or remove directories, and replays; Close waits for them
	exchanges sync.WaitGroup // running cleaner exchanges; Close waits for them first

	extents       reuse.Pool[Extent]
	stallLogged   atomic.Bool
	orderLists    sync.Pool // of *[]Order, between Submit and the append lane
	boxList       atomic.Pointer[[]*outbox]
	err           atomic.Pointer[error]
	offline       chan struct{}
	blockNumber   atomic.Int64  // of the newest journal block's file
	generation    atomic.Uint64 // of the newest use of a block
	sinceMarks    atomic.Int64  // bytes appended since the last marks
	ordersWait    atomic.Bool   // operations are waiting for journal space
	hwChanged     atomic.Bool
	startsChanged atomic.Bool

	cleaned        map[seglog.PartitionName]int64 // the cleaner's checkpoint as Open found it
	cleanedChanged atomic.Bool
	cleanedLock    longlock.Lock // held while the checkpoint is written or removed, or a log's offset in it changes

	removeOnEnd func()
}

// Errors returned by this package. Test for them with errors.Is.
var (
	// ErrOffline means that this process can no longer use the log directory. Restart the process
	// to try again.
	ErrOffline = errors.New("log directory is offline")
	// ErrRemoved means that the log directory no longer exists at the path where it was opened.
	ErrRemoved = errors.New("was removed while it was in use")
	// ErrNotFound means that the partition is not in this log directory.
	ErrNotFound = errors.New("no such partition in this log directory")
	// ErrLost means that records of the partition were synced in this log directory, but its
	// directory is missing or belongs to another topic.
	ErrLost = errors.New("the partition directory is missing or has a different topic id")
	// ErrExists means that the partition directory already exists.
	ErrExists = errors.New("partition directory already exists")
	// ErrOutOfRange means that the plan's offset is not in the log, because it was deleted or
	// truncated after the plan was made.
	ErrOutOfRange = segfile.ErrOutOfRange
	// ErrCorrupt means that the bytes read are not valid batches.
	ErrCorrupt = segfile.ErrCorrupt
	// ErrClosed means that the log directory was closed.
	ErrClosed = errors.New("log directory is closed")
)

// abandon stops the workers and wakes all goroutines that wait for them.
func (d *Dir) abandon() {
	d.lane.in.Close()
	d.background.in.Close()
	d.tails.Abandon()
	d.committer.mu.Lock()
	defer d.committer.mu.Unlock()
	d.committer.closing = true
	d.committer.signal()
	d.committer.space.Broadcast()
	d.committer.wrote.Broadcast()
}

// enter admits a call that creates or removes directories, unless the log directory is closing. The
// caller must call leave when it is done.
func (d *Dir) enter() (leave func(), err error) {
	d.mu.Lock()
	defer d.mu.Unlock()
	if d.closing {
		return nil, ErrClosed
	}
	d.callers.Add(1)
	return d.callers.Done, nil
}

// EmptyState returns the state of a partition created at the wall time nowWall (ms).
func EmptyState(nowWall int64) seglog.State {
	return seglog.State{
		Segments: []seglog.Segment{seglog.EmptySegment(0, nowWall)},
		Evidence: seglog.Evidence{Clean: true, LastEpoch: -1},
	}
}

// Submit passes the operations of one shard turn to the append lane. It copies the slice and never
// waits for the disk. Submit does not limit the number of operations, but the request memory budget
// limits the bytes in their buffers. The operations of one partition must come from one goroutine
// at a time. After Offline or Close every operation completes with Failed.
func (d *Dir) Submit(orders []Order) {
	yield.Point()
	if len(orders) == 0 {
		return
	}
	list, _ := d.orderLists.Get().(*[]Order)
	if list == nil {
		list = new([]Order)
	}
	*list = append((*list)[:0], orders...)
	if d.lane.in.Offer(laneMsg{orders: list}) {
		return
	}
	for i := range orders {
		o := &orders[i]
		o.Op.Append.Data.Release()
		if b := o.P.bound.Load(); b != nil {
			b.box.sink.DiskDone([]Completion{{Key: b.key, Done: seglog.Done{
				Kind: seglog.Failed, UpTo: o.Op.Append.FirstOffset, Class: seglog.ClassOffline, Err: ErrClosed,
			}}})
		}
	}
}

// fail takes the log directory offline. A failed sync is never retried, because the kernel may have
// dropped the unwritten data from its cache (K2).
func (d *Dir) fail(err error) {
	if !errors.Is(err, ErrOffline) && !errors.Is(err, durable.ErrEnded) && !errors.Is(err, ErrRemoved) {
		if gone := d.checkPresent(); errors.Is(gone, ErrRemoved) {
			err = errors.Join(gone, err) // regardless of which call failed first
		}
	}
	wrapped := fmt.Errorf("%w: %w", ErrOffline, err)
	if !d.err.CompareAndSwap(nil, &wrapped) {
		return
	}
	close(d.offline)
	d.cfg.Events.Emit(DirectoryOffline{Dir: d.cfg.Path, Err: err})
	if d.cfg.OnOffline != nil {
		d.cfg.OnOffline(wrapped)
	}
	d.committer.signal()
	d.lane.in.Offer(laneMsg{call: (*lane).failAll})
}

// failAll notifies every replica that the log directory is offline.
func (l *lane) failAll() {
	l.retryWaiting()
	for _, p := range l.d.partitions() {
		l.failOp(p, &seglog.Op{})
	}
	l.sendCompletions()
}

func (d *Dir) failed() bool { return d.err.Load() != nil }

// Offline returns a channel that is closed when the log directory goes offline. Err returns the
// cause.
func (d *Dir) Offline() <-chan struct{} { return d.offline }

// Err returns the reason why the log directory is offline, or nil if it is online.
func (d *Dir) Err() error {
	if err := d.err.Load(); err != nil {
		return *err
	}
	return nil
}

// partitions returns the adopted and created partitions in sorted order.
func (d *Dir) partitions() []*Partition {
	d.mu.Lock()
	list := make([]*Partition, 0, len(d.parts))
	for _, p := range d.parts { //det:ok sorted below
		list = append(list, p)
	}
	d.mu.Unlock()
	slices.SortFunc(list, func(a, b *Partition) int {
		if c := strings.Compare(a.topic, b.topic); c != 0 {
			return c
		}
		return journal.CompareIDs(a.id, b.id)
	})
	return list
}

// PreviousBrokerEpoch returns the broker epoch that Open read from .kafka_cleanshutdown, or -1 if
// the last shutdown was unclean.
func (d *Dir) PreviousBrokerEpoch() int64 { return d.brokerPrev }

// Path returns the path of the log directory.
func (d *Dir) Path() string { return d.cfg.Path }

// Usage returns the total and free size of the file system in bytes.
func (d *Dir) Usage() (total, free int64, err error) {
	u, err := d.cfg.FS.Usage(d.cfg.Path)
	return u.Total, u.Free, err
}

// outboxes returns the outboxes. The list only grows.
func (d *Dir) outboxes() []*outbox { return *d.boxList.Load() }
