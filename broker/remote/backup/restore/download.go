package restore

import (
	"context"
	"errors"
	"fmt"
	"io/fs"
	"path"
	"strings"
	"sync"
	"sync/atomic"
	"time"

	"github.com/moldau/moldau/broker/event"
	"github.com/moldau/moldau/broker/kafka"
	"github.com/moldau/moldau/broker/metadata/metaimage"
	"github.com/moldau/moldau/broker/remote/backup/archive"
	"github.com/moldau/moldau/broker/remote/backup/catalog"
	"github.com/moldau/moldau/broker/remote/tier/format"
	"github.com/moldau/moldau/broker/storage/seglog"
	"github.com/moldau/moldau/broker/storage/seglog/logdir/journal"
	"github.com/moldau/moldau/broker/storage/witness"
	"github.com/moldau/moldau/disk/object"
	"github.com/moldau/moldau/disk/vfs"
)

// progressInterval is the interval between progress events.
const progressInterval = 5 * time.Second

// Config configures a download. All fields except Store and AllowPartial are required.
type Config struct {
	NodeID int32
	Source *archive.Archive
	// Image is the metadata of the restored cluster.
	Image *metaimage.Image
	// Store is the restored cluster's own store, which receives the objects of tiered partitions.
	Store   object.Store
	FS      vfs.FS
	LogDirs []string
	Events  event.Sink
	// Log returns the configuration of a topic's logs.
	Log func(topic string) seglog.Config
	// AllowPartial omits the records whose objects are missing or corrupt.
	AllowPartial bool
}

// download is one run of Download.
type download struct {
	Config
	bytes, partitions, omitted atomic.Int64
}

// partition is a partition to download.
type partition struct {
	Partition
	dir string // its log directory
}

// Download writes the Pending partitions into log directories that are not open, in Kafka's format.
// They are durable when it returns. After a failure, another call skips the finished partitions.
func Download(ctx context.Context, cfg Config) error {
	origin, _ := catalog.OriginOf(cfg.Image)
	source := *cfg.Source
	source.Cluster, cfg.Source = origin.Cluster, &source
	once := source
	once.Attempts = 2
	if pin, err := once.Pin(ctx, origin.Point, cfg.NodeID); err != nil {
		cfg.Events.Emit(NotPinned{Err: err})
	} else {
		defer once.Delete(ctx, pin) // a pin that remains expires
	}
	d := &download{Config: cfg}
	parts, err := d.plan(ctx, origin)
	if err != nil {
		return err
	}
	progress := Progress{Cluster: origin.Cluster, Point: origin.Point, TotalPartitions: int64(len(parts))}
	for i := range parts {
		progress.TotalBytes += parts[i].Bytes()
	}
	stop := d.report(ctx, progress)
	defer stop()
	if err := archive.Each(ctx, len(parts), func(ctx context.Context, i int) error { return d.partition(ctx, &parts[i]) }); err != nil {
		return err
	}
	for _, dir := range d.LogDirs {
		if err := d.finishDir(dir, parts); err != nil {
			return fmt.Errorf("log directory %s: %w", dir, err)
		}
	}
	progress.Bytes, progress.Partitions, progress.Omitted = progress.TotalBytes, progress.TotalPartitions, d.omitted.Load()
	d.Events.Emit(Downloaded{progress})
	return nil
}

// plan reads the cut, and assigns each partition to the log directory with the fewest bytes.
func (d *download) plan(ctx context.Context, origin catalog.Origin) (parts []partition, err error) {
	cut, err := d.Source.Open(ctx, origin.Point)
	if err != nil {
		return nil, err
	}
	logs, err := cut.ReadLogs(ctx)
	if err != nil {
		return nil, err
	}
	pending, err := Partitions(d.Image, logs, func(id kafka.TopicPartition) bool { return d.Image.Partition(id).InELR(d.NodeID) })
	if err != nil {
		return nil, err
	}
	loads := make([]int64, len(d.LogDirs))
	for _, next := range pending {
		p := partition{Partition: next}
		least := 0
		for i := range loads {
			if loads[i] < loads[least] {
				least = i
			}
		}
		p.dir, loads[least] = d.LogDirs[least], loads[least]+catalog.Bytes(p.Extents)+1
		parts = append(parts, p)
	}
	return parts, nil
}

// report emits progress events until stop is called.
func (d *download) report(ctx context.Context, p Progress) (stop func()) {
	ctx, cancel := context.WithCancel(ctx)
	var wg sync.WaitGroup
	d.Events.Emit(p)
	wg.Go(func() {
		for d.Source.Clock.Sleep(progressInterval, ctx.Done()) {
			p.Bytes, p.Partitions, p.Omitted = d.bytes.Load(), d.partitions.Load(), d.omitted.Load()
			d.Events.Emit(p)
		}
	})
	return func() { cancel(); wg.Wait() }
}

