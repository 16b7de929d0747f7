package mm2

import (
	"context"
	"errors"
	"fmt"
	"maps"
	"slices"
	"sync"
	"time"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/moldau/moldau/mirror/internal/mm2/batches"
	"github.com/moldau/moldau/mirror/internal/mm2/config"
	"github.com/moldau/moldau/mirror/internal/mm2/link"
	"github.com/moldau/moldau/mirror/internal/mm2/state"
	"github.com/moldau/moldau/mirror/internal/mm2/txn"
)

// stallTimeout limits how long the reading of a state topic may make no progress.
const stallTimeout = 20 * time.Second

// journal reads and writes the committed state of a flow. It outlives sessions, so that a new session
// reads only the records that it has not seen.
type journal struct {
	flow *config.Flow
	// read holds the next offset of each partition of both topics. The session owns it.
	read    map[state.Partition]int64
	offsets link.Topic

	mu     sync.Mutex // guards the following fields against the periodic jobs; only the session writes them
	runs   link.Topic
	store  *state.Store
	loaded bool // the store is between two transactions
}

// load reads everything that earlier producers have committed. producer must have fenced them.
func (j *journal) load(ctx context.Context, client *link.Client, producer *txn.Producer) error {
	offsets, err := j.ensureOffsets(ctx, client)
	if err != nil {
		return err
	}
	runs, err := client.Ensure(ctx, link.Compacted(j.flow.RunsTopic(), 1, j.flow.OffsetsReplicas))
	if err != nil {
		return err
	}
	j.mu.Lock()
	if j.loaded = false; j.read == nil || offsets.ID != j.offsets.ID || runs.ID != j.runs.ID {
		j.store, j.read = state.NewStore(j.flow.Source), map[state.Partition]int64{}
	}
	j.offsets, j.runs = offsets, runs
	j.mu.Unlock()
	// A deposed leader can report an end offset that misses the last commit, but it cannot
	// acknowledge a write. The barrier is aborted, so the store never sees it.
	barrier := map[state.Partition][]*kgo.Record{{Topic: runs.Name}: {{Key: []byte(state.BarrierKey)}}}
	for i := range offsets.Leaders {
		barrier[state.Partition{Topic: offsets.Name, Index: int32(i)}] = []*kgo.Record{{Key: []byte(state.BarrierKey)}}
	}
	if err := writeRecords(ctx, client, producer, barrier); err != nil {
		return err
	}
	if err := producer.End(ctx, false); err != nil {
		return err
	}
	if err := j.catchUp(ctx, client, barrier); err != nil {
		return err
	}
	j.mu.Lock()
	defer j.mu.Unlock()
	j.loaded = true
	return nil
}

// ensureOffsets returns the offsets topic. It creates that topic only for a flow that has never run, because an
// empty one makes the flow copy everything again. The runs topic is created second, so it proves an earlier run.
func (j *journal) ensureOffsets(ctx context.Context, client *link.Client) (link.Topic, error) {
	name := j.flow.OffsetsTopic
	found, err := client.Describe(ctx, []string{name, j.flow.RunsTopic()})
	if err != nil {
		return link.Topic{}, err
	}
	switch offsets := found.Topic(name); {
	case offsets.Err == nil:
		return offsets, nil
	case !errors.Is(offsets.Err, kerr.UnknownTopicOrPartition):
		return offsets, fmt.Errorf("cannot use topic %s in cluster %s: %w", name, client.Alias, offsets.Err)
	case j.offsets.Name != "" || found.Topic(j.flow.RunsTopic()).Err == nil:
		return offsets, fmt.Errorf("topic %[1]s in cluster %[2]s was deleted, so the flow does not know what it has "+
			"copied: restore it with 'moldau backup restore --topic %[1]s'; "+
			"to copy all records again, run 'moldau topic create %[1]s -c cleanup.policy=compact'", name, client.Alias)
	}
	return client.Ensure(ctx, link.Compacted(name, j.flow.OffsetsPartitions, j.flow.OffsetsReplicas))
}

// catchUp reads each partition up to its barrier.
func (j *journal) catchUp(ctx context.Context, client *link.Client, barrier map[state.Partition][]*kgo.Record) error {
	behind := slices.SortedFunc(maps.Keys(barrier), state.Partition.Compare)
	starts, err := client.Offsets(ctx, behind, state.Earliest, false)
	if err != nil {
		return err
	}
	for _, p := range behind {
		if j.read[p] > barrier[p][0].Offset {
			j.read = nil
			return fmt.Errorf("topic %s in cluster %s has lost committed records", p.Topic, client.Alias)
		}
		j.read[p] = max(j.read[p], starts[p])
	}
	for deadline := client.Clock.Mono().Add(stallTimeout); ; {
		if behind = slices.DeleteFunc(behind, func(p state.Partition) bool { return j.read[p] >= barrier[p][0].Offset }); len(behind) == 0 {
			return nil
		}
		if client.Clock.Mono() > deadline {
			return fmt.Errorf("cannot read %s-%d in cluster %s to its end: another producer may have an open transaction", behind[0].Topic, behind[0].Index, client.Alias)
		}
		progress, err := j.readOnce(ctx, client, behind)
		if err != nil {
			return fmt.Errorf("cannot read the state in cluster %s: %w", client.Alias, err)
		}
		if progress {
			deadline = client.Clock.Mono().Add(stallTimeout)
		}
	}
}

