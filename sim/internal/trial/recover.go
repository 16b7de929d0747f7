package trial

import (
	"errors"
	"fmt"
	"path"
	"slices"

	"github.com/moldau/moldau/broker/kafka"
	"github.com/moldau/moldau/broker/replica"
	"github.com/moldau/moldau/broker/seglog"
	"github.com/moldau/moldau/broker/seglog/logdir"
	"github.com/moldau/moldau/disk/memfs"
	"github.com/moldau/moldau/internal/simhook/probe"
	"github.com/moldau/moldau/sim/internal/truth"
	"github.com/moldau/moldau/sim/world"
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

// foundLog is a log that recovery has found in a copy.
type foundLog struct {
	truth.Recovered
	id       probe.Partition
	arriving bool // it is the target of a move
}

func stoppedCleanly(n *world.Node, dir string) bool {
	_, err := n.Disk.Peek().Stat(path.Join(dir, seglog.CleanShutdownFile))
	return err == nil
}

func nameOf(log *logdir.Recovered) string { return fmt.Sprintf("%s-%d", log.Topic, log.ID.Partition) }

// recoverAndStop recovers the copy, opens all its logs and shuts it down cleanly.
func (c *dirCopy) recoverAndStop() (logs []foundLog, err error) {
	dir, err := logdir.Open(c.cfg.LogDir(c.disk, c.path))
	if err != nil {
		return nil, err
	}
	c.before = map[string]seglog.State{}
	for _, log := range dir.Recovered() {
		if err = log.Err; err != nil {
			break
		}
		st, found := log.State, log.State.Evidence
		found.Recorded = seglog.Intact
		c.before[nameOf(&log)] = st
		recovered := truth.Recovered{
			Start: st.LogStart, End: st.End, LastEpoch: found.LastEpoch, Damaged: seglog.Classify(kafka.DurabilitySync, found) == seglog.Damaged,
			Epochs: replica.InspectEpochs(st.Epochs), Producers: replica.InspectProducers(st.Producers),
		}
		id := probe.Partition{Topic: log.Topic, TopicID: log.ID.Topic, Index: log.ID.Partition}
		logs = append(logs, foundLog{recovered, id, slices.Contains(dir.Arrivals(), log.ID)})
		var p *logdir.Partition
		p, _, err = dir.Adopt(log.ID, logdir.Options{})
		if err == nil {
			err = p.SetStanding(seglog.Intact) // as a replica does when it has caught up
		}
		if err != nil {
			break
		}
	}
	return logs, errors.Join(err, dir.Close(true, 0))
}

// checkStopped checks the files after a clean shutdown. Recovery must then find the logs that Kafka's
// checkpoints describe, without any repair.
func (c *dirCopy) checkStopped() error {
	starts, ends, watermarks := c.checkpoint(seglog.LogStartFile), c.checkpoint(seglog.RecoveryPointFile), c.checkpoint(seglog.HighWatermarkFile)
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