// partition restores one partition. A finished log does not prove that the store has the tiered
// objects, because an earlier run may have used another store.
func (d *download) partition(ctx context.Context, p *partition) (err error) {
	if p.Root != nil {
		err = d.copyTiered(ctx, p)
	}
	if err == nil {
		err = d.ensureLog(ctx, p)
	}
	if err != nil {
		return fmt.Errorf("partition %s: %w", p.Name(), err)
	}
	d.partitions.Add(1)
	return nil
}

// ensureLog writes the log of a partition, unless an earlier run has finished it.
func (d *download) ensureLog(ctx context.Context, p *partition) error {
	for _, dir := range d.LogDirs {
		if _, err := d.FS.Stat(dir + "/" + p.Name()); err == nil {
			p.dir = dir
			d.bytes.Add(catalog.Bytes(p.Extents))
			return nil
		} else if !errors.Is(err, fs.ErrNotExist) {
			return err
		}
	}
	return d.writeLog(ctx, p)
}

// copyTiered copies the objects of a root into the restored cluster's store.
func (d *download) copyTiered(ctx context.Context, p *partition) error {
	if d.Store == nil {
		return ErrNoStore
	}
	to := &archive.Archive{Store: d.Store, Clock: d.Source.Clock, Cluster: d.Image.ClusterID(), Attempts: storeAttempts}
	prefix := format.Prefix(to.Cluster, p.ID)
	copied, err := object.ListAll(ctx, to.Retrying(), prefix)
	if err != nil {
		return err
	}
	sizes := make(map[string]int64, len(copied))
	for _, o := range copied {
		sizes[o.Name] = o.Size
	}
	reader := d.reader(func(piece Piece, err error) error {
		d.omit(p, piece, nil, err)
		return nil
	})
	reader.Skip = func(piece Piece) bool {
		finished := sizes[prefix+path.Base(piece.Object)] == piece.Size
		if finished {
			d.bytes.Add(piece.Size)
		}
		return finished
	}
	return reader.Tiered(ctx, &p.Partition, func(ref *format.Ref, data []byte) error { return to.Put(ctx, prefix+ref.Name, data) })
}

// reader returns a Reader that reads everything, and calls lost only with AllowPartial.
func (d *download) reader(lost func(Piece, error) error) Reader {
	if !d.AllowPartial {
		lost = func(p Piece, err error) error {
			return fmt.Errorf("%w: put an intact version of the object back, or add --allow-partial to restore the cluster without the offsets %d to %d", err, p.From, p.To-1)
		}
	}
	return Reader{Source: d.Source, Skip: func(Piece) bool { return false }, Lost: lost, Progress: func(n int64) { d.bytes.Add(n) }}
}

// omit reports the offsets of a partition that are not restored.
func (d *download) omit(p *partition, piece Piece, aborted []int64, cause error) {
	d.omitted.Add(1)
	d.Events.Emit(ObjectOmitted{Topic: p.Topic, Piece: piece, Aborted: aborted, Err: cause})
}

// ErrNoStore means that a node without an object store tried to restore tiered topics.
var ErrNoStore = errors.New("the backup has tiered topics: set moldau.store.url to a new, empty location for the restored cluster")

// finishDir writes the checkpoints from which recovery takes the offsets of the logs. Recovery
// prefers the marks and the journal, so it removes those of an earlier attempt. No replica of this
// node has been opened yet.
func (d *download) finishDir(dir string, parts []partition) error {
	files, err := d.FS.List(dir)
	if err != nil {
		return err
	}
	for _, f := range files {
		ofJournal := strings.HasPrefix(f.Name, journal.FilePrefix) || witness.Is(f.Name)
		if ofJournal || f.Name == journal.MarksFile || f.Name == seglog.CleanShutdownFile || f.Name == stagingDir {
			if err := d.FS.RemoveAll(dir + "/" + f.Name); err != nil {
				return err
			}
		}
	}
	var starts, ends []seglog.OffsetEntry
	for i := range parts {
		if p := &parts[i]; p.dir == dir {
			starts = append(starts, seglog.OffsetEntry{Topic: p.Topic, Partition: p.ID.Partition, Offset: p.Start})
			ends = append(ends, seglog.OffsetEntry{Topic: p.Topic, Partition: p.ID.Partition, Offset: p.End})
		}
	}
	// writeFile syncs the log directory, which also makes the partition directories durable.
	return errors.Join(
		writeFile(d.FS, dir, seglog.LogStartFile, seglog.EncodeOffsets(starts)),
		writeFile(d.FS, dir, seglog.HighWatermarkFile, seglog.EncodeOffsets(ends)),
		writeFile(d.FS, dir, seglog.RecoveryPointFile, seglog.EncodeOffsets(ends)),
	)
}
