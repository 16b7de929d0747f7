package harness

import (
	"cmp"
	"errors"
	"log/slog"
	"math"
	"path"
	"slices"
	"strings"
	"sync/atomic"
	"time"

	"github.com/moldau/moldau/broker/coordinator/group"
	"github.com/moldau/moldau/broker/event"
	"github.com/moldau/moldau/broker/partition/cleaner"
	"github.com/moldau/moldau/broker/partition/replica"
	"github.com/moldau/moldau/broker/partition/shard"
	"github.com/moldau/moldau/broker/storage/seglog"
	"github.com/moldau/moldau/broker/storage/seglog/logdir"
	"github.com/moldau/moldau/broker/storage/seglog/logdir/recovery"
	"github.com/moldau/moldau/disk/memfs"
	"github.com/moldau/moldau/disk/simfs"
	"github.com/moldau/moldau/internal/simhook/probe"
	"github.com/moldau/moldau/linearizability/history"
	"github.com/moldau/moldau/sim/internal/actor"
	"github.com/moldau/moldau/sim/internal/snapshots"
	"github.com/moldau/moldau/sim/internal/trial"
	"github.com/moldau/moldau/sim/internal/truth"
	"github.com/moldau/moldau/sim/internal/world"
)

// filesEvery is the interval at which the files of the next node are compared with the truth.
const filesEvery = 1500 * time.Millisecond

// newLedger returns the ledger that checks the nodes' beliefs and derived state.
func (r *run) newLedger() *truth.Ledger {
	return truth.New(truth.Config{
		Decrypt: r.decrypt, Groups: r.plan.Groups, Report: r.falseBelief, CompactedLater: actor.ScratchTopic,
		Moment:            func(node int32, kind string) { r.trials.Offer(node, kind) },
		Deleted:           r.deleted,
		TierStart:         r.tierStart,
		IDExpiration:      r.plan.IDExpiration,
		ProducerEpochLast: cmp.Or(r.plan.Nodes[0].Tuning.ProducerEpochLast, math.MaxInt16-1),
		NowMs:             func() int64 { return r.watch.Latest().UnixMilli() },
		Now:               r.elapsed,
		GroupSizeMax:      r.plan.GroupSizeMax,
		Expired: func(id string) {
			r.causes.Expired(id)
			r.recorder.Event(history.Event{Kind: history.EventIDExpired, Node: history.Unknown, Name: id})
		},
	})
}

// deleted implements truth.Config.Deleted. A client knows of a deletion even if the nodes that know it are down.
func (r *run) deleted(id [16]byte) bool {
	return r.newestImage().Topic(id) == nil || slices.ContainsFunc(r.recorder.Topics(), func(t *actor.Topic) bool { return t.ID == id && t.Gone() })
}

// newSite returns the world of another cluster, which has its own ledger and trials. It shares the run's network, and
// is not in its history.
func (r *run) newSite(name string) *world.World {
	var trials *trial.Trials
	ledger := truth.New(truth.Config{
		Moment: func(node int32, kind string) { trials.Offer(node, kind) },
		Report: r.falseBelief, Now: r.elapsed, ProducerEpochLast: math.MaxInt16 - 1, Expired: func(string) {}, Deleted: func([16]byte) bool { return false },
	})
	w := world.New(world.Config{
		Timebase: r.world.Timebase(), Streams: r.world.Streams().Sub(name), Trace: r.world.Trace, Event: func(history.Event) {},
		Observe: func(n *world.Node, process int, alive func() bool) probe.Open {
			return ledger.Observe(truth.Process{Node: n.ID, Number: process, Alive: alive})
		},
	})
	w.Fabric, w.Marks = r.world.Fabric, r.world.Marks
	w.Emitted = func(n *world.Node, e event.Event) { showEvent(ledger, n, e) }
	w.WatchDisks(cleanings{ledger})
	trials = r.newTrials(w, ledger, w.Streams().Stream("trials"), func(*world.Node) bool { return true })
	metadata := snapshots.Watch(w, ledger.IsCorrupt, r.falseBelief)
	r.wg.Go(func() { trials.Run(r.stop) })
	r.wg.Go(func() { checkFilesWhile(w, ledger, r.stop) })
	r.wg.Go(func() {
		for w.Sleep(ScanEvery, r.stop) {
			for _, n := range w.Nodes() {
				metadata.CheckImage(n)
			}
		}
	})
	return w
}

