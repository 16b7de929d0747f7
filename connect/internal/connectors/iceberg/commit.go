package iceberg

import (
	"cmp"
	"context"
	"crypto/rand"
	"errors"
	"fmt"
	"maps"
	"math"
	mathrand "math/rand/v2"
	"net/http"
	"slices"
	"strconv"
	"strings"
	"time"

	"github.com/moldau/moldau/connect/internal/connectors/internal/hosted"
	"github.com/moldau/moldau/connect/internal/connectors/internal/tabular"
	"github.com/moldau/moldau/connect/sdk"
)

const (
	// conflictsMax is how often a commit is repeated because another writer was faster.
	conflictsMax = 20
	// conflictPause is the average growth of the pause after each conflict.
	conflictPause = 50 * time.Millisecond
	// positionPrefix starts the table properties that hold positions.
	positionPrefix = "moldau.position."
)

// staged describes the stored files of a snapshot that is not committed yet.
type staged struct {
	snapshot  int64
	manifests []manifest
	bytes     int64
	// before and after hold the position properties that the files depend on and lead to.
	before, after map[string]string
	deleteSpec    spec
	truncation    *row // the event that deletes all earlier files, or nil
	mergeTried    bool
	merges        []merged
}

func (t *table) branch() string { return cmp.Or(t.setting("commit-branch"), mainBranch) }

// positionKey returns the name of the table property that holds a partition's position. Unlike the
// summary of a snapshot, a table property survives the expiry of snapshots.
func (t *table) positionKey(from sdk.TopicPartition) string {
	return fmt.Sprintf(positionPrefix+"%s/%s/%s/%d", t.Connector, t.branch(), from.Topic, from.Partition)
}

// commit writes the buffered rows that the table does not hold yet. It is safe to repeat after any
// error, including an error that leaves the outcome unknown.
func (t *table) commit(ctx context.Context) error {
	var s *staged
	for try := 1; len(t.rows) > 0; try++ {
		var err error
		s, err = t.attempt(ctx, s)
		switch {
		case err == nil:
			t.rows = nil
		case !isConflict(err):
			return err
		case try >= conflictsMax:
			return sdk.Retriable(fmt.Errorf("other writers commit too often: %w", err))
		case !t.Sleep(ctx, mathrand.N(2*conflictPause*time.Duration(try))):
			return ctx.Err()
		}
	}
	return nil
}

// isConflict reports whether another writer was faster. All branches share one sequence number, for which
// a commit has no requirement. Older catalogs report that collision as a validation error.
func isConflict(err error) bool {
	return hasStatus(err, http.StatusConflict) || strings.Contains(hosted.AsError(err).Message, "Cannot add snapshot with sequence number")
}

// attempt tries to commit once. It reuses the files of the previous attempt if it can.
func (t *table) attempt(ctx context.Context, s *staged) (*staged, error) {
	if err := t.load(ctx); err != nil {
		return s, err
	}
	deleteSpec, err := t.prepareDeletes(ctx)
	if err == nil && (!s.isValid(t.loaded.Metadata.Properties) || s.deleteSpec.ID != deleteSpec.ID) {
		s, err = t.stage(ctx, deleteSpec)
	}
	if err == nil && s.truncation != nil {
		err = t.checkTruncation(s)
	}
	if err != nil || len(s.manifests) == 0 && s.truncation == nil {
		return s, err
	}
	return s, t.publish(ctx, s)
}

// isValid reports whether the staged files hold exactly the rows that a table is missing.
func (s *staged) isValid(properties map[string]string) bool {
	return s != nil && !slices.ContainsFunc(sdk.SortedKeys(s.before), func(key string) bool { return properties[key] != s.before[key] })
}

// missing returns the rows that the table does not hold, and sets the positions of s.
func (t *table) missing(s *staged) (rows []*row, err error) {
	progress := map[sdk.TopicPartition]*tabular.Progress{}
	for i := range t.rows {
		r := &t.rows[i]
		p := progress[r.from]
		if p == nil {
			key := t.positionKey(r.from)
			p, s.before[key] = &tabular.Progress{}, t.loaded.Metadata.Properties[key]
			if _, err := fmt.Sscan(cmp.Or(s.before[key], "0 0")+" 0", &p.Next, &p.Time, &p.Topic); err != nil {
				return nil, fmt.Errorf("the table property %s must hold an offset and a timestamp: %w", key, err)
			}
			progress[r.from] = p
		}
		if isNew, err := p.Admit(t.Logger, tabular.Route{Table: string(t.name), From: r.from}, r.position); err != nil {
			return nil, err
		} else if isNew {
			rows = append(rows, r)
		}
	}
	for from, p := range progress { //det:ok builds a map
		text := fmt.Sprint(p.Next, p.Time)
		if p.Topic != 0 {
			text += fmt.Sprint(" ", p.Topic)
		}
		s.after[t.positionKey(from)] = text
	}
	return rows, nil
}

// groupBy groups values by a key, in the order of each key's first value.
func groupBy[V any, K comparable](values []V, key func(V) K) (groups [][]V) {
	index := map[K]int{}
	for _, r := range values {
		at, ok := index[key(r)]
		if !ok {
			at, index[key(r)], groups = len(groups), len(groups), append(groups, nil)
		}
		groups[at] = append(groups[at], r)
	}
	return groups
}

