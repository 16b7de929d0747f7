package tables

import (
	"context"
	"slices"
	"strings"

	"github.com/moldau/moldau/connect/internal/journal"
	"github.com/moldau/moldau/internal/protocol/topictable"
)

// drop deletes a table and its files. After a failure, the table is invisible, and drop can be repeated. A name
// without a namespace is that of a topic.
func (c *Catalog) drop(ctx context.Context, name string) error {
	if err := c.requireOwnership(ctx); err != nil {
		return err
	}
	if !strings.Contains(name, ".") {
		name = topictable.Table(name)
	}
	names := []string{name}
	if topic, isOfTopic := strings.CutPrefix(name, topictable.Table("")); isOfTopic {
		names = []string{topictable.ErrorTable(topic), name} // its positions would hide records from the next table
	}
	var doomed []*table
	var marks []journal.Entry
	for _, name := range names {
		if t := c.state.named(name); t != nil {
			dropped := *t
			dropped.Dropped = true
			doomed, marks = append(doomed, t), append(marks, dropped.entry())
		}
	}
	if doomed == nil {
		return noTable(name)
	}
	if err := c.requireInactive(ctx, doomed[0]); err != nil {
		return err
	}
	if err := c.write(ctx, always(marks...)); err != nil {
		return err
	}
	for _, t := range doomed {
		if err := c.purge(ctx, t); err != nil {
			return err
		}
	}
	return nil
}

// requireInactive rejects a table whose connector would create a table without the earlier rows. The task of a
// topic's table reads the topic again instead.
func (c *Catalog) requireInactive(ctx context.Context, t *table) error {
	if t.Dropped || IsReserved(t.Name) {
		return nil
	}
	isActive, err := c.cluster.IsActive(ctx, t.Connector)
	if err == nil && isActive {
		return invalid("the connector %s writes to table %s: stop or delete that connector first", t.Connector, t.Name)
	}
	return err
}

// purge deletes the files and the record of a table that is marked as dropped.
func (c *Catalog) purge(ctx context.Context, t *table) error {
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
	c.Logger.Info("dropped a table", "table", t.Name)
	return c.write(ctx, always(t.tombstone()))
}

// always returns a decision that does not depend on the state.
func always(entries ...journal.Entry) func() ([]journal.Entry, error) {
	return func() ([]journal.Entry, error) { return entries, nil }
}

func (c *Catalog) removeAll(ctx context.Context, directory, except string) error {
	files, err := c.Store.List(ctx, directory)
	if err != nil {
		return err
	}
	return c.Store.Remove(ctx, slices.DeleteFunc(files, func(file string) bool { return file == except }))
}
