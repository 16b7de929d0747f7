package trial

import (
	"errors"
	"fmt"
	"maps"
	"math"
	"math/rand/v2"
	"path"
	"slices"

	"github.com/moldau/moldau/broker/kafka"
	"github.com/moldau/moldau/broker/partition/replica"
	"github.com/moldau/moldau/broker/storage/seglog"
	"github.com/moldau/moldau/broker/storage/seglog/logdir"
	"github.com/moldau/moldau/disk/memfs"
	"github.com/moldau/moldau/internal/simhook/probe"
	"github.com/moldau/moldau/sim/internal/truth"
	"github.com/moldau/moldau/sim/internal/world"
)

// dirCopy is a copy of a log directory.
type dirCopy struct {
	cfg  *Config
	disk *memfs.FS
	path string
	// indexedFrom is the offset from which the index files must be exact. They are not synced, so a power
	// loss may leave stale entries.
	indexedFrom int64
	// before holds the logs of the copy before its clean shutdown, by directory name.
	before map[string]seglog.State
}

// NothingSurvives is a random source with which memfs draws a crash that loses all unsynced data.
type NothingSurvives struct{}

// Uint64 implements rand.Source.
func (NothingSurvives) Uint64() uint64 { return 1 << 32 }

// copiesOf returns the log directories of a node after a power loss.
func (cfg *Config) copiesOf(n *world.Node, crash rand.Source) (copies []*dirCopy) {
	disk := n.Disk.Peek().CrashClone(rand.New(crash))
	disk.SetCapacity(math.MaxInt64) // the disk may be full
	for _, dir := range n.LogDirs() {
		copies = append(copies, &dirCopy{cfg: cfg, disk: disk, path: dir, indexedFrom: math.MaxInt64})
	}
	return copies
}

func stoppedCleanly(n *world.Node, dir string) bool {
	_, err := n.Disk.Peek().Stat(path.Join(dir, seglog.CleanShutdownFile))
	return err == nil
}

func nameOf(log *logdir.Recovered) string { return fmt.Sprintf("%s-%d", log.Topic, log.ID.Partition) }

// Durable returns the logs that a node would have if it lost all unsynced data now.
func (cfg *Config) Durable(n *world.Node) (map[probe.Partition]truth.Recovered, error) {
	return cfg.recoverAll(n, cfg.copiesOf(n, NothingSurvives{}), func(_ *dirCopy, dir *logdir.Dir) error { return dir.Close(false, 0) })
}

// recoverAll recovers each copy and closes it with stop. It returns one log for each replica. The target of
// a move counts only if the source is gone. A stray copy counts only if the replica is not in use.
func (cfg *Config) recoverAll(n *world.Node, copies []*dirCopy, stop func(*dirCopy, *logdir.Dir) error) (map[probe.Partition]truth.Recovered, error) {
	logs, settled := map[probe.Partition]truth.Recovered{}, map[probe.Partition]truth.Recovered{}
	for _, c := range copies {
		dir, err := logdir.Open(cfg.LogDir(c.disk, c.path))
		if err != nil {
			return nil, err
		}
		for _, log := range dir.Recovered() {
			id := probe.Partition{Topic: log.Topic, TopicID: log.ID.Topic, Index: log.ID.Partition}
			_, home := cfg.Ledger.Replica(n.ID, id)
			other, twice := settled[id]
			switch {
			case slices.Contains(dir.Arrivals(), log.ID):
				logs[id] = describe(&log.State)
			case !twice, c.path == home, home == "" && log.State.End > other.End:
				settled[id] = describe(&log.State)
			}
		}
		err = stop(c, dir)
		if err != nil {
			return nil, err
		}
	}
	maps.Copy(logs, settled)
	return logs, nil
}

func describe(st *seglog.State) truth.Recovered {
	found := st.Evidence
	found.Recorded = seglog.Intact
	return truth.Recovered{
		Start: st.LogStart, End: st.End, LastEpoch: found.LastEpoch, Damaged: seglog.Classify(kafka.DurabilitySync, found) == seglog.Damaged,
		Epochs: replica.InspectEpochs(st.Epochs), Producers: replica.InspectProducers(st.Producers),
	}
}

// stop opens all logs of the recovered copy and shuts it down cleanly.
func (c *dirCopy) stop(dir *logdir.Dir) (err error) {
	c.before = map[string]seglog.State{}
	for _, log := range dir.Recovered() {
		c.before[nameOf(&log)] = log.State
		p, _, failure := dir.Adopt(log.ID, logdir.Options{})
		if failure == nil {
			failure = p.SetStanding(seglog.Intact) // as a replica does when it has caught up
		}
		err = errors.Join(err, log.Err, failure)
	}
	return errors.Join(err, dir.Close(true, 0))
}

// checkStopped checks the files after a clean shutdown. Recovery must then find the logs that Kafka's
// checkpoints describe, without any repair.
func (c *dirCopy) checkStopped() error {
	starts, ends, watermarks := Checkpoint(c.disk, c.path, seglog.LogStartFile), Checkpoint(c.disk, c.path, seglog.RecoveryPointFile), Checkpoint(c.disk, c.path, seglog.HighWatermarkFile)
	files := c.disk.Clone() // recovery may repair the files
	dir, err := logdir.Open(c.cfg.LogDir(c.disk, c.path))
	if err != nil {
		return err
	}
	logs := dir.Recovered()
	if err := dir.Close(false, 0); err != nil {
		return err
	}
	if c.before != nil && len(logs) != len(c.before) {
		return fmt.Errorf("a clean restart finds %d of %d logs", len(logs), len(c.before))
	}
	for i := range logs {
		name, st := nameOf(&logs[i]), &logs[i].State
		before, known := c.before[name]
		switch e := &st.Evidence; {
		case logs[i].Err != nil:
			err = logs[i].Err
		case !e.Clean && e.Recorded != seglog.Damaged, e.Cut, e.Hole, e.End < e.SyncedThrough: // recovery must scan a damaged log again
			err = fmt.Errorf("a clean restart repairs the log: %+v", *e)
		case st.LogStart != starts[name] || st.End != ends[name] || st.HighWatermark != max(watermarks[name], st.LogStart):
			err = fmt.Errorf("a clean restart finds offsets %d to %d and the high watermark %d, but the checkpoints have %d, %d and %d",
				st.LogStart, st.End, st.HighWatermark, starts[name], ends[name], watermarks[name])
		case known && !sameLog(&before, st):
			err = fmt.Errorf("a clean restart changes the log from %+v to %+v", before, *st)
		default:
			err = CheckSegments(files, path.Join(c.path, name), st.LogStart, st.End, c.indexedFrom)
		}
		if err != nil {
			return fmt.Errorf("%s: %w", name, err)
		}
	}
	return nil
}

// sameLog reports whether two states have the same offsets, leader epochs and producers.
func sameLog(a, b *seglog.State) bool {
	return a.LogStart == b.LogStart && a.End == b.End && a.HighWatermark == b.HighWatermark && (a.LogStart == a.End || slices.Equal(a.Epochs, b.Epochs)) &&
		slices.EqualFunc(a.Producers, b.Producers, func(x, y seglog.ProducerEntry) bool {
			return x.ProducerID == y.ProducerID && x.Epoch == y.Epoch && x.LastOffset == y.LastOffset && x.FirstTxnOffset == y.FirstTxnOffset && slices.Equal(x.Earlier, y.Earlier)
		})
}
