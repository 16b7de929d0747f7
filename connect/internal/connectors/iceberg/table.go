package iceberg

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"maps"
	"net/http"
	"slices"

	"github.com/moldau/moldau/connect/internal/connectors/internal/tabular"
	"github.com/moldau/moldau/connect/internal/tables"
	"github.com/moldau/moldau/connect/sdk"
	"github.com/moldau/moldau/internal/protocol/topictable"
)

// changesMax is how often the sink tries to change the schema for one record.
const changesMax = 10

// table is the state of a task for one table.
type table struct {
	*sink
	name     tableName
	loaded   *loaded // nil until the table has been loaded
	layout   *layout
	keys     keyColumns // nil unless the sink upserts
	warned   bool       // the number of snapshots has been logged
	loadedIn int        // the value of sink.puts at the last load
	rows     []row      // not committed yet, in the order of arrival
	files    fileCache
	upkeep   upkeep

	// isOfTopic means that the task's position depends on the table, so the table must never lose a commit.
	isOfTopic   bool
	properties  map[string]string // further properties of a new table
	recent      []sdk.Field       // the fields of the topic's last records when the table began
	sequence    int64             // the highest sequence number that the task has seen
	committedMs int64             // when the task last committed rows
}

// setting returns a property of this table, or the default for all tables.
func (t *table) setting(name string) string { return t.name.setting(t.Config, name) }

func (n tableName) setting(c *sdk.Config, name string) string {
	return cmp.Or(c.Text(tablePrefix+string(n)+"."+name), c.Text("iceberg.tables.default-"+name))
}

// describe returns the current layout of a table, and its key if the sink upserts.
func (n tableName) describe(c *sdk.Config, m *metadata) (*layout, keyColumns, error) {
	l, err := m.layout()
	if err != nil || !upserts(c) {
		return l, nil, err
	}
	keys, err := newKeyColumns(l.schema, splitList(n.setting(c, "id-columns")), c.Bool("iceberg.tables.schema-case-insensitive"))
	return l, keys, err
}

// load reads the table's current metadata.
func (t *table) load(ctx context.Context) error {
	current, err := t.catalog.load(ctx, t.name)
	if t.isOfTopic && t.loaded != nil && (errors.Is(err, errNoTable) || t.isReplacedBy(current)) {
		return errReplaced
	}
	if len(t.rows) > 0 && (errors.Is(err, errNoTable) || err == nil && current.Metadata.UUID != t.loaded.Metadata.UUID) {
		return errors.New("the table was dropped, so the task must read its uncommitted records again")
	}
	if err != nil {
		return err
	}
	m := &current.Metadata
	if err := t.checkSource(m); err != nil {
		return err
	}
	if err := t.checkHistory(ctx, m); err != nil {
		return err
	}
	if t.layout == nil || t.loaded.Metadata.UUID != m.UUID || t.layout.schema.ID != m.SchemaID || t.layout.spec.ID != m.SpecID {
		l, keys, err := t.name.describe(t.Config, m)
		if err != nil {
			return err
		}
		if t.loaded != nil && (!slices.Equal(keys.ids(), t.keys.ids()) || !slices.Equal(keys.names(), t.keys.names())) {
			return errors.New("the identifier columns have changed, so the task must read its uncommitted records again")
		}
		t.layout, t.keys = l, keys
		t.files.manifests = nil // the types of partition values may have changed
	}
	t.loaded, t.loadedIn, t.sequence = current, t.puts, m.LastSequence
	return nil
}

// isReplacedBy reports whether current is another table, or an older version. It may be nil.
func (t *table) isReplacedBy(current *loaded) bool {
	return current != nil &&
		(current.Metadata.UUID != t.loaded.Metadata.UUID || current.Metadata.LastSequence < t.sequence)
}

// encode converts a record to a row. It creates the table or changes its schema, if that is enabled.
func (t *table) encode(ctx context.Context, r *sdk.Record) (row, error) {
	if t.changes != nil {
		return t.encodeChange(ctx, r)
	}
	if err := t.open(ctx, func() error { return t.create(ctx, r, splitList(t.setting("id-columns"))) }); err != nil {
		return row{}, err
	}
	return t.fit(ctx, r)
}

// open loads the table for its first record. It calls create for a missing table, if that is enabled.
func (t *table) open(ctx context.Context, create func() error) error {
	if t.loaded != nil {
		return nil
	}
	err := t.load(ctx)
	if errors.Is(err, errNoTable) && t.Config.Bool("iceberg.tables.auto-create-enabled") {
		return create()
	} else if errors.Is(err, errNoTable) && t.Config.Bool("iceberg.tables.dynamic-enabled") {
		return tabular.Invalid("%w", err)
	}
	return err
}

