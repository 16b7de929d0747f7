package iceberg

import (
	"context"
	"errors"
	"fmt"
	"strings"

	"github.com/moldau/moldau/connect/sdk"
)

// scanRowsMax and scanFilesMax limit the tables in which a commit searches for its keys by default.
const scanRowsMax, scanFilesMax = 100_000_000, 10_000

// stagedDeletes holds the stored delete files of a snapshot.
type stagedDeletes struct {
	added []addition
	rows  deletions // the content of position deletes
	spec  *int      // the specification of equality deletes
}

// stageDeletes stores the files that delete the rows of the changed keys from the branch's head.
func (t *table) stageDeletes(ctx context.Context, s *staged) error {
	kind := t.Config.Lower(deleteFilesKey)
	if kind == deletesEquality {
		return t.stageEqualityDeletes(ctx, s)
	}
	began := t.Now()
	inv, err := t.inventory(ctx)
	var rows deletions
	if err == nil {
		rows, err = t.findChanged(ctx, inv, s.search)
	}
	t.scanTime += t.Now().Sub(began)
	problem := fmt.Sprintf("table %s receives equality deletes, which some readers do not support", t.name)
	switch {
	case err == nil:
		t.ClearProblem(problem)
		return t.stagePositionDeletes(ctx, s, rows, inv.byPath)
	case kind == deletesPosition || isTransient(ctx, err):
		return err
	}
	const remedy = "to accept this, set " + deleteFilesKey + "=" + deletesEquality
	t.ReportProblem(problem, fmt.Sprintf("%s: %v; %s", problem, err, remedy))
	return t.stageEqualityDeletes(ctx, s)
}

// isTransient reports whether an error says nothing about the table's files.
func isTransient(ctx context.Context, err error) bool {
	return sdk.IsRetriable(err) || ctx.Err() != nil
}

// findChanged returns the live rows that have a changed key.
func (t *table) findChanged(ctx context.Context, inv *inventory, s *search) (deletions, error) {
	files := s.mayHold(inv.of(dataRows))
	if len(files) > scanFilesMax && t.Config.Lower(deleteFilesKey) == deletesAuto {
		return nil, fmt.Errorf("a commit would have to read more than %d files", scanFilesMax)
	}
	return t.find(ctx, inv, files, s)
}

func (t *table) stageEqualityDeletes(ctx context.Context, s *staged) error {
	p, err := t.prepareDeletes(ctx)
	if err != nil {
		return err
	}
	if !s.isValid(t.loaded.Metadata.Properties) { // prepareDeletes may have loaded the table again
		return errOvertaken
	}
	if s.deletes.spec != nil && *s.deletes.spec == p.ID {
		return nil
	}
	rows, err := t.keys.deleteRows(t.layout.schema, p, sdk.SortedKeys(s.search.everywhere))
	if err != nil {
		return err
	}
	added, err := t.putRows(ctx, s.snapshot, rows)
	if err == nil {
		s.deletes = stagedDeletes{added: added, spec: &p.ID}
	}
	return err
}

// prepareDeletes returns the partition specification for equality deletes. If necessary, it adds an
// unpartitioned specification to the table, without changing the default.
func (t *table) prepareDeletes(ctx context.Context) (spec, error) {
	m := &t.loaded.Metadata
	if p, ok := t.keys.deleteSpec(m.Specs); ok {
		return p, nil
	}
	added := spec{Fields: []specField{}}
	for _, p := range m.Specs {
		added.ID = max(added.ID, p.ID+1)
	}
	if _, err := t.catalog.commit(ctx, t.name, m, nil, object{"action": "add-spec", "spec": added}); err != nil {
		return spec{}, fmt.Errorf("cannot add an unpartitioned specification for deletes: %w", err)
	}
	t.Logger.Warn("deletes apply to all partitions, because the key does not determine the partition: do not compact this table with remove-dangling-deletes", "table", t.name)
	if err := t.load(ctx); err != nil {
		return spec{}, err
	}
	if p, ok := t.keys.deleteSpec(t.loaded.Metadata.Specs); ok {
		return p, nil
	}
	return spec{}, errors.New("the catalog did not add an unpartitioned specification for deletes: partition the table only by its identifier columns")
}

// checkTruncation fails if the branch has a source whose records are not ordered relative to a truncate event. The
// worker orders the partitions of the event's topic, unless Debezium or version 0.5.0 has written the event.
func (t *table) checkTruncation(s *staged) error {
	from := s.truncation.from
	own := t.positionKey(from)
	isOrdered := func(key string) bool {
		return key == own || (s.truncation.ordered && strings.HasPrefix(key, own[:strings.LastIndexByte(own, '/')+1]))
	}
	alone := from.Partition == 0 && len(s.after) == 1
	for _, key := range sdk.SortedKeys(t.loaded.Metadata.Properties) {
		if strings.HasPrefix(key, positionPrefix) && strings.Contains(key, "/"+t.branch()+"/") && !isOrdered(key) {
			alone = false
		}
	}
	if alone {
		return nil
	}
	return fmt.Errorf("cannot apply the truncate event at offset %d of %s-%d, because the table also receives other partitions: load a new snapshot into a new table",
		s.truncation.position.Next-1, from.Topic, from.Partition)
}

// truncate returns manifests that delete all files of the given manifests.
func (t *table) truncate(ctx context.Context, s *staged, manifests []manifest) (out []manifest, err error) {
	for _, m := range manifests {
		rewritten, err := t.rewriteManifests(ctx, s.snapshot, []manifest{m}, removesAll)
		if err != nil {
			return nil, err
		}
		out = append(out, rewritten[0].manifest)
	}
	return out, nil
}
