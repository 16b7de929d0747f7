package iceberg

import (
	"context"
	"errors"
	"fmt"
	"net/http"
	"slices"

	"github.com/moldau/moldau/connect/sdk"
)

const (
	// expireCountMin and expireCountMax limit the snapshots that one request removes. The minimum
	// spreads the cost of that request over several commits.
	expireCountMin, expireCountMax = 10, 100
	// snapshotsWarn is the number of snapshots at which the sink suggests their expiry.
	snapshotsWarn = 5000
	// topicSnapshotsMax limits the history of a topic's table, because each commit writes all snapshots again.
	// It covers a day of commits at the default interval, with their compactions.
	topicSnapshotsMax = 1600
)

// report shows the result of maintenance in the task's status. A later commit repeats the work.
func (t *table) report(ctx context.Context, action string, err error) {
	name := fmt.Sprintf("cannot %s of table %s", action, t.name)
	if err == nil {
		t.ClearProblem(name)
	} else if ctx.Err() == nil {
		t.ReportProblem(name, name+": "+err.Error())
	}
}

// maintain expires snapshots, if that is enabled. m is the result of a commit, which has all snapshots.
func (t *table) maintain(ctx context.Context, m *metadata) {
	if t.Config.Bool(expireKey) {
		t.report(ctx, "expire the snapshots", t.expire(ctx, m))
	} else if len(m.Snapshots) >= snapshotsWarn && !t.warned {
		t.warned = true
		key := expireKey
		if t.isOfTopic {
			key = expireSetting
		}
		t.Logger.Warn("every snapshot makes commits slower: expire snapshots, or set "+key+"=true",
			"table", t.name, "snapshots", len(m.Snapshots))
	}
}

func (t *table) expire(ctx context.Context, m *metadata) error {
	expired, err := m.expired(t.Now().UnixMilli())
	expired = t.withExcess(expired, m)
	if err != nil || len(expired) < expireCountMin {
		return err
	}
	overdue := len(expired) > expireCountMax
	expired = expired[:min(len(expired), expireCountMax)]
	var unchanged []object
	for _, name := range sdk.SortedKeys(m.Refs) {
		unchanged = append(unchanged, m.assertRef(name))
	}
	var updates []any
	for _, s := range expired { // older Java catalogs accept only one ID in an update
		updates = append(updates, object{"action": "remove-snapshots", "snapshot-ids": []int64{s.ID}})
	}
	result, err := t.catalog.commit(ctx, t.name, m, unchanged, updates...)
	if hasStatus(err, http.StatusConflict) && !overdue {
		return nil
	} else if err != nil {
		return err
	}
	remaining := result.Metadata.snapshotsByID()
	if len(remaining) == 0 || slices.ContainsFunc(expired, func(s snapshot) bool { return remaining[s.ID] != nil }) {
		return errors.New("the catalog's response does not confirm the removal")
	}
	files, err := t.unreachable(ctx, expired, &result.Metadata)
	if err == nil {
		err = t.removeAll(ctx, slices.DeleteFunc(files, func(location string) bool { return !t.storage.owns(m, location) }))
	}
	t.report(ctx, "delete the expired files", err)
	return nil
}

// withExcess adds the snapshots beyond topicSnapshotsMax to the expired ones. The built-in catalog lists them in order,
// and a topic's table has only one branch there.
func (t *table) withExcess(expired []snapshot, m *metadata) []snapshot {
	if excess := len(m.Snapshots) - topicSnapshotsMax; t.isOfTopic && m.isBuiltin && excess > len(expired) {
		return m.Snapshots[:excess]
	}
	return expired
}

// manifestsOf returns the manifests of snapshots by path.
func (t *table) manifestsOf(ctx context.Context, snapshots []snapshot) (map[string]manifest, error) {
	manifests := map[string]manifest{}
	for _, s := range snapshots {
		list, err := t.readList(ctx, &s)
		if err != nil {
			return nil, err
		}
		for _, m := range list {
			manifests[m.path] = m
		}
	}
	return manifests, nil
}

// unreachable returns the files that only removed snapshots need: their manifest lists, their
// manifests, and the data and delete files that they deleted from the table. m describes the remaining
// snapshots. Each of their files is in an heir, or was added by one of them.
func (t *table) unreachable(ctx context.Context, removed []snapshot, m *metadata) ([]string, error) {
	heirs, remaining, sequences := m.heirs(), m.snapshotsByID(), map[int64]bool{}
	for _, s := range m.Snapshots {
		sequences[s.Sequence] = true
	}
	old, err := t.manifestsOf(ctx, removed)
	if err != nil {
		return nil, err
	}
	live, err := t.manifestsOf(ctx, heirs)
	if err != nil {
		return nil, err
	}
	files, deleted, isRemoved := map[string]bool{}, map[string]bool{}, map[int64]bool{}
	for _, s := range removed {
		files[s.ManifestList] = true
		isRemoved[s.ID] = true
	}
	for _, s := range heirs {
		delete(files, s.ManifestList)
	}
	for _, path := range sdk.SortedKeys(old) {
		if _, ok := live[path]; !ok && remaining[old[path].snapshot] == nil {
			files[path] = true
		}
		if !isRemoved[old[path].snapshot] || old[path].files[countIndex(statusDeleted)] == 0 {
			continue
		}
		f, err := t.readManifest(ctx, old[path])
		if err != nil {
			return nil, err
		}
		for _, e := range f.entries {
			if e.status == statusDeleted && !sequences[max(e.fileSequence, e.sequence)] {
				deleted[e.path] = true
			}
		}
	}
	if err := t.excludeLive(ctx, deleted, live); err != nil {
		return nil, err
	}
	return append(sdk.SortedKeys(deleted), sdk.SortedKeys(files)...), nil
}

// excludeLive removes the live files of manifests from a set.
func (t *table) excludeLive(ctx context.Context, files map[string]bool, manifests map[string]manifest) error {
	for _, path := range sdk.SortedKeys(manifests) {
		if len(files) == 0 {
			break
		}
		f, err := t.readManifest(ctx, manifests[path])
		if err != nil {
			return err
		}
		for _, e := range f.entries {
			if e.status != statusDeleted {
				delete(files, e.path)
			}
		}
	}
	return nil
}

// removeAll deletes files until the first error.
func (t *table) removeAll(ctx context.Context, locations []string) error {
	return concurrently(len(locations), func(i int) error { return t.storage.remove(ctx, t.loaded, locations[i]) })
}
