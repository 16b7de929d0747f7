package postgres

import (
	"slices"
	"strings"

	"github.com/moldau/moldau/connect/internal/connectors/internal/debezium"
	"github.com/moldau/moldau/connect/sdk"
)

// filter selects the tables and columns to capture.
type filter struct {
	schemas, tables, columns, prefixes debezium.Filter
	keys                               debezium.KeyRules
	names                              []string // the entries of table.include.list without their backslashes
}

func newFilter(c *sdk.Config) (f filter, err error) {
	kinds := []string{"schema", "table", "column", "message.prefix"}
	for i, to := range []*debezium.Filter{&f.schemas, &f.tables, &f.columns, &f.prefixes} {
		if *to, err = debezium.NewFilter(c, kinds[i]); err != nil {
			return f, err
		}
	}
	for _, entry := range c.List("table.include.list") {
		f.names = append(f.names, strings.ReplaceAll(entry, `\`, ""))
	}
	f.keys, err = debezium.ParseKeyRules(c.Text("message.key.columns"))
	return f, err
}

func (f *filter) table(space, table string) bool {
	return f.schemas.Allows(space) && f.tables.Allows(space+"."+table)
}

// named reports whether table.include.list names a table literally, and not only by a pattern.
func (f *filter) named(full string) bool {
	return slices.ContainsFunc(f.names, func(entry string) bool { return strings.EqualFold(entry, full) })
}

// recordKey returns the columns of a table's record key, or nil.
func (f *filter) recordKey(t *table) []string {
	if key := f.keys.Key(t.full(), t.columnNames()); key != nil {
		return key
	}
	return t.rowKey()
}