// stage stores one manifest for each layout, and one file for each partition of a layout.
func (t *table) stage(ctx context.Context, deleteSpec spec) (*staged, error) {
	s := &staged{snapshot: 1 + mathrand.Int64N(math.MaxInt64), before: map[string]string{}, after: map[string]string{}, deleteSpec: deleteSpec}
	rows, err := t.missing(s)
	if err != nil {
		return nil, err
	}
	var keys []string
	rows, keys, s.truncation = reduce(rows)
	if len(keys) > 0 {
		deletes, err := t.keys.deleteRows(t.layout.schema, deleteSpec, keys)
		if err != nil {
			return nil, err
		}
		rows = append(rows, deletes...)
	}
	m := &t.loaded.Metadata
	for _, group := range groupBy(rows, func(r *row) *layout { return r.layout }) {
		w := newFileWriter(group[0].layout, m.Properties["write.parquet.compression-codec"])
		var files []dataFile
		for _, rows := range groupBy(group, func(r *row) string { return r.partition }) {
			data, columns, err := w.write(rows)
			limitMetrics(columns, w.layout, m.Properties)
			f := dataFile{m.path("data", rand.Text()+".parquet"), rows[0].partition, int64(len(rows)), int64(len(data)), columns}
			if err == nil {
				err = t.storage.put(ctx, t.loaded, f.path, data)
			}
			if err != nil {
				return nil, err
			}
			files, s.bytes = append(files, f), s.bytes+f.bytes
		}
		data, entry, err := encodeManifest(w.layout, s.snapshot, files)
		if err == nil {
			err = t.putManifest(ctx, &entry, data)
		}
		if err != nil {
			return nil, err
		}
		s.manifests = append(s.manifests, entry)
	}
	return s, nil
}

// publish commits a snapshot with the staged manifests and those of the branch's head.
func (t *table) publish(ctx context.Context, s *staged) error {
	m, branch := &t.loaded.Metadata, t.branch()
	parent, err := m.head(branch)
	if err != nil {
		return err
	}
	next := &snapshot{
		ID: s.snapshot, Sequence: m.LastSequence + 1, TimestampMs: max(t.Now().UnixMilli(), m.LastUpdatedMs), SchemaID: m.SchemaID, Summary: s.summary(parent),
		ManifestList: m.path("metadata", fmt.Sprintf("snap-%d-%s.avro", s.snapshot, rand.Text())),
	}
	if err := t.putList(ctx, s, parent, next); err != nil {
		return err
	}
	moved := m.Refs[branch]
	moved.Action, moved.Name, moved.Type, moved.SnapshotID = "set-snapshot-ref", branch, "branch", &next.ID
	result, err := t.catalog.commit(ctx, t.name, m, []object{m.assertRef(branch)}, object{"action": "add-snapshot", "snapshot": next}, moved, object{"action": "set-properties", "updates": s.after})
	if err != nil {
		return err
	}
	if !slices.ContainsFunc(result.Metadata.Snapshots, func(s snapshot) bool { return s.ID == next.ID }) {
		return sdk.Retriable(errors.New("the catalog's response does not contain the new snapshot"))
	}
	t.markPublished(s, next)
	t.maintain(ctx, &result.Metadata)
	return nil
}

// putList stores the manifest list of the next snapshot, and sets the snapshot's parent.
func (t *table) putList(ctx context.Context, s *staged, parent, next *snapshot) error {
	manifests := slices.Clone(s.manifests)
	if parent != nil {
		existing, err := t.inherited(ctx, s, parent)
		if err != nil {
			return err
		}
		manifests, next.ParentID = append(manifests, existing...), &parent.ID
	}
	for i, m := range manifests {
		if m.snapshot != next.ID {
			continue
		}
		manifests[i].sequence = next.Sequence
		if m.files[countIndex(statusExisting)] == 0 {
			manifests[i].minSequence = next.Sequence
		}
	}
	data, err := encodeList(next, manifests)
	if err != nil {
		return err
	}
	return t.storage.put(ctx, t.loaded, next.ManifestList, data)
}

// inherited returns the manifests that describe the parent's files in the next snapshot.
func (t *table) inherited(ctx context.Context, s *staged, parent *snapshot) ([]manifest, error) {
	manifests, err := t.readList(ctx, parent)
	if err != nil {
		return nil, err
	}
	manifests = slices.DeleteFunc(manifests, func(m manifest) bool { return m.liveFiles() == 0 })
	if s.truncation != nil {
		return t.truncate(ctx, s, manifests)
	}
	return t.merge(ctx, s, manifests), nil
}

// summary returns the summary of a snapshot. It has a total only if the parent has that total.
func (s *staged) summary(parent *snapshot) map[string]string {
	added := map[string]int64{"data-files": 0, "records": 0, "files-size": s.bytes, "delete-files": 0, "position-deletes": 0, "equality-deletes": 0}
	for _, m := range s.manifests {
		files, rows := "data-files", "records"
		if m.content == contentDeletes {
			files, rows = "delete-files", "equality-deletes"
		}
		added[files] += m.files[0]
		added[rows] += m.rows[0]
	}
	// Other writers rely on the operation to find the snapshots that conflict with theirs.
	summary := map[string]string{"operation": "append", "engine-name": "moldau"}
	if added["data-files"] == 0 {
		summary["operation"] = "delete"
	} else if added["delete-files"] > 0 || s.truncation != nil {
		summary["operation"] = "overwrite"
	}
	maps.Copy(summary, s.after)
	for name, n := range added { //det:ok builds a map
		if n > 0 {
			summary["added-"+name] = fmt.Sprint(n)
		}
		if parent == nil || s.truncation != nil {
			summary["total-"+name] = fmt.Sprint(n)
		} else if total, err := strconv.ParseInt(parent.Summary["total-"+name], 10, 64); err == nil {
			summary["total-"+name] = fmt.Sprint(total + n)
		}
	}
	return summary
}
