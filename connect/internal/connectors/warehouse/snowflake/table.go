package snowflake

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"

	"github.com/moldau/moldau/connect/internal/connectors/internal/hosted"
	"github.com/moldau/moldau/connect/internal/connectors/internal/tabular"
	"github.com/moldau/moldau/connect/sdk"
)

const (
	metadataColumn = "RECORD_METADATA"
	contentColumn  = "RECORD_CONTENT"
	// The table of an upsert view has the suffix changesSuffix and two more columns.
	changesSuffix  = "_CHANGES"
	sequenceColumn = "_MOLDAU_SEQUENCE"
	deletedColumn  = "_MOLDAU_DELETED"

	// columnsMax stops records with generated field names. Snowflake has no fixed limit.
	columnsMax   = 2000
	precisionMax = 38
	// viewAttemptsMax is how often a view is replaced while other tasks add columns.
	viewAttemptsMax = 5
)

// store implements tabular.Store.
type store struct {
	*api
	upserts bool
	binary  string
	views   map[string]string // the last statement for the view of each table
}

func (a *api) qualified(name string) string {
	return quote(a.database) + "." + quote(a.schema) + "." + quote(name)
}

// Describe also updates the view of an upsert table. It reads the table again afterwards, because it
// may have replaced a newer view of another task.
func (s *store) Describe(ctx context.Context, table string) (*tabular.Layout, error) {
	for range viewAttemptsMax {
		l, err := s.describe(ctx, table)
		if l == nil || !s.upserts {
			delete(s.views, table)
			return l, err
		}
		if len(l.Keys) == 0 || l.Find(sequenceColumn) < 0 || l.Find(deletedColumn) < 0 {
			return nil, fmt.Errorf("table %s was not created for upserts: rename it, or choose another table in %s", table, tableMapKey)
		}
		view := s.viewStatement(table, l)
		if s.views[table] == view {
			return l, nil
		}
		if _, err := s.execute(ctx, view); err != nil {
			return nil, fmt.Errorf("cannot create the view for table %s, which requires the privilege CREATE VIEW: %w", table, err)
		}
		s.views[table] = view
	}
	return nil, sdk.Retriable(errors.New("the columns of table " + table + " keep changing"))
}

func (s *store) describe(ctx context.Context, table string) (*tabular.Layout, error) {
	rows, err := s.execute(ctx, "DESCRIBE TABLE "+s.qualified(table))
	if hosted.AsError(err).Code == doesNotExist || err == nil && len(rows) == 0 {
		return nil, nil
	}
	if err != nil {
		return nil, fmt.Errorf("cannot describe table %s: %w", table, err)
	}
	l := &tabular.Layout{}
	for _, row := range rows {
		c := tabular.Column{Name: row["name"], Type: row["type"], Required: row["null?"] == "N", HasDefault: row["default"] != ""}
		if s.parseType(&c); c.Required && s.upserts { // the table has no primary key, because keys repeat
			l.Keys = append(l.Keys, c.Name)
		}
		l.Columns = append(l.Columns, c)
	}
	return l, nil
}

func (s *store) parseType(c *tabular.Column) {
	name, arguments, _ := strings.Cut(c.Type, "(")
	var first, second int
	n, _ := fmt.Sscanf(arguments, "%d,%d", &first, &second) // most types have fewer arguments
	if n == 0 && strings.HasPrefix(name, "TIME") {
		first = 9
	}
	switch name {
	case "BOOLEAN":
		c.Kind = tabular.Bool
	case "NUMBER":
		c.Kind, c.Precision, c.Scale = tabular.Decimal, first, second
	case "FLOAT":
		c.Kind = tabular.Float
	case "VARCHAR":
		c.Kind, c.Length, c.Characters = tabular.String, first, true
	case "BINARY":
		if c.Kind, c.Length = tabular.Bytes, first; s.binary == "none" {
			c.Kind, c.Type = tabular.Unsupported, c.Type+", which requires "+binaryKey
		}
	case "DATE":
		c.Kind = tabular.Date
	case "TIME":
		c.Kind, c.Scale = tabular.Time, first
	case "TIMESTAMP_NTZ", "TIMESTAMP_LTZ", "TIMESTAMP_TZ":
		c.Kind, c.Scale = tabular.Timestamp, first
	case "VARIANT", "OBJECT", "ARRAY", "MAP":
		c.Kind = tabular.JSON
	}
}

