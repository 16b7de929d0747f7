package tabular

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"time"

	"github.com/moldau/moldau/connect/sdk"
)

const (
	// layoutAge is how long the layout of a table is cached.
	layoutAge = 5 * time.Minute
	// changesMax is the maximum number of times that one record changes its table. Several attempts
	// are needed if other tasks change the table concurrently.
	changesMax = 3
)

// Store reads and changes the definitions of a warehouse's tables.
type Store interface {
	// Describe returns the layout of a table, or nil if the table does not exist.
	Describe(ctx context.Context, table string) (*Layout, error)
	// Create creates a table. It succeeds if another task has created the table.
	Create(ctx context.Context, table string, l *Layout) error
	// Alter changes a table from one layout to the next, which has more columns or fewer required
	// columns. It may do nothing if another task has changed the table.
	Alter(ctx context.Context, table string, from, to *Layout) error
}

// Permission states whether a kind of change to tables is allowed.
type Permission struct {
	Allowed bool
	// Remedy tells the user what to do if the change is needed but not allowed.
	Remedy string
}

// Enabled returns the permission that a Bool property grants.
func Enabled(c *sdk.Config, property string) Permission {
	return Permission{c.Bool(property), "set " + property + "=true"}
}

// Tables converts changes to rows, and creates and extends the tables that they need.
type Tables struct {
	Task    *sdk.Task
	Store   Store
	Mapping Mapping
	// Create allows new tables, Add allows new columns, and Relax allows making a column nullable.
	Create, Add, Relax Permission

	known map[string]*cached
	puts  int
}

// cached is the result of Store.Describe.
type cached struct {
	layout *Layout
	readAt time.Time
	put    int // the call of Put during which it was read
}

// Put implements sdk.SinkTask.Put for a sink that buffers rows. It calls add for each record, and
// rejects or skips the record as the error of add requests. Then it calls drain, which may write
// buffered rows. After an error, the buffered rows count as written, so Flush must write them.
func (t *Tables) Put(ctx context.Context, records []sdk.Record, add func(r *sdk.Record) error, drain func() error) error {
	t.puts++
	for i := range records {
		err := add(&records[i])
		if reason, ok := err.(Skip); ok {
			t.Task.Skip(records[i], string(reason))
			continue
		}
		if IsInvalid(err) {
			err = t.Task.Reject(ctx, records[i], err)
		}
		if err != nil {
			return sdk.Partly(i, err)
		}
	}
	return sdk.Partly(len(records), drain())
}

// Forget discards the cached layout of a table.
func (t *Tables) Forget(table string) { delete(t.known, table) }

// describe returns the layout of a table. If recent is set, the layout is from the current Put.
func (t *Tables) describe(ctx context.Context, table string, recent bool) (*Layout, error) {
	c := t.known[table]
	if c != nil && (c.put == t.puts || !recent && t.Task.Now().Sub(c.readAt) < layoutAge) {
		return c.layout, nil
	}
	l, err := t.Store.Describe(ctx, table)
	if err != nil {
		return nil, err
	}
	if t.known == nil {
		t.known = map[string]*cached{}
	}
	t.known[table] = &cached{l, t.Task.Now(), t.puts}
	return l, nil
}

// Bind converts a change to a row of a table.
func (t *Tables) Bind(ctx context.Context, table string, c Change) (Row, error) {
	for try := range changesMax + 2 {
		l, err := t.describe(ctx, table, try > 0)
		if err != nil {
			return Row{}, err
		}
		var row Row
		if l != nil {
			if row, err = t.row(l, c); err == nil {
				return row, nil
			}
		}
		if try == 0 || try > changesMax { // the cached layout may be outdated
			continue
		}
		if l == nil {
			err = t.create(ctx, table, c)
		} else {
			err = t.alter(ctx, table, l, c, err)
		}
		if err != nil {
			return Row{}, err
		}
	}
	return Row{}, sdk.Retriable(fmt.Errorf("the change to table %s is not visible yet", table))
}

func (t *Tables) row(l *Layout, c Change) (Row, error) {
	values, shape, err := t.Mapping.bind(l, c.Fields, c.Delete, t.Mapping.IgnoreUnknown && !t.Add.Allowed)
	if err != nil {
		return Row{}, err
	}
	row := Row{Layout: l, Values: values, Shape: string(shape), Delete: c.Delete, Keys: make([]int, c.Keys)}
	for i, f := range c.Fields[:c.Keys] {
		name, _ := t.Mapping.Name(f.Name) // bind has reported an error, unless it ignores the field
		if row.Keys[i] = l.Find(name); row.Keys[i] < 0 {
			return Row{}, fmt.Errorf("key field %s: %w", f.Name, errNoColumn)
		}
	}
	return row, nil
}

func (t *Tables) create(ctx context.Context, table string, c Change) error {
	switch {
	case !t.Create.Allowed:
		return fmt.Errorf("table %s does not exist: create it, or %s", table, t.Create.Remedy)
	case c.Delete:
		return Skip("the record deletes a row of a table that does not exist")
	}
	l, err := t.Mapping.extend(&Layout{}, c.Fields, evolution{add: true, create: true}, 0)
	if err == nil && len(l.Columns) < max(c.Keys, 1) {
		err = errors.New("the record has too few fields with a known type")
	}
	if err != nil {
		return Invalid("cannot create table %s: %w", table, err)
	}
	for i := range c.Keys {
		l.Columns[i].Required, l.Keys = true, append(l.Keys, l.Columns[i].Name)
	}
	t.Forget(table)
	if err := t.Store.Create(ctx, table, l); err != nil {
		return fmt.Errorf("cannot create table %s: %w", table, err)
	}
	t.Task.Logger.Info("created a table", "table", table)
	return nil
}

// alter changes a table so that it fits a change. cause is the reason why it does not fit.
func (t *Tables) alter(ctx context.Context, table string, l *Layout, c Change, cause error) error {
	needed := t.Add
	switch {
	case errors.Is(cause, errRequired):
		needed = t.Relax
	case !errors.Is(cause, errNoColumn):
		return Invalid("table %s: %w", table, cause)
	}
	if !needed.Allowed {
		return Invalid("table %s: %w: %s", table, cause, needed.Remedy)
	}
	next, err := t.Mapping.extend(l, c.Fields, evolution{add: t.Add.Allowed, relax: t.Relax.Allowed && !c.Delete}, 0)
	if err != nil {
		return Invalid("table %s: %w", table, err)
	}
	if sameColumns(l, next) {
		return Invalid("table %s: %w", table, cause)
	}
	t.Forget(table)
	if err := t.Store.Alter(ctx, table, l, next); err != nil {
		return fmt.Errorf("cannot alter table %s: %w", table, err)
	}
	t.Task.Logger.Info("altered a table", "table", table, "reason", cause)
	return nil
}

// sameColumns reports whether extend has left a layout unchanged.
func sameColumns(a, b *Layout) bool {
	return a == b || slices.EqualFunc(a.Columns, b.Columns, func(x, y Column) bool {
		return x.Required == y.Required && sameColumns(x.Fields, y.Fields)
	})
}