// cleanings is a world.DiskWatcher that shows a ledger when a cleaner begins to write.
type cleanings struct{ ledger *truth.Ledger }

func (w cleanings) Calling(_ *world.Node, c memfs.Call) {
	if c.Op == memfs.OpCreate && strings.HasSuffix(c.Name, seglog.CleanedSuffix) {
		w.ledger.Cleaning(path.Base(path.Dir(c.Name)))
	}
}

func (cleanings) Synced(*world.Node, string, [][]byte) {}

// decrypt implements truth.Config.Decrypt. A leader that is not ready yet has shown its rings to granted.
func (r *run) decrypt(batch []byte, p probe.Partition) []byte {
	if plain := r.keys.Open(batch, p.TopicID, p.Index); plain != nil {
		return plain
	}
	for _, n := range r.world.Nodes() {
		r.keys.Learn(n.Image())
	}
	return r.keys.Open(batch, p.TopicID, p.Index)
}

// falseBelief reports a violation to the checker beliefs.
func (r *run) falseBelief(anomaly, text string) {
	if r.o.Checks.NoBeliefs {
		return
	}
	r.recorder.Trace("truth", anomaly+": "+text)
	r.recorder.Event(history.Event{Kind: history.EventFalseBelief, Node: history.Unknown, Name: anomaly + ": " + text})
}

// elapsed returns the time of the history at the latest read of any clock.
func (r *run) elapsed() int64 { return int64(r.watch.Latest().Sub(r.origin)) }

// recordLogs gives the checkers the true log of each partition of the clients.
func (r *run) recordLogs() error {
	for _, t := range r.recorder.Topics() {
		for number := range t.Partitions() {
			log := r.ledger.Log(probe.Partition{Topic: t.Spec.Name, TopicID: t.ID, Index: number})
			log.Uploads = r.tiers.uploadsOf(t.ID, number)
			r.recorder.Event(history.Event{Kind: history.EventLog, Node: history.Unknown, Topic: t.Text(), Partition: number, Log: log})
		}
	}
	return nil
}

// showEvent passes an event of a node to its ledger.
func showEvent(ledger *truth.Ledger, n *world.Node, e event.Event) {
	switch e := e.(type) {
	case replica.AnswerRefused:
		ledger.Rejected(n.ID, e.Topic, e.Partition, e.Reason)
	case cleaner.LogCleaned:
		ledger.Cleaned(n.ID, n.Disk.Peek(), truth.Pass{
			TopicID: e.TopicID, Partition: e.Partition, Dir: e.Dir, End: e.End, Partial: e.Tail, NowMs: e.NowMs, DeleteRetentionMs: e.DeleteRetentionMs, Held: e.Away,
			HeldAt: e.HeldAt,
		})
	}
}