// fit converts a record's value to a row of the loaded table.
func (t *table) fit(ctx context.Context, r *sdk.Record) (row, error) {
	for range changesMax {
		encoded, err := t.encoder.encode(t.layout, r)
		switch {
		case err == nil:
			return encoded, nil
		case t.loadedIn != t.puts: // another writer may have changed the schema
			err = t.load(ctx)
		case t.encoder.evolve:
			err = t.evolve(ctx, r, err)
		default:
			err = tabular.Invalid("%w", err)
		}
		if err != nil {
			return row{}, err
		}
	}
	return row{}, sdk.Retriable(errors.New("other writers keep changing the schema"))
}

// try reports whether a record fits a planned schema. A record that does not fit must not change the
// catalog.
func (t *table) try(s schema, p spec, r *sdk.Record) error {
	l, err := newLayout(s, p)
	if err == nil {
		_, err = t.encoder.encode(l, r)
	}
	return err
}

func (t *table) create(ctx context.Context, r *sdk.Record, identifiers []string) error {
	e := evolution{rules: t.encoder.rules, create: true, recent: t.recent}
	s, err := e.fit(schema{}, r.Value)
	if err == nil && len(s.Fields) == 0 {
		err = errors.New("the value must be a struct or a JSON object with at least one value: check the converter")
	}
	if err != nil {
		return tabular.Invalid("cannot create the table: %w", err)
	}
	for _, name := range identifiers {
		at := s.root().find(name, e.ignoreCase)
		if at < 0 || s.Fields[at].Type.isNested() || s.Fields[at].Type.isFloat() {
			return fmt.Errorf("cannot create the table: the identifier column %s must be a top-level field that is neither nested nor floating point", name)
		}
		s.Fields[at].Required, s.Identifiers = true, append(s.Identifiers, s.Fields[at].ID)
	}
	p, err := newSpec(t.setting("partition-by"), s.root(), e.ignoreCase)
	if err != nil && t.isOfTopic {
		return fmt.Errorf("cannot create the table: %w: change the topic's %s", err, topictable.PartitionProperty)
	} else if err != nil {
		err = fmt.Errorf("%w; convert the field with a transform such as TimestampConverter, "+
			"or create the table yourself", err)
	} else {
		err = t.try(s, p, r)
	}
	if err != nil {
		return tabular.Invalid("cannot create the table: %w", err)
	}
	properties := withPrefix(t.Config.Map(), createPrefix)
	maps.Copy(properties, t.properties)
	if key := "write.metadata.delete-after-commit.enabled"; t.Config.Bool(expireKey) { // the catalog writes those files
		properties[key] = cmp.Or(properties[key], "true")
	}
	if err := t.catalog.create(ctx, t.name, s, p, properties); err != nil {
		return fmt.Errorf("cannot create the table: %w", err)
	}
	t.Logger.Info("created a table", "table", t.name)
	return t.load(ctx)
}

// evolve changes the schema for a record that does not fit because of the given error.
func (t *table) evolve(ctx context.Context, r *sdk.Record, misfit error) error {
	m := &t.loaded.Metadata
	e := evolution{rules: t.encoder.rules, oldID: m.LastColumnID, recent: t.recent}
	s, err := e.fit(t.layout.schema, r.Value)
	if err == nil && !e.changed {
		err = misfit
	} else if err == nil {
		err = t.try(s, t.layout.spec, r)
	}
	if err != nil {
		return tabular.Invalid("%w", err)
	}
	for _, other := range m.Schemas {
		s.ID = max(s.ID, other.ID+1)
	}
	const lastAdded = -1
	updates := []any{
		object{"action": "add-schema", "schema": s, "last-column-id": e.lastID},
		object{"action": "set-current-schema", "schema-id": lastAdded},
	}
	if m.isBuiltin {
		digest := tabular.PositionOf(r).Topic
		updates = append(updates, object{"action": tables.AddTopic, "topic": r.From.Topic, "topic-digest": digest})
	}
	_, err = t.catalog.commit(ctx, t.name, m,
		[]object{{"type": "assert-current-schema-id", "current-schema-id": m.SchemaID}, {"type": "assert-last-assigned-field-id", "last-assigned-field-id": m.LastColumnID}},
		updates...)
	if err == nil {
		t.Logger.Info("changed the schema of a table", "table", t.name)
	} else if !hasStatus(err, http.StatusConflict) {
		return fmt.Errorf("cannot change the schema: %w", err)
	}
	return t.load(ctx)
}
