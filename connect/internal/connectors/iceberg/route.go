package iceberg

import (
	"errors"
	"slices"
	"strings"

	"github.com/moldau/moldau/connect/internal/connectors/internal/tabular"
	"github.com/moldau/moldau/connect/sdk"
	"github.com/moldau/moldau/internal/java/regex"
)

// router selects the tables of a record.
type router struct {
	tables   []tableName
	patterns []*regex.Regexp // for each table, if field is set
	field    string
	dynamic  bool
	upserts  bool
}

func newRouter(c *sdk.Config) (*router, []sdk.Problem) {
	const key = "iceberg.tables"
	r := &router{field: c.Text("iceberg.tables.route-field"), dynamic: c.Bool("iceberg.tables.dynamic-enabled"), upserts: upserts(c)}
	if r.upserts && (strings.HasPrefix(r.field, "after.") || strings.HasPrefix(r.field, "before.")) {
		return nil, problem("iceberg.tables.route-field", errors.New("must be a field that both inserts and deletes have, such as source.table"))
	}
	switch names := c.List(key); {
	case r.dynamic && r.field == "":
		return nil, problem("iceberg.tables.route-field", errors.New("is required if iceberg.tables.dynamic-enabled is true"))
	case r.dynamic == (len(names) > 0):
		return nil, problem(key, errors.New("set either iceberg.tables or iceberg.tables.dynamic-enabled=true"))
	}
	for _, name := range slices.Compact(slices.Sorted(slices.Values(c.List(key)))) {
		if err := tableName(name).check(); err != nil {
			return nil, problem(key, err)
		}
		r.tables = append(r.tables, tableName(name))
		patternKey := tablePrefix + name + ".route-regex"
		if (r.field == "") != (c.Text(patternKey) == "") {
			return nil, problem(patternKey, errors.New("must be set if and only if iceberg.tables.route-field is set"))
		}
		pattern, err := regex.CompileWhole(c.Text(patternKey))
		if err != nil {
			return nil, problem(patternKey, err)
		}
		r.patterns = append(r.patterns, pattern)
	}
	return r, nil
}

// fieldAt returns the value at a dotted path. The value is null if a field on the path is null.
func fieldAt(d sdk.Data, path string) (value sdk.Data, found bool) {
	for name := range strings.SplitSeq(path, ".") {
		fields, _ := tabular.FieldsOf(d) // another type has no fields
		at := slices.IndexFunc(fields, func(f tabular.Field) bool { return f.Name == name })
		if at < 0 {
			return sdk.Data{}, false
		}
		if d = fields[at].Data; tabular.IsNull(d.Value) {
			break
		}
	}
	return d, true
}

// route returns the tables of a record, or a tabular.Skip if there are none.
func (r *router) route(record *sdk.Record) ([]tableName, error) {
	tombstone := tabular.IsNull(record.Value.Value)
	if tombstone && !r.upserts {
		return nil, tabular.Skip("an append-only table cannot hold a tombstone")
	}
	if r.field == "" {
		return r.tables, nil
	}
	source := record.Value
	if tombstone {
		source = record.Key
	}
	d, found := fieldAt(source, r.field)
	switch {
	case !found && tombstone:
		return nil, tabular.Skip("the key of a tombstone does not have the field that iceberg.tables.route-field names")
	case !found:
		return nil, tabular.Invalid("the record has no field %s, which iceberg.tables.route-field names", r.field)
	case tabular.IsNull(d.Value):
		return nil, tabular.Skip("the field that iceberg.tables.route-field names is null")
	}
	value, err := tabular.Raw(d)
	name := tableName(strings.ToLower(string(value)))
	if err == nil && r.dynamic {
		err = name.check()
	}
	if err != nil {
		return nil, tabular.Invalid("field %s: %w", r.field, err)
	}
	if r.dynamic {
		return []tableName{name}, nil
	}
	var names []tableName
	for i, pattern := range r.patterns {
		matches, err := pattern.Match(string(value))
		if err != nil {
			return nil, tabular.Invalid("field %s: %w", r.field, err)
		}
		if matches {
			names = append(names, r.tables[i])
		}
	}
	if names == nil {
		return nil, tabular.Skip("no route-regex matches the field that iceberg.tables.route-field names")
	}
	return names, nil
}
