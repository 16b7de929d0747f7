package redshift

import (
	"context"
	"fmt"
	"strconv"
	"strings"
	"unicode"
	"unicode/utf8"

	"github.com/moldau/moldau/connect/internal/connectors/internal/tabular"
	"github.com/moldau/moldau/connect/sdk"
)

// Redshift's limits. The sizes are in bytes.
const (
	nameMax      = 127
	columnsMax   = 1600
	precisionMax = 38
	varcharMax   = 65535
	varbyteMax   = 1_024_000
	superMax     = 1_000_000
	rowMax       = 4_000_000
)

// fold returns a name as Redshift stores it. Redshift folds ASCII letters to lower case even in
// quoted identifiers.
func fold(name string) (string, error) {
	if name == "" || len(name) > nameMax || !utf8.ValidString(name) || strings.ContainsFunc(name, unicode.IsControl) {
		return "", fmt.Errorf("%.130q is not a valid name: it must have 1 to %d bytes of printable characters", name, nameMax)
	}
	return strings.Map(func(r rune) rune {
		if r < utf8.RuneSelf {
			return unicode.ToLower(r)
		}
		return r
	}, name), nil
}

// columnName returns the name of the column for a field.
func columnName(field string) (string, error) {
	name, err := fold(field)
	switch name {
	case "oid", "tableoid", "xmin", "cmin", "xmax", "cmax", "ctid":
		return "", fmt.Errorf("Redshift reserves the name %s for a system column: rename the field with the ReplaceField transform", name)
	}
	return name, err
}

// store implements tabular.Store.
type store struct {
	*database
	offsets *offsets
}

func (db *database) Describe(ctx context.Context, table string) (*tabular.Layout, error) {
	if err := db.connect(ctx); err != nil {
		return nil, err
	}
	schema, name := db.split(table)
	rows, err := db.query(ctx, "SELECT column_name, data_type, character_maximum_length, numeric_precision, numeric_scale, is_nullable, column_default FROM svv_columns "+
		"WHERE table_schema = "+db.literal(schema)+" AND table_name = "+db.literal(name)+" ORDER BY ordinal_position")
	if err != nil || len(rows) == 0 {
		return nil, err
	}
	l := &tabular.Layout{}
	for _, row := range rows {
		l.Columns = append(l.Columns, columnOf(row))
	}
	return l, nil
}

// columnOf converts a row of SVV_COLUMNS.
func columnOf(row []string) tabular.Column {
	number := func(i int) int { n, _ := strconv.Atoi(row[i]); return max(n, 0) }
	c := tabular.Column{Name: row[0], Type: row[1], Required: row[5] == "NO", HasDefault: row[6] != "", Scale: 6}
	switch c.Type {
	case "boolean":
		c.Kind = tabular.Bool
	case "smallint":
		c.Kind, c.Bits = tabular.Int, 16
	case "integer":
		c.Kind, c.Bits = tabular.Int, 32
	case "bigint":
		c.Kind = tabular.Int
	case "real":
		c.Kind, c.Bits = tabular.Float, 32
	case "double precision":
		c.Kind = tabular.Float
	case "numeric":
		c.Kind, c.Precision, c.Scale = tabular.Decimal, number(3), number(4)
	case "character varying", "character":
		c.Kind, c.Length = tabular.String, number(2)
	case "binary varying":
		if c.Kind, c.Length = tabular.Bytes, number(2); c.Length == 0 {
			c.Length = varbyteMax
		}
	case "date":
		c.Kind = tabular.Date
	case "time without time zone":
		c.Kind = tabular.Time
	case "timestamp without time zone", "timestamp with time zone":
		c.Kind = tabular.Timestamp
	case "super":
		c.Kind, c.Length = tabular.JSON, varcharMax
	}
	return c
}

// Create also deletes the positions of an earlier table with the same name.
func (s store) Create(ctx context.Context, table string, l *tabular.Layout) error {
	var parts, keys []string
	for _, c := range l.Columns {
		if parts = append(parts, quote(c.Name)+" "+c.Type); c.Required {
			parts[len(parts)-1] += " NOT NULL"
			keys = append(keys, quote(c.Name))
		}
	}
	if len(keys) > 0 {
		parts = append(parts, "PRIMARY KEY ("+strings.Join(keys, ", ")+")")
	}
	return s.changeTable(ctx, table, func(current *tabular.Layout) []string {
		if current != nil {
			return nil
		}
		return []string{"CREATE TABLE " + s.qualified(table) + " (" + strings.Join(parts, ", ") + ")", s.offsets.forget(table)}
	})
}

func (s store) Alter(ctx context.Context, table string, from, to *tabular.Layout) error {
	return s.changeTable(ctx, table, func(current *tabular.Layout) (statements []string) {
		for _, c := range to.Columns[len(from.Columns):] {
			if current != nil && current.Find(c.Name) < 0 { // one statement can add only one column
				statements = append(statements, "ALTER TABLE "+s.qualified(table)+" ADD COLUMN "+quote(c.Name)+" "+c.Type)
			}
		}
		return statements
	})
}

// changeTable runs the statements that plan derives from the current layout. The lock on the offsets
// table excludes the other tasks.
func (s store) changeTable(ctx context.Context, table string, plan func(current *tabular.Layout) []string) error {
	if err := s.offsets.begin(ctx); err != nil {
		return err
	}
	current, err := s.Describe(ctx, table)
	if err != nil {
		return err
	}
	return s.exec(ctx, append(plan(current), "COMMIT")...)
}

// declare uses the widest types, because Redshift cannot change the type of a column. In particular,
// TEXT would mean VARCHAR(256).
func declare(c *tabular.Column, _ *sdk.Schema) {
	varchar := fmt.Sprintf("VARCHAR(%d)", varcharMax)
	c.Type = [...]string{
		tabular.Bool: "BOOLEAN", tabular.Int: "BIGINT", tabular.Float: "DOUBLE PRECISION", tabular.Decimal: varchar, tabular.String: varchar,
		tabular.Bytes: fmt.Sprintf("VARBYTE(%d)", varbyteMax), tabular.Date: "DATE", tabular.Time: "TIME", tabular.Timestamp: "TIMESTAMP", tabular.JSON: "SUPER",
	}[c.Kind]
	if c.Kind == tabular.Decimal && c.Scale >= 0 && c.Scale < precisionMax {
		c.Type = fmt.Sprintf("DECIMAL(%d,%d)", precisionMax, c.Scale)
	}
}
