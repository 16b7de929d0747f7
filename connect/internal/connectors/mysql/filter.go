package mysql

import (
	"errors"
	"slices"
	"strings"

	"github.com/moldau/moldau/connect/internal/connectors/internal/debezium"
	"github.com/moldau/moldau/connect/internal/connectors/mysql/ddl"
	"github.com/moldau/moldau/connect/sdk"
)

// tableFilter selects the tables to capture.
type tableFilter struct {
	databases, tables debezium.Filter
	// lists holds the four properties. Offsets store them, so that a task notices added tables.
	lists []string
}

func newTableFilter(lists []string) (f tableFilter, ok bool) {
	targets := []*debezium.Patterns{&f.databases.Include, &f.databases.Exclude, &f.tables.Include, &f.tables.Exclude}
	if f.lists = lists; len(lists) != len(targets) {
		return f, false
	}
	for i, to := range targets {
		var err error
		if *to, err = debezium.ParsePatterns(lists[i]); err != nil {
			return f, false
		}
	}
	return f, true
}

func (f *tableFilter) database(name string) bool {
	return !slices.Contains([]string{"mysql", "sys", "information_schema", "performance_schema"}, strings.ToLower(name)) && f.databases.Allows(name)
}

// captures reports whether a table or a database is captured.
func (f *tableFilter) captures(name ddl.Name) bool {
	return f.database(name.Database) && (name.Table == "" || f.tables.Allows(name.String()))
}

// rowFilter selects the columns of values and of keys.
type rowFilter struct {
	columns debezium.Filter
	keys    debezium.KeyRules
	// rowLists holds the three properties. Offsets store them, so that a task notices changes.
	rowLists []string
}

func newRowFilter(lists []string) (f rowFilter, ok bool) {
	if len(lists) != 3 {
		return f, false
	}
	var wrong [3]error
	f.columns.Include, wrong[0] = debezium.ParsePatterns(lists[0])
	f.columns.Exclude, wrong[1] = debezium.ParsePatterns(lists[1])
	f.keys, wrong[2] = debezium.ParseKeyRules(lists[2])
	f.rowLists = lists
	return f, errors.Join(wrong[:]...) == nil
}

// recordKey returns the names of the columns of a table's record key, or nil.
func (f *rowFilter) recordKey(name ddl.Name, t *ddl.Table) []string {
	var names, key []string
	for i := range t.Columns {
		names = append(names, t.Columns[i].Name)
	}
	if ruled := f.keys.Key(name.String(), names); ruled != nil {
		return ruled
	}
	for _, i := range t.Key() {
		key = append(key, names[i])
	}
	return key
}

// filter holds all properties that select data.
type filter struct {
	tableFilter
	rowFilter
	sources, snapshot debezium.Filter
	booleans          []booleanRule
}

func newFilter(c *sdk.Config) (f filter, problem *sdk.Problem) {
	// sdk.NewConfig has validated the patterns.
	f.tableFilter, _ = newTableFilter([]string{c.Text("database.include.list"), c.Text("database.exclude.list"), c.Text("table.include.list"), c.Text("table.exclude.list")})
	f.rowFilter, _ = newRowFilter([]string{c.Text("column.include.list"), c.Text("column.exclude.list"), c.Text("message.key.columns")})
	f.sources.Include, _ = debezium.ParsePatterns(c.Text("gtid.source.includes"))
	f.sources.Exclude, _ = debezium.ParsePatterns(c.Text("gtid.source.excludes"))
	f.snapshot.Include, _ = debezium.ParsePatterns(c.Text("snapshot.include.collection.list"))
	for _, table := range c.List(overridesKey) {
		if key := overridesKey + "." + table; strings.TrimSpace(c.Text(key)) == "" {
			return f, &sdk.Problem{Key: overridesKey, Text: "the property " + key + " is missing"}
		}
	}
	f.booleans, problem = newBooleanRules(c)
	return f, problem
}

// source reports whether the transactions of a GTID source are captured.
func (f *filter) source(source string) bool {
	origin, _, _ := strings.Cut(source, ":")
	return source == "" || f.sources.Allows(origin)
}

// booleanRule is the configuration of a TinyIntOneToBooleanConverter.
type booleanRule struct {
	columns   debezium.Filter
	anyLength bool
}

// converterAlias returns the alias in the name of a converter's property, or "".
func converterAlias(key string) string {
	alias, property, _ := strings.Cut(key, ".")
	if property == "type" || property == "selector" || property == "length.checker" {
		return alias
	}
	return ""
}

func newBooleanRules(c *sdk.Config) (rules []booleanRule, problem *sdk.Problem) {
	for _, key := range sdk.SortedKeys(c.Map()) {
		if alias := converterAlias(key); alias != "" && !slices.Contains(c.List("converters"), alias) {
			return nil, &sdk.Problem{Key: key, Text: "unknown property: converters does not list " + alias}
		}
	}
	for _, alias := range c.List("converters") {
		if !strings.HasSuffix(strings.TrimSpace(c.Text(alias+".type")), ".TinyIntOneToBooleanConverter") {
			return nil, &sdk.Problem{Key: "converters", Text: alias + ".type must be io.debezium.connector.binlog.converters.TinyIntOneToBooleanConverter: other custom converters are not supported"}
		}
		selector, err := debezium.ParsePatterns(c.Text(alias + ".selector"))
		if err != nil {
			return nil, &sdk.Problem{Key: alias + ".selector", Text: err.Error()}
		}
		rules = append(rules, booleanRule{debezium.Filter{Include: selector}, c.Lower(alias+".length.checker") == "false"})
	}
	return rules, nil
}

// isBoolean reports whether a converter applies to a column of a table.
func (f *filter) isBoolean(table ddl.Name, c *ddl.Column) bool {
	return c.Type == "TINYINT" && slices.ContainsFunc(f.booleans, func(r booleanRule) bool {
		return (r.anyLength || c.Length() == 1) && r.columns.Allows(table.String()+"."+c.Name)
	})
}
