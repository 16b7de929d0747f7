package iceberg

import (
	"context"
	"errors"
	"slices"
	"time"

	"github.com/moldau/moldau/connect/sdk"
)

const (
	// sliceTime is how long a task waits for compaction. It then consumes records for at least as long,
	// while a long compaction continues in the background.
	sliceTime = 3 * time.Second
	// compactBackoff is the pause of a table's compaction after a failure.
	compactBackoff = time.Minute
	// deferralsMin is the lowest number of its own commits for which a task leaves a compaction to task 0.
	deferralsMin = 2
)

// upkeep is the state of a table's compaction in a task.
type upkeep struct {
	retryAt    time.Time
	sweepAt    time.Time        // the next search for orphan files
	unreadable map[string]error // the data files that compaction leaves alone
	// deferred is the first input of the compaction that the task has left to another task.
	deferred  string
	deferrals int
	// hasTakenOver lasts until no work is due, or another writer is faster.
	hasTakenOver bool
}

// requestFirstCompactions makes task 0 compact the configured tables even if no record arrives.
func (s *sink) requestFirstCompactions() {
	if s.ID != 0 {
		return
	}
	for _, name := range s.router.tables {
		(&table{sink: s, name: name}).requestCompaction() // the first record loads the table again
	}
}

// requestCompaction adds the table to the backlog. A table that is already there keeps its place.
func (t *table) requestCompaction() {
	writesEqualities := t.changes != nil && t.Config.Lower(deleteFilesKey) == deletesEquality
	if writesEqualities || !t.Config.Bool(compactKey) {
		return
	}
	at := slices.IndexFunc(t.backlog, func(other *table) bool { return other.name == t.name })
	if at < 0 {
		t.backlog = append(t.backlog, t)
	} else if t.sink.tables[t.name] == t {
		t.backlog[at] = t
	}
}

// compactSlice works on the backlog for a limited time.
func (s *sink) compactSlice(ctx context.Context) {
	if (s.running == nil && len(s.backlog) == 0) || s.Now().Before(s.compactAfter) {
		return
	}
	if s.running != nil {
		select {
		case <-s.running.done:
		default:
			return
		}
	}
	began := s.Now()
	slice, cancel := context.WithTimeout(ctx, sliceTime)
	defer cancel()
	for slice.Err() == nil && s.compactStep(ctx, slice.Done()) {
	}
	if slice.Err() != nil {
		s.compactAfter = s.Now().Add(s.Now().Sub(began))
	}
}

// compactStep starts a compaction, or commits the running one unless stop is closed first. It reports
// whether another step may follow. A failure never stops the task.
func (s *sink) compactStep(ctx context.Context, stop <-chan struct{}) bool {
	if j := s.running; j != nil {
		select {
		case <-j.done:
		case <-stop:
			return false
		}
		s.running = nil
		j.table.recordOutcome(ctx, j.finish(ctx))
		j.table.requestCompaction()
		return ctx.Err() == nil
	}
	at := slices.IndexFunc(s.backlog, func(t *table) bool { return !s.Now().Before(t.upkeep.retryAt) })
	if at < 0 {
		return false
	}
	t := s.backlog[at]
	s.backlog = slices.Delete(s.backlog, at, at+1)
	var err error
	if s.running, err = t.startJob(ctx); s.running == nil {
		t.recordOutcome(ctx, err)
	}
	if err != nil {
		t.requestCompaction()
	}
	return ctx.Err() == nil
}

// recordOutcome shows the result of a compaction in the task's status, and delays the next after a failure.
func (t *table) recordOutcome(ctx context.Context, err error) {
	u := &t.upkeep
	if file, ok := errors.AsType[*unreadableError](err); ok {
		if u.unreadable == nil {
			u.unreadable = map[string]error{}
		}
		u.unreadable[file.path] = err
	} else if errors.Is(err, errOvertaken) {
		u.hasTakenOver = false
		err = nil
	} else if err != nil && ctx.Err() == nil {
		u.retryAt = t.Now().Add(compactBackoff)
	}
	if err == nil && len(u.unreadable) > 0 {
		err = u.unreadable[sdk.SortedKeys(u.unreadable)[0]]
	}
	t.report(ctx, "compact the files", err)
}

// defers reports whether the task leaves a compaction to another task, so that tasks rarely repeat each
// other's work. Task 0 may receive no records for the table, so the others take over after a few commits.
func (t *table) defers(first string) bool {
	u := &t.upkeep
	if t.ID == 0 || u.hasTakenOver {
		return false
	}
	if u.deferred != first {
		u.deferred = first
		u.deferrals = 0
	}
	u.deferrals++
	u.hasTakenOver = u.deferrals >= deferralsMin+t.ID
	return !u.hasTakenOver
}

// stopCompaction abandons the running compaction.
func (s *sink) stopCompaction() {
	j := s.running
	if j == nil {
		return
	}
	s.running = nil
	j.cancel()
	<-j.done
	ctx, cancel := context.WithTimeout(context.Background(), sliceTime)
	defer cancel()
	j.discard(ctx)
}
