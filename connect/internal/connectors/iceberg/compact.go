package iceberg

import (
	"context"
	"errors"
	"fmt"
	"maps"
)

// compaction is a change of a table's files that keeps its rows.
type compaction interface {
	// prepare does the slow work, which does not depend on later commits. It runs in the background.
	prepare(ctx context.Context, t *table, inv *inventory, s *staged) error
	// stage completes a snapshot for the current files. It returns errOvertaken if that is impossible.
	stage(ctx context.Context, t *table, inv *inventory, s *staged) error
	// stored returns the data files that prepare has stored.
	stored() []string
}

// job is a compaction whose preparation has started.
type job struct {
	compaction
	table  *table
	staged *staged
	cancel context.CancelFunc
	done   chan struct{} // closed when prepare has returned
	err    error         // the result of prepare
}

// startJob starts the table's next compaction, or returns nil if none is due.
func (t *table) startJob(ctx context.Context) (*job, error) {
	inv, err := t.loadInventory(ctx)
	if errors.Is(err, errNoTable) || errors.Is(err, tooLargeError{}) {
		return nil, nil
	} else if err != nil {
		return nil, err
	}
	maps.DeleteFunc(t.upkeep.unreadable, func(path string, _ error) bool { return inv.byPath[path] == nil })
	c, first := t.plan(inv)
	if c == nil {
		t.upkeep.hasTakenOver = false
	}
	if c == nil && t.isSweepDue() {
		c = sweep{}
	} else if c == nil || t.defers(first) {
		return nil, nil
	}
	j := &job{compaction: c, table: t, staged: t.newStaged(), done: make(chan struct{})}
	ctx, j.cancel = context.WithCancel(context.WithoutCancel(ctx))
	// The task may load the table again and commit to it during the preparation.
	frozen := &table{sink: t.sink, name: t.name, loaded: t.loaded, layout: t.layout}
	go func() {
		defer close(j.done)
		defer func() {
			if cause := recover(); cause != nil { // the worker recovers only in the task's goroutine
				j.err = fmt.Errorf("panic: %v", cause)
			}
		}()
		j.err = c.prepare(ctx, frozen, inv, j.staged)
	}()
	return j, nil
}

func (t *table) loadInventory(ctx context.Context) (*inventory, error) {
	if err := t.load(ctx); err != nil {
		return nil, err
	}
	if t.loaded.Metadata.Refs[t.branch()].SnapshotID == nil { // compaction must not create the branch
		return &inventory{}, nil
	}
	return t.inventory(ctx)
}

// plan returns the next compaction and the path of its first input, or nil.
func (t *table) plan(inv *inventory) (compaction, string) {
	targetBytes := t.loaded.Metadata.targetBytes()
	if sets := inv.planData(targetBytes, t.upkeep.unreadable); len(sets) > 0 {
		return &rewriting{sets: sets}, sets[0][0].path
	}
	if merged, _ := inv.planDeletes(targetBytes, nil); len(merged) > 0 {
		return &rewriting{}, merged[0].path
	}
	if inputs := inv.planConversion(); len(inputs) > 0 && t.keys != nil {
		return &conversion{inputs: inputs}, inputs[0].path
	}
	return nil, ""
}

// finish commits a prepared compaction. It runs between the task's other commits.
func (j *job) finish(ctx context.Context) error {
	j.cancel()
	t, isProposed := j.table, false
	err := j.err
	if err == nil {
		err = t.repeat(ctx, func() error {
			inv, err := t.loadInventory(ctx)
			if err == nil {
				err = j.stage(ctx, t, inv, j.staged)
			}
			if err != nil {
				return err
			}
			isProposed = true
			return t.publish(ctx, j.staged)
		})
	}
	// Even a rejected commit may be in the table, because a proxy may have repeated a successful request.
	if err != nil && !isProposed {
		j.discard(ctx)
	}
	if errors.Is(err, errNothingToCommit) {
		return nil
	}
	return err
}

// discard deletes the files of a compaction that no request to the catalog has named.
func (j *job) discard(ctx context.Context) {
	paths := j.stored()
	for _, a := range j.staged.added {
		paths = append(paths, a.manifest.path)
	}
	_ = j.table.removeAll(ctx, paths) // a file that remains is an orphan, which no reader sees
}