// readOnce fetches from the leader of the first partition, and applies the records.
func (j *journal) readOnce(ctx context.Context, client *link.Client, behind []state.Partition) (progress bool, err error) {
	var reads []link.Read
	for _, p := range behind {
		reads = append(reads, link.Read{Partition: p, From: batches.Cursor{Next: j.read[p], Epoch: -1}})
	}
	parts, err := client.Records(ctx, reads, min(j.flow.FetchBytes, 1<<20))
	for _, part := range parts {
		if err := j.apply(part.Records); err != nil {
			j.read = nil // the store has only a part of these records
			return false, err
		}
		progress, j.read[part.Partition] = progress || part.Next > j.read[part.Partition], part.Next
	}
	return progress, err
}

func (j *journal) apply(records []*kgo.Record) error {
	j.mu.Lock()
	defer j.mu.Unlock()
	for _, r := range records {
		apply := j.store.ApplyOffset
		if r.Topic == j.runs.Name {
			apply = j.store.ApplyRuns
		}
		if err := apply(r); err != nil {
			return fmt.Errorf("invalid record at offset %d of %s-%d: %w", r.Offset, r.Topic, r.Partition, err)
		}
	}
	return nil
}

// commit adds the changes to the open transaction and commits it.
func (j *journal) commit(ctx context.Context, client *link.Client, producer *txn.Producer, changes []state.Change) error {
	records := map[state.Partition][]*kgo.Record{}
	partitioner := kgo.StickyKeyPartitioner(nil).ForTopic(j.offsets.Name) // Java's hash, so that MirrorMaker overwrites these records
	j.mu.Lock()
	for _, c := range changes {
		offset, runs := j.store.Records(c)
		at := state.Partition{Topic: j.offsets.Name, Index: int32(partitioner.Partition(offset, len(j.offsets.Leaders)))}
		if records[at] = append(records[at], offset); len(runs) > 0 {
			at = state.Partition{Topic: j.runs.Name}
			records[at] = append(records[at], runs...)
		}
	}
	j.mu.Unlock()
	if err := writeRecords(ctx, client, producer, records); err != nil {
		return err
	}
	if err := producer.End(ctx, true); err != nil {
		return err
	}
	var all []*kgo.Record
	for _, p := range slices.SortedFunc(maps.Keys(records), state.Partition.Compare) {
		all = append(all, records[p]...)
		j.read[p] = all[len(all)-1].Offset + 1
	}
	return j.apply(all)
}

// writeRecords writes records in the open transaction, and sets their topics and offsets.
func writeRecords(ctx context.Context, client *link.Client, producer *txn.Producer, records map[state.Partition][]*kgo.Record) error {
	var writes []*txn.Write
	for _, p := range slices.SortedFunc(maps.Keys(records), state.Partition.Compare) {
		writes = append(writes, &txn.Write{Partition: p, Batches: batches.Build(records[p], time.UnixMilli(client.Clock.Wall()))})
	}
	if err := producer.Write(ctx, writes); err != nil {
		return err
	}
	for _, w := range writes {
		if w.Rejected != nil {
			return fmt.Errorf("cannot write to %s-%d in cluster %s: %w", w.Topic, w.Index, client.Alias, w.Rejected)
		}
		rest := records[w.Partition]
		for i, base := range w.Offsets {
			for delta := range int64(w.Batches[i].Count()) {
				rest[0].Topic, rest[0].Offset, rest = w.Topic, base+delta, rest[1:]
			}
		}
	}
	return nil
}

// progress returns the committed position of a partition. complete is the result of Store.Complete.
func (j *journal) progress(p state.Partition) (at state.Progress, known, complete bool) {
	j.mu.Lock()
	defer j.mu.Unlock()
	at, known = j.store.Progress(p)
	return at, known, known && j.store.Complete(p)
}

// errUntranslatable reports that the runs do not cover an offset.
var errUntranslatable = errors.New("the offset cannot be translated")

// lookup starts the translation of an offset of the topic with the given ID.
func (j *journal) lookup(p state.Partition, sourceID string, offset int64) (state.Lookup, error) {
	j.mu.Lock()
	defer j.mu.Unlock()
	if !j.loaded {
		return state.Lookup{}, errNotReady
	}
	found, ok := j.store.Lookup(p, offset)
	if at, _ := j.store.Progress(p); !ok || at.SourceID != sourceID {
		return found, errUntranslatable
	}
	return found, nil
}
