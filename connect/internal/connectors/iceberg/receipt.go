package iceberg

import (
	"cmp"
	"context"
	"errors"
	"fmt"

	"github.com/moldau/moldau/connect/internal/connectors/internal/tabular"
	"github.com/moldau/moldau/connect/sdk"
)

// receiptFormat has the table, its UUID, the branch, the ID and the sequence number of a snapshot, and the
// position that the snapshot has stored.
const receiptFormat = "iceberg %q %q %q %d %d %q"

// markPublished records the receipts of a new snapshot.
func (t *table) markPublished(s *staged, next *snapshot) {
	for from := range t.next { //det:ok the partitions are independent
		position := s.after[t.positionKey(from)]
		if position != "" {
			t.published[from] = fmt.Sprintf(receiptFormat, t.name, t.loaded.Metadata.UUID, t.branch(), next.ID, next.Sequence, position)
		}
	}
}

// Verify implements sdk.Verifier. Each commit verifies all receipts first, so a new receipt can replace
// the previous one without a request.
func (s *sink) Verify(ctx context.Context, receipts []sdk.Receipt) error {
	tables := map[tableName]*loaded{}
	for i := range receipts {
		r := &receipts[i]
		r.Text = cmp.Or(s.published[r.From], r.Text)
		var uuid, branch, position string
		var written snapshot
		t := table{sink: s}
		_, invalid := fmt.Sscanf(r.Text, receiptFormat, &t.name, &uuid, &branch, &written.ID, &written.Sequence, &position)
		if !r.Due || invalid != nil || branch != t.branch() {
			continue
		}
		current, known := tables[t.name]
		if !known {
			var err error
			current, err = s.catalog.loadSnapshots(ctx, t.name, "all") // only the ancestors show a rollback that another commit has followed
			if errors.Is(err, errNoTable) {
				current = nil
			} else if err != nil {
				return err
			}
			tables[t.name] = current
		}
		switch {
		case current == nil || current.Metadata.UUID != uuid: // the user has dropped the table
		case parsePosition(current.Metadata.Properties[t.positionKey(r.From)]).Compare(parsePosition(position)) < 0:
			r.Loss, r.Fatal = fmt.Sprintf("the table %s has returned to metadata from before the snapshot %d", t.name, written.ID), true
		case current.Metadata.bypasses(branch, written):
			r.Loss = fmt.Sprintf("the table %s was rolled back to before the snapshot %d (a replay also requires the removal of its %s* properties)", t.name, written.ID, positionPrefix)
		}
	}
	clear(s.published)
	return nil
}

// parsePosition returns the position in a table property, or the zero value.
func parsePosition(text string) (p tabular.Position) {
	_, _ = fmt.Sscan(text, &p.Next, &p.Time) // the next commit reports an invalid property
	return p
}

// bypasses reports whether the ancestors of a branch lead to an older snapshot without including the given
// snapshot. Ancestors that have expired are no evidence.
func (m *metadata) bypasses(branch string, written snapshot) bool {
	byID := map[int64]*snapshot{}
	for i := range m.Snapshots {
		byID[m.Snapshots[i].ID] = &m.Snapshots[i]
	}
	id := m.Refs[branch].SnapshotID
	for range m.Snapshots { // limits the walk if the parents form a cycle
		if id == nil || byID[*id] == nil || *id == written.ID {
			break
		}
		if byID[*id].Sequence < written.Sequence {
			return true
		}
		id = byID[*id].ParentID
	}
	return false
}
