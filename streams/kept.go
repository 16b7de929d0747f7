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
	// warmLenMax is how many records of its changelogs a state may lack for its task to
	// come: it has them in a moment. It is Kafka Streams' acceptable.recovery.lag.
	warmLenMax = 10_000
	// warmFor is how long a state that nobody brings up to date counts as recent.
	warmFor = time.Minute
	// catchUpTimeout bounds how long an instance brings its states up to date before it joins.
	catchUpTimeout = 5 * time.Second
	// keptFor is how long a state stays open after its task went elsewhere.
	keptFor = 10 * time.Minute
	// freshFor is how old a state may be that goes on where its changelog is: compaction takes
	// deletions that are older than delete.retention.ms, which is a day.
	freshFor = 20 * time.Hour
	// noteEvery is how often an instance notes that its states are up to date.
	noteEvery = 10 * time.Minute
)

// warm tells whether the task could go on here at once. a.mu is held.
func (r *replica) warm() bool {
	if r.stores == nil || !r.known.Load() || r.behind.Load() > warmLenMax {
		return false
	}
	return r.a.tasks[r.name] != nil || r.follower != nil || time.Since(time.UnixMilli(r.left.Load())) < warmFor
}

// remember notes for the next start that the state of a task is here, or was, and when.
func (a *App) remember(name string, here bool) error {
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

// outdated tells whether the state of a task may lack deletions that its changelog no longer has.
func (a *App) outdated(name string) (bool, error) {
	a.mu.Lock()
	index := a.index
	a.mu.Unlock()
	value, err := index.Get([]byte(name))
	if err != nil || len(value) == 1 { // a release before noted no time, but only states that were in use
		return false, err
	}
	return len(value) != 9 || time.Since(time.UnixMilli(int64(binary.BigEndian.Uint64(value[1:])))) > freshFor, nil
}

// note remembers now and then which states are up to date.
func (a *App) note() error {
	a.mu.Lock()
	if time.Since(a.noted) < noteEvery {
		a.mu.Unlock()
		return nil
	}
	a.noted = time.Now()
	var names []string
	var stores []engine.KV
	for name := range sortedKeys(a.copies) {
		if r := a.copies[name]; len(r.specs) > 0 && r.stores != nil && (a.tasks[name] != nil || r.follower != nil) {
			names = append(names, name)
			for _, spec := range r.specs {
				stores = append(stores, r.stores[spec.Name])
			}
		}
	}
	a.mu.Unlock()
	for _, kv := range stores {
		// A crash must not leave a state that is older than its note says.
		if err := engine.Sync(kv); err != nil {
			return fmt.Errorf("sync a store: %w", err)
		}
	}
	for _, name := range names {
		if err := a.remember(name, true); err != nil {
			return err
		}
	}
	return nil
}

// recall opens the states that an earlier run left here, so that their tasks come back.
func (a *App) recall(ctx context.Context, adm *kadm.Client) error {
	index, err := a.cfg.Stores(a.plan().App, engine.IndexStore, 0)
	if err != nil {
		return fmt.Errorf("open the list of states: %w", err)
	}
	a.mu.Lock()
	a.index = index
	a.mu.Unlock()
	entries, err := index.Range([]byte("0"), nil, len(a.taskNames(true)))
	if err != nil {
		return fmt.Errorf("read the list of states: %w", err)
	}
	var topics []string
	for _, e := range entries {
		if sub, _ := a.split(string(e.Key)); sub != nil && len(e.Value) > 0 && e.Value[0] == 1 {
			r := a.copyOf(string(e.Key))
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
	if err != nil { // as while a changelog has no leader; the tasks restore what they lack
		a.cfg.Logger.Info("it is not known how recent the states here are", "cause", err)
		return nil
	}
	a.mu.Lock()
	for _, r := range a.copies { //det:ok each for itself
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

// catchUp brings states up to date that lack little, before the group gives their tasks
// here: a task stands still while it has no owner.
func (a *App) catchUp(ctx context.Context) {
	ctx, cancel := context.WithTimeout(ctx, catchUpTimeout)
	defer cancel()
	a.mu.Lock()
	copies := slices.Collect(maps.Values(a.copies))
	a.mu.Unlock()
	var wg sync.WaitGroup
	for _, r := range copies {
		if len(r.specs) == 0 || r.behind.Load() > warmLenMax {
			continue
		}
		wg.Go(func() {
			r.mu.Lock()
			defer r.mu.Unlock()
			x, err := r.changelogs()
			if err == nil {
				if err = r.catchUp(ctx, x); err != nil {
					x.cl.Close()
				} else {
					r.followed = x // whoever goes on has the connections
				}
			}
			if err != nil {
				a.cfg.Logger.Info("a state is brought up to date later", "task", r.name, "cause", err)
			}
		})
	}
	wg.Wait()
}

// forget closes states that nobody needed for long.
func (a *App) forget() error {
	a.mu.Lock()
	var old []*replica
	for name := range sortedKeys(a.copies) {
		r := a.copies[name]
		if a.tasks[name] == nil && r.follower == nil && !r.wanted && r.stores != nil && time.Since(time.UnixMilli(r.left.Load())) > keptFor {
			old = append(old, r)
			delete(a.copies, name)
		}
	}
	a.mu.Unlock()
	var errs []error
	for _, r := range old {
		errs = append(errs, r.close(), a.remember(r.name, false))
	}
	return errors.Join(errs...)
}
