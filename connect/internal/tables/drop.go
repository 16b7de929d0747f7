package tables

import (
	"context"
	"slices"

	"github.com/moldau/moldau/connect/internal/journal"
)

// drop deletes a table and its files. After a failure, the table is invisible, and drop can be repeated.
func (c *Catalog) drop(ctx context.Context, name string) error {
	if err := c.requireOwnership(ctx); err != nil {
		return err
	}
	t := c.state.named(name)
	if t == nil {
		return noTable(name)
	}
	if isActive, err := c.cluster.IsActive(ctx, t.Connector); err != nil {
		return err
	} else if isActive && !t.Dropped { // its next record would create a table without the earlier rows
		return invalid("the connector %s writes to table %s: stop or delete that connector first", t.Connector, name)
	}
	dropped := *t
	dropped.Dropped = true
	if err := c.write(ctx, always(dropped.entry())); err != nil {
		return err
	}
	// A recovery must not find metadata whose data is gone. The current file is the last of the metadata.
	if err := c.removeAll(ctx, c.catalogDirectory()+t.UUID+"/", t.File); err != nil {
		return err
	}
	if err := c.Store.Remove(ctx, []string{t.File}); err != nil {
		return err
	}
	if err := c.removeAll(ctx, c.tableLocation(t.UUID)+"/", ""); err != nil {
		return err
	}
	c.Logger.Info("dropped a table", "table", name)
	return c.write(ctx, always(t.tombstone()))
}

// always returns a decision that does not depend on the state.
func always(e journal.Entry) func() ([]journal.Entry, error) {
	return func() ([]journal.Entry, error) { return []journal.Entry{e}, nil }
}

func (c *Catalog) removeAll(ctx context.Context, directory, except string) error {
	files, err := c.Store.List(ctx, directory)
	if err != nil {
		return err
	}
	return c.Store.Remove(ctx, slices.DeleteFunc(files, func(file string) bool { return file == except }))
}