// checkEvent passes an event of a node to the checkers.
func (r *run) checkEvent(n *world.Node, e event.Event) {
	showEvent(r.ledger, n, e)
	r.noteShareSkip(n, e)
	r.noteBackup(e)
	switch e := e.(type) {
	case group.GroupDeleted:
		if strings.HasSuffix(e.Reason, "has no offsets") { // clients record their own deletions
			r.recorder.Event(history.Event{Kind: history.EventGroupGone, Node: n.ID, Name: e.Group})
		}
	case shard.ReplicaNotOpened:
		if errors.Is(e.Err, logdir.ErrOffline) { // directoryGone has found no copy of a new replica
			r.partitionEvent(history.EventOffline, n.ID, PartitionKey{e.Topic, e.ID.Partition})
		}
	case recovery.LogCut:
		r.doubts.cut.Store(ReplicaKey{n.ID, PartitionKey{e.Topic, e.Partition}}, true)
	case shard.StrayReplica:
		r.surveyor.noteStray(n, e)
	case cleaner.CleaningWaits:
		r.surveyor.retries.Store(ReplicaKey{n.ID, PartitionKey{e.Topic, e.Partition}}, e.RetryIn)
	case cleaner.LogCleaned:
		r.surveyor.retries.Delete(ReplicaKey{n.ID, PartitionKey{e.Topic, e.Partition}})
	}
}

// noteShareSkip informs the checkers if a share group has given up deleted records.
func (r *run) noteShareSkip(n *world.Node, e event.Event) {
	if e.Kind() != "share-records-skipped" {
		return
	}
	attrs := map[string]slog.Value{}
	for _, a := range e.Attrs() {
		attrs[a.Key] = a.Value
	}
	if strings.Contains(attrs["reason"].String(), "deleted") {
		skip := history.Event{Kind: history.EventShareSkipped, Node: n.ID, Name: attrs["group"].String(), Offset: attrs["next"].Int64()}
		r.recordPartitionEvent(skip, partitionOf(e))
	}
}

// cleanerPauses returns a function that makes a cleaner sleep after many passes. With a tiny key map and an
// instant disk, it may run a thousand checked passes in a row, but the guest collects garbage only while all
// goroutines sleep.
func (r *run) cleanerPauses() func(event.Event) {
	const every, pause = 256, 50 * time.Millisecond
	var passes atomic.Int64
	return func(e event.Event) {
		if _, cleaned := e.(cleaner.LogCleaned); cleaned && passes.Add(1)%every == 0 {
			r.world.Sleep(pause, nil)
		}
	}
}

// noteCorruption excuses the partition whose file a fault has silently changed. A fault in a shared
// file, such as the journal, excuses all partitions. A missing file is no excuse.
func (r *run) noteCorruption(kind simfs.Kind, file string) {
	if kind == simfs.ReadError || kind == simfs.Gone {
		return
	}
	name := path.Base(path.Dir(file))
	if _, ok := parsePartitionDir(name); !ok {
		name = ""
	}
	r.ledger.Corrupted(name)
}

// noteFullDisk informs the ledger if a mark shows that a disk has had no space for a transaction index.
func (r *run) noteFullDisk(n *world.Node, mark, file string) {
	if mark == "full" && path.Ext(file) == seglog.TxnIndexSuffix {
		r.ledger.IndexRejected(n.ID, path.Base(path.Dir(file)))
	}
}

// checkFilesWhile compares the files of one node after another with the truth, until stop is closed.
// It then checks all nodes.
func checkFilesWhile(w *world.World, ledger *truth.Ledger, stop <-chan struct{}) {
	for i := 0; w.Sleep(filesEvery, stop); i++ {
		nodes := w.Nodes()
		n := nodes[i%len(nodes)]
		ledger.CheckFiles(n.ID, n.Disk.Peek())
	}
	for _, n := range w.Nodes() {
		ledger.CheckFiles(n.ID, n.Disk.Peek())
	}
}

// watermarksEvery is the interval at which the timeline gets the high watermarks.
const watermarksEvery = 50 * time.Millisecond

// recordWatermarks records the changes of the high watermarks until stop is closed.
func (r *run) recordWatermarks(stop <-chan struct{}) {
	for r.world.Sleep(watermarksEvery, stop) {
		for _, w := range r.ledger.Watermarks() {
			r.recorder.Event(history.Event{
				Kind: history.EventWatermark, Node: w.Node, Partition: w.Index, Lead: &history.Lead{Topic: w.Topic, Epoch: w.Epoch, HighWatermark: w.Offset},
			})
		}
	}
}
