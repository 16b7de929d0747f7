package sql

import (
	"context"
	"fmt"
	"slices"
	"strings"
	"time"

	"github.com/moldau/moldau/connect/sdk"
)

// runChecked is like run. It fails if the rows that were read have values in a column that their records lack, as
// after ADD COLUMN with a default. Such a statement changes neither IDs nor timestamps.
func (t *table) runChecked(ctx context.Context, b *statement) error {
	err := t.run(ctx, b)
	if err != nil || t.mode == "bulk" {
		return err
	}
	e := &t.evidence
	var names []uint32
	var added []string
	for _, c := range t.columns {
		name := uint32(digest(c.name))
		names = append(names, name)
		if e.Columns != nil && !slices.Contains(e.Columns, name) {
			added = append(added, c.name)
		}
	}
	if added != nil && t.at != nil && len(e.Witnesses) > 0 {
		t.closeRows()
		err = t.checkFilled(ctx, added)
		if err == nil {
			err = t.run(ctx, b)
		}
		if err != nil {
			return err
		}
	}
	// The names are stored before the next rows, or a restart would take the values of those rows for missed ones.
	if !slices.Equal(names, e.Columns) {
		e.Columns, t.storedAt = names, time.Time{}
		t.unstored = t.unstored || t.at != nil
	}
	return nil
}

func (t *table) checkFilled(ctx context.Context, columns []string) error {
	for _, name := range columns {
		b := &statement{dialect: t.dialect}
		where := append(t.between(b, nil, t.at), t.identifier(name)+" IS NOT NULL")
		filled, err := exists(ctx, t.conn, "SELECT 1 FROM "+t.from+" WHERE "+strings.Join(where, " AND "), b.args...)
		if err != nil && isSchemaError(err) { // the next query shows whether the column still exists
			return sdk.Retriable(fmt.Errorf("the new column %s has disappeared: %v", name, classify(err)))
		}
		if err != nil {
			return err
		}
		if filled {
			return fmt.Errorf("the new column %s has values in rows that were read without it: %s", name, t.choice(nil))
		}
	}
	return nil
}