func (s *store) viewStatement(table string, l *tabular.Layout) string {
	var columns, keys []string
	for _, c := range l.Columns {
		if c.Name != sequenceColumn && c.Name != deletedColumn {
			columns = append(columns, quote(c.Name))
		}
		if slices.Contains(l.Keys, c.Name) {
			keys = append(keys, quote(c.Name))
		}
	}
	return fmt.Sprintf("CREATE OR REPLACE VIEW %s COPY GRANTS AS SELECT %s FROM %s QUALIFY ROW_NUMBER() OVER (PARTITION BY %s ORDER BY %s DESC) = 1 AND NOT %s",
		s.qualified(strings.TrimSuffix(table, changesSuffix)), strings.Join(columns, ", "), s.qualified(table), strings.Join(keys, ", "), quote(sequenceColumn), quote(deletedColumn))
}

// Create enables schema evolution, so that the pipe does not drop a field whose column is too new for
// the pipe.
func (s *store) Create(ctx context.Context, table string, l *tabular.Layout) error {
	columns := make([]string, len(l.Columns))
	for i, c := range l.Columns {
		if columns[i] = quote(c.Name) + " " + c.Type; c.Required {
			columns[i] += " NOT NULL"
		}
	}
	_, err := s.execute(ctx, "CREATE TABLE IF NOT EXISTS "+s.qualified(table)+" ("+strings.Join(columns, ", ")+") ENABLE_SCHEMA_EVOLUTION = TRUE ERROR_LOGGING = TRUE")
	return err
}

func (s *store) Alter(ctx context.Context, table string, from, to *tabular.Layout) error {
	for i, c := range to.Columns {
		action := "ADD COLUMN IF NOT EXISTS " + quote(c.Name) + " " + c.Type
		if i < len(from.Columns) {
			if action = "ALTER COLUMN " + quote(c.Name) + " DROP NOT NULL"; c.Required == from.Columns[i].Required {
				continue
			}
		}
		if _, err := s.execute(ctx, "ALTER TABLE "+s.qualified(table)+" "+action); err != nil {
			return err
		}
	}
	return nil
}

func newMapping(c *sdk.Config) tabular.Mapping {
	normalizes, binary := c.Bool(normalizationKey), c.Lower(binaryKey) != "none"
	return tabular.Mapping{
		ColumnsMax: columnsMax,
		Name: func(field string) (string, error) {
			if normalizes {
				field = resolve(field)
			}
			return field, checkName(field)
		},
		Declare: func(c *tabular.Column, _ *sdk.Schema) {
			switch {
			case c.Name == contentColumn || c.Kind == tabular.JSON:
				c.Type = "VARIANT"
			case c.Kind == tabular.Decimal && c.Scale >= 0 && c.Scale < precisionMax:
				c.Type = fmt.Sprintf("NUMBER(%d,%d)", precisionMax, c.Scale)
			case c.Kind == tabular.Bytes && binary:
				c.Type = "BINARY"
			default:
				c.Type = [...]string{
					tabular.Bool: "BOOLEAN", tabular.Int: "NUMBER(38,0)", tabular.Float: "FLOAT", tabular.Decimal: "VARCHAR", tabular.String: "VARCHAR",
					tabular.Bytes: "VARCHAR", tabular.Date: "DATE", tabular.Time: "TIME(6)", tabular.Timestamp: "TIMESTAMP_NTZ(6)",
				}[c.Kind]
			}
		},
	}
}
