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
	"strings"
	"time"

	"github.com/moldau/moldau/connect/internal/connectors/internal/hosted"
	"github.com/moldau/moldau/connect/internal/connectors/internal/tabular"
	"github.com/moldau/moldau/connect/internal/tables"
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

// errOvertaken reports that another writer has invalidated staged files.
var errOvertaken = errors.New("another writer has changed the table")

// staged describes the stored files of a snapshot that is not committed yet.
type staged struct {
	snapshot int64
	sinceMs  int64 // the time of the table's last change before the first file was stored
	// operation is the operation in the snapshot's summary, or "" if its files determine it.
	operation string
	added     []addition
	// deletes and removed depend on the parent, so each attempt sets them.
	deletes stagedDeletes
	removed []*liveFile
	// before and after hold the position properties that the files depend on and lead to.
	before, after map[string]string
	changes       int     // the number of records that the table is missing
	search        *search // finds the rows of the changed keys, or is nil
	truncation    *row    // the event that deletes all earlier files, or nil
	mergeTried    bool
	merges        []merged
}

func (t *table) newStaged() *staged {
	return &staged{
		snapshot: 1 + mathrand.Int64N(math.MaxInt64), sinceMs: t.loaded.Metadata.LastUpdatedMs,
		before: map[string]string{}, after: map[string]string{},
	}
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
	if len(t.rows) == 0 {
		return nil
	}
	var s *staged
	err := t.repeat(ctx, func() (err error) {
		s, err = t.attempt(ctx, s)
		return err
	})
	if err == nil {
		t.rows, t.committedMs = nil, t.Now().UnixMilli()
		t.requestCompaction()
	}
	return err
}

// repeat calls attempt until it has no conflict with another writer.
func (t *table) repeat(ctx context.Context, attempt func() error) error {
	for try := 1; ; try++ {
		switch err := attempt(); {
		case err == nil || !isConflict(err):
			return err
		case try >= conflictsMax:
			return sdk.Retriable(fmt.Errorf("other writers commit too often: %w", err))
		case !t.Sleep(ctx, mathrand.N(2*conflictPause*time.Duration(try))):
			return ctx.Err()
		}
	}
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
	var err error
	if !s.isValid(t.loaded.Metadata.Properties) {
		s, err = t.stage(ctx)
	}
	if err == nil && s.truncation != nil {
		err = t.checkTruncation(s)
	}
	if err == nil && s.search != nil {
		err = t.stageDeletes(ctx, s)
	}
	if err == nil && s.changes > 0 {
		err = t.publish(ctx, s)
	}
	if errors.Is(err, errOvertaken) {
		return s, sdk.Retriable(err)
	}
	return s, err
}

// isValid reports whether the staged files hold exactly the rows that a table is missing.
func (s *staged) isValid(properties map[string]string) bool {
	return s != nil && !slices.ContainsFunc(sdk.SortedKeys(s.before), func(key string) bool { return properties[key] != s.before[key] })
}

// missing returns the rows that the table does not hold, and sets the positions of s.
func (t *table) missing(s *staged) (rows []*row, err error) {
	if t.isOfTopic {
		return t.missingOfTopic(s), nil
	}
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

// stage stores the rows that the table is missing.
func (t *table) stage(ctx context.Context) (*staged, error) {
	s := t.newStaged()
	changes, err := t.missing(s)
	if err != nil {
		return nil, err
	}
	rows, keys, truncation := reduce(changes)
	s.changes = len(changes)
	s.truncation = truncation
	if len(keys) > 0 {
		s.search = newSearch(t.keys, keys)
	}
	if s.added, err = t.putRows(ctx, s.snapshot, rows); err != nil {
		return nil, err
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
	if !t.isOfTopic { // a topic's table has a position for each partition, which all its snapshots would repeat
		maps.Copy(next.Summary, s.after)
	}
	if m.isBuiltin {
		if s.sinceMs < m.orphanHorizonMs() {
			return errOvertaken
		}
		next.Summary[tables.StagedKey] = fmt.Sprint(s.sinceMs)
		s.countRows(parent, next.Summary)
	}
	if err := t.putList(ctx, s, parent, next); err != nil {
		return err
	}
	moved := m.Refs[branch]
	moved.Action, moved.Name, moved.Type, moved.SnapshotID = "set-snapshot-ref", branch, "branch", &next.ID
	updates := []any{object{"action": "add-snapshot", "snapshot": next}, moved}
	if len(s.after) > 0 {
		updates = append(updates, object{"action": "set-properties", "updates": s.after})
	}
	if t.isOfTopic && !m.isBuiltin {
		written := object{snapshotProperty: fmt.Sprint(next.ID, next.Sequence)}
		updates = append(updates, object{"action": "set-properties", "updates": written})
	}
	result, err := t.catalog.commit(ctx, t.name, m, []object{m.assertRef(branch)}, updates...)
	if err != nil {
		return err
	}
	if !slices.ContainsFunc(result.Metadata.Snapshots, func(s snapshot) bool { return s.ID == next.ID }) {
		return sdk.Retriable(errors.New("the catalog's response does not contain the new snapshot"))
	}
	t.sequence = next.Sequence
	t.markPublished(s, next)
	t.maintain(ctx, &result.Metadata)
	return nil
}

// putList stores the manifest list of the next snapshot, and sets the snapshot's parent.
func (t *table) putList(ctx context.Context, s *staged, parent, next *snapshot) error {
	var manifests []manifest
	for _, a := range s.additions() {
		manifests = append(manifests, a.manifest)
	}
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
		manifests[i].minSequence = min(m.minSequence, next.Sequence)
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
	if len(s.removed) > 0 {
		return t.withoutRemoved(ctx, s, manifests)
	}
	return t.merge(ctx, s, manifests), nil
}

func (s *staged) additions() []addition { return slices.Concat(s.added, s.deletes.added) }
