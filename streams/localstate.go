package streams

import (
	"context"
	"encoding/binary"
	"errors"
	"fmt"
	"maps"
	"slices"
	"sync"
	"time"

	"github.com/twmb/franz-go/pkg/kadm"

	"github.com/moldau/moldau/streams/internal/engine"
)

const (
	// warmLenMax is the largest changelog lag, in records, at which a task may move to a replica.
	// The replica catches up on that many records almost immediately. It is acceptable.recovery.lag
	// in Kafka Streams.
	warmLenMax = 10_000
	// warmTimeout is how long a replica that is no longer updated still counts as warm.
	warmTimeout = time.Minute
	// catchUpTimeout limits how long an instance updates its local state before it joins the group.
	catchUpTimeout = 5 * time.Second
	// idleStateTimeout is how long a replica stays open after its task has moved to another
	// instance.
	idleStateTimeout = 10 * time.Minute
	// stateAgeMax is the maximum age of local state that can resume from its changelog. Compaction
	// removes tombstones that are older than delete.retention.ms, which defaults to one day.
	stateAgeMax = 20 * time.Hour
	// indexInterval is how often an instance records in the index that its state is up to date.
	indexInterval = 10 * time.Minute
)

// warm reports whether the task could resume on this instance immediately. The caller holds a.mu.
func (r *replica) warm() bool {
	if r.stores == nil || !r.known.Load() || r.behind.Load() > warmLenMax {
		return false
	}
	return r.a.tasks[r.name] != nil || r.follower != nil || time.Since(time.UnixMilli(r.left.Load())) < warmTimeout
}

// writeIndex records for the next start whether this instance has the state of a task, with the
// current time.
func (a *App) writeIndex(name string, here bool) error {
	e := engine.Entry{Key: []byte(name), Value: []byte{0}}
	if here {
		e.Value[0] = 1
	}
	e.Value = binary.BigEndian.AppendUint64(e.Value, uint64(time.Now().UnixMilli()))
	a.mu.Lock()
	index := a.index
	a.mu.Unlock()
	return index.Apply([]engine.Entry{e}, 0)
}

// outdated reports whether the state of a task may have missed tombstones that compaction has since
// removed from its changelog.
func (a *App) outdated(name string) (bool, error) {
	a.mu.Lock()
	index := a.index
	a.mu.Unlock()
	value, err := index.Get([]byte(name))
	if err != nil || len(value) == 1 { // an earlier release recorded no time, but listed only state that was in use
		return false, err
	}
	return len(value) != 9 || time.Since(time.UnixMilli(int64(binary.BigEndian.Uint64(value[1:])))) > stateAgeMax, nil
}

// refreshIndex periodically records which replicas are up to date.
func (a *App) refreshIndex() error {
	a.mu.Lock()
	if time.Since(a.indexedAt) < indexInterval {
		a.mu.Unlock()
		return nil
	}
	a.indexedAt = time.Now()
	var names []string
	var stores []engine.KV
	for name := range sortedKeys(a.replicas) {
		if r := a.replicas[name]; r.stores != nil && len(r.specs) > 0 && (a.tasks[name] != nil || r.follower != nil) {
			names = append(names, name)
			for _, spec := range r.specs {
				stores = append(stores, r.stores[spec.Name])
			}
		}
	}
	a.mu.Unlock()
	for _, kv := range stores {
		// The stores must be durable first: a crash must not leave state that is older than its
		// index entry.
		if err := engine.Sync(kv); err != nil {
			return fmt.Errorf("cannot sync a store: %w", err)
		}
	}
	for _, name := range names {
		if err := a.writeIndex(name, true); err != nil {
			return err
		}
	}
	return nil
}

// openLocalState opens the state that an earlier run left on this instance, so that its tasks are
// assigned here again.
func (a *App) openLocalState(ctx context.Context, adm *kadm.Client) error {
	index, err := a.cfg.Stores(a.plan().App, engine.IndexStore, 0)
	if err != nil {
		return fmt.Errorf("cannot open the state index: %w", err)
	}
	a.mu.Lock()
	a.index = index
	a.mu.Unlock()
	entries, err := index.Range([]byte("0"), nil, len(a.taskNames(true)))
	if err != nil {
		return fmt.Errorf("cannot read the state index: %w", err)
	}
	var topics []string
	for _, e := range entries {
		if sub, _ := a.parseTaskName(string(e.Key)); sub != nil && len(e.Value) > 0 && e.Value[0] == 1 {
			r := a.replicaOf(string(e.Key))
			if err := r.open(); err != nil {
				return err
			}
			for _, spec := range r.specs {
				topics = append(topics, spec.Topic)
			}
		}
	}
	if len(topics) == 0 {
		return nil
	}
	ends, err := adm.ListCommittedOffsets(ctx, topics...)
	if err != nil { // for example, a changelog has no leader; the tasks restore the rest later
		a.cfg.Logger.Info("cannot determine the lag of the local state", "cause", err)
		return nil
	}
	a.mu.Lock()
	for _, r := range a.replicas { //det:ok entries are independent
		behind := int64(0)
		for _, spec := range r.specs {
			end, _ := ends.Lookup(spec.Topic, r.partition)
			behind += max(0, end.Offset-r.stores[spec.Name].Offset())
		}
		r.behind.Store(behind)
		r.known.Store(true)
		r.left.Store(time.Now().UnixMilli())
	}
	a.mu.Unlock()
	a.catchUp(ctx)
	return nil
}

// catchUp updates the replicas that have little lag before the instance joins the group, because a
// task is stalled while it has no owner.
func (a *App) catchUp(ctx context.Context) {
	ctx, cancel := context.WithTimeout(ctx, catchUpTimeout)
	defer cancel()
	a.mu.Lock()
	copies := slices.Collect(maps.Values(a.replicas))
	a.mu.Unlock()
	var wg sync.WaitGroup
	for _, r := range copies {
		if len(r.specs) == 0 || r.behind.Load() > warmLenMax {
			continue
		}
		wg.Go(func() {
			turn, err := a.restores.enter(ctx)
			if err != nil {
				return // the task restores the rest
			}
			defer turn.leave()
			r.mu.Lock()
			defer r.mu.Unlock()
			x, err := r.changelogs()
			if err == nil {
				err = r.catchUp(ctx, x, turn.progressed)
				if err != nil || len(copies) > restoresMax {
					x.cl.Close()
				} else {
					r.followed = x // the next reader reuses the connections
				}
			}
			if err != nil {
				a.cfg.Logger.Info("cannot update local state yet: it will be restored later", "task", r.name, "cause", err)
			}
		})
	}
	wg.Wait()
}

// closeIdleState closes the replicas that have been unused for idleStateTimeout.
func (a *App) closeIdleState() error {
	a.mu.Lock()
	var old []*replica
	for name := range sortedKeys(a.replicas) {
		r := a.replicas[name]
		if a.tasks[name] == nil && r.follower == nil && !r.wanted && r.stores != nil && time.Since(time.UnixMilli(r.left.Load())) > idleStateTimeout {
			old = append(old, r)
			delete(a.replicas, name)
		}
	}
	a.mu.Unlock()
	var errs []error
	for _, r := range old {
		errs = append(errs, r.close(), a.writeIndex(r.name, false))
	}
	return errors.Join(errs...)
}
