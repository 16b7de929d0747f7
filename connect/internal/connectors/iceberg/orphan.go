package iceberg

import (
	"context"
	"errors"
	"path"
	"time"

	"github.com/moldau/moldau/connect/internal/tables"
	"github.com/moldau/moldau/connect/sdk"
)

// sweepInterval is the time between a task's searches for the orphan files of a table.
const sweepInterval = 24 * time.Hour

// errNothingToCommit is the result of a job that does not change the table.
var errNothingToCommit = errors.New("the job has nothing to commit")

// dayOf returns the directory for the new files of a table in the built-in catalog. It comes from the table's
// own time, which never decreases, so a wrong clock cannot make a new file look old.
func dayOf(lastUpdatedMs int64) string {
	return time.UnixMilli(lastUpdatedMs).UTC().Format(time.DateOnly)
}

// orphanHorizonMs returns the table time before which staged files may have been deleted.
func (m *metadata) orphanHorizonMs() int64 { return m.LastUpdatedMs - tables.OrphanAge.Milliseconds() }

// isSweepDue reports whether the task should search for orphan files, and then schedules the next search.
// Only the built-in catalog guarantees that no later commit adds an old file.
func (t *table) isSweepDue() bool {
	m, u := &t.loaded.Metadata, &t.upkeep
	if !m.isBuiltin || !t.Config.Bool(expireKey) || !m.enabled("gc.enabled") {
		return false
	}
	if u.sweepAt.IsZero() { // the tasks take turns
		u.sweepAt = t.Now().Add(time.Duration(t.ID) * time.Hour)
	}
	if t.Now().Before(u.sweepAt) {
		return false
	}
	u.sweepAt = t.Now().Add(sweepInterval)
	return true
}

// sweep is a job that deletes the sink's old files that no snapshot needs.
type sweep struct{}

func (sweep) prepare(ctx context.Context, t *table, _ *inventory, _ *staged) error {
	all, err := t.catalog.loadSnapshots(ctx, t.name, "all") // the task's metadata has only the heads
	if err != nil {
		return err
	}
	m := &all.Metadata
	files, err := t.storage.list(ctx, t.loaded, m.Location+"/")
	if err != nil {
		return err
	}
	orphans, horizon := map[string]bool{}, dayOf(m.orphanHorizonMs())
	for _, file := range files {
		day := path.Base(path.Dir(file))
		if _, err := time.Parse(time.DateOnly, day); err == nil && day < horizon && t.storage.owns(m, file) {
			orphans[file] = true
		}
	}
	if len(orphans) == 0 {
		return nil
	}
	manifests, err := t.manifestsOf(ctx, m.Snapshots)
	if err != nil {
		return err
	}
	for _, s := range m.Snapshots {
		delete(orphans, s.ManifestList)
	}
	for location := range manifests { //det:ok builds a set
		delete(orphans, location)
	}
	if err := t.excludeLive(ctx, orphans, manifests); err != nil || len(orphans) == 0 {
		return err
	}
	t.Logger.Info("deleting orphan files", "table", t.name, "files", len(orphans))
	return t.removeAll(ctx, sdk.SortedKeys(orphans))
}

func (sweep) stage(context.Context, *table, *inventory, *staged) error { return errNothingToCommit }

func (sweep) stored() []string { return nil }
