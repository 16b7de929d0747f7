package sql

import (
	"context"
	"database/sql"
	"errors"
	"fmt"
	"math"
	"strconv"
	"strings"
	"time"

	"github.com/moldau/moldau/connect/sdk"
)

// targetAge is how long the sink relies on the definition of a table that causes no errors.
const targetAge = 30 * time.Second

// creates reports whether missing tables are created.
func creates(c *sdk.Config) bool {
	return c.Bool("auto.create") || c.Lower("schema.evolution") == "basic"
}

// evolves reports whether missing columns are added.
func evolves(c *sdk.Config) bool {
	return c.Bool("auto.evolve") || c.Lower("schema.evolution") == "basic"
}

// prepare returns the table of a row. It creates the missing table or columns, if the configuration
// allows it. It returns nil if a row deletes from a table that is yet to be created.
func (s *sink) prepare(ctx context.Context, r *row) (*target, error) {
	t, err := s.target(ctx, r.table)
	switch {
	case err != nil:
		return nil, err
	case t == nil && !creates(s.Config):
		return nil, fmt.Errorf("table %s does not exist, and auto.create is not set", r.table)
	case t == nil && r.deletes:
		return nil, nil
	case t == nil:
		if t, err = s.create(ctx, r); err != nil {
			return nil, err
		}
	}
	for i, name := range r.columns {
		if s.field(t, name) != nil {
			continue
		}
		if !evolves(s.Config) || i < len(r.keys) {
			return nil, s.missingColumn(r, i)
		}
		if t, err = s.addColumn(ctx, r, i); err != nil {
			return nil, err
		}
	}
	return t, nil
}

func (s *sink) missingColumn(r *row, i int) error {
	if i < len(r.keys) {
		return rowError{fmt.Errorf("table %s has no column for the key field %s", r.table, r.columns[i])}
	}
	return rowError{fmt.Errorf("table %s has no column %s, and auto.evolve is not set", r.table, r.columns[i])}
}

// target returns the definition of a table, or nil if the table does not exist.
func (s *sink) target(ctx context.Context, table string) (*target, error) {
	if t := s.tables[table]; t != nil {
		return t, nil
	}
	for _, part := range splitName(table) {
		if err := s.checkName(part); err != nil {
			return nil, fmt.Errorf("%w: choose another name with %s", err, formatKey)
		}
	}
	if s.name == "sqlite" {
		if other, ok := s.spellings[asciiLower(table)]; ok && other != table {
			return nil, fmt.Errorf("SQLite treats %s and %s as one table: choose other names with %s", other, table, formatKey)
		}
		s.spellings[asciiLower(table)] = table
	}
	t, err := s.describe(ctx, s.db, table)
	if t == nil || err != nil {
		return nil, err
	}
	t.readAt, s.tables[table] = s.Now(), t
	return t, nil
}

// alter runs a DDL statement and returns the new definition. The statement may fail if done reports
// that another task has made the change.
func (s *sink) alter(ctx context.Context, r *row, what, statement string, done func(*target) bool) (*target, error) {
	_, failed := s.db.ExecContext(ctx, statement)
	delete(s.tables, r.table)
	s.epoch++
	t, err := s.target(ctx, r.table)
	switch {
	case t != nil && done(t):
		return t, nil
	case failed == nil && err != nil:
		return nil, err
	case failed == nil:
		return nil, fmt.Errorf("cannot %s table %s: the database stored a different name", what, r.table)
	}
	wrapped := fmt.Errorf("cannot %s table %s: %w", what, r.table, s.withGrant(ctx, s.db, s.Config, r.table, failed))
	if isSchemaError(failed) {
		return nil, rowError{wrapped}
	}
	return nil, wrapped
}

func (s *sink) addColumn(ctx context.Context, r *row, i int) (*target, error) {
	name, schema := r.columns[i], r.schemas[i]
	if err := s.checkName(name); err != nil {
		return nil, rowError{fmt.Errorf("%w: rename the field with the ReplaceField transform", err)}
	}
	text := "ALTER TABLE " + s.table(r.table) + " ADD COLUMN " + s.identifier(name) + " " + s.columnType(schema, r.inferred) + s.defaultClause(schema)
	t, err := s.alter(ctx, r, "add column "+name+" to", text, func(t *target) bool { return s.field(t, name) != nil })
	if err == nil {
		s.Logger.Info("added a column", "table", r.table, "column", name)
	}
	return t, err
}

// defaultClause returns the DEFAULT clause for a required field. The source's existing rows received
// that value without change events, so the table's existing rows must receive it too.
func (d *dialect) defaultClause(s *sdk.Schema) string {
	if s.Optional || s.Default == nil || s.Type > sdk.String && logicalName(s) != sdk.DecimalName {
		return ""
	}
	var f field
	if d.columnType(s, false) == "INTERVAL" {
		f = field{kind: intervalKind, scale: microDigits, scaled: true}
	}
	value, err := encoder{dialect: d}.scalar(&f, s, s.Default)
	text, isText := value.(string)
	switch {
	case err != nil:
		return ""
	case !isText:
		return fmt.Sprint(" DEFAULT ", value)
	}
	text = strings.ReplaceAll(text, "'", "''")
	switch d.name {
	case "postgresql":
		return " DEFAULT E'" + strings.ReplaceAll(text, `\`, `\\`) + "'"
	case "mysql": // a text column accepts only an expression
		return " DEFAULT ('" + strings.ReplaceAll(text, `\`, `\\`) + "')"
	}
	return " DEFAULT '" + text + "'"
}

// create creates the table of a row. Only key columns are NOT NULL, because the source may remove a
// field or make it optional.
func (s *sink) create(ctx context.Context, r *row) (*target, error) {
	var parts []string
	for i, name := range r.columns {
		if err := s.checkName(name); err != nil {
			return nil, rowError{fmt.Errorf("%w: rename the field with the ReplaceField transform", err)}
		}
		text := s.columnType(r.schemas[i], r.inferred)
		if i < len(r.keys) {
			var err error
			if text, err = s.keyType(ctx, r, text); err != nil {
				return nil, err
			}
			text += " NOT NULL"
		}
		parts = append(parts, s.identifier(name)+" "+text)
	}
	if len(r.keys) > 0 {
		parts = append(parts, "PRIMARY KEY ("+s.names(r.keys)+")")
	}
	text := "CREATE TABLE " + s.table(r.table) + " (" + strings.Join(parts, ",") + ")"
	if s.name == "mysql" { // the database's default may not hold all characters
		text += " CHARACTER SET utf8mb4"
	}
	t, err := s.alter(ctx, r, "create", text, func(*target) bool { return true })
	if err == nil {
		s.Logger.Info("created a table", "table", r.table)
	}
	return t, err
}

// mysqlKeyBytes is the maximum size of an InnoDB key. mysqlFixedBytes is the size of the largest
// column type without a length.
const mysqlKeyBytes, mysqlFixedBytes = 3072, 32

// keyType returns the type of a key column. MariaDB and MySQL cannot index their long types, so the
// strings of a key share the bytes that an index allows.
func (s *sink) keyType(ctx context.Context, r *row, plain string) (string, error) {
	long := func(t string) bool { return strings.HasPrefix(t, "LONG") || t == s.json }
	if s.name != "mysql" || !long(plain) {
		return plain, nil
	}
	bytes, shares := mysqlKeyBytes, 0
	for _, schema := range r.schemas[:len(r.keys)] {
		if long(s.columnType(schema, r.inferred)) {
			shares++
		} else {
			bytes -= mysqlFixedBytes
		}
	}
	if plain == s.types[sdk.Bytes] {
		return fmt.Sprintf("VARBINARY(%d)", bytes/shares), nil
	}
	collation := "utf8mb4_bin" // an old server: this collation ignores only trailing spaces
	err := s.db.QueryRowContext(ctx, "SELECT collation_name FROM information_schema.collations WHERE collation_name IN (?, ?) ORDER BY 1 DESC", exactCollations[0], exactCollations[1]).Scan(&collation)
	if errors.Is(err, sql.ErrNoRows) {
		err = nil
	}
	return fmt.Sprintf("VARCHAR(%d) CHARACTER SET utf8mb4 COLLATE %s", bytes/shares/4, collation), classify(err)
}

// columnType returns the SQL type for a new column. The elements of an inferred array may have
// different types, so such an array is stored as JSON.
func (d *dialect) columnType(s *sdk.Schema, inferred bool) string {
	if d.name == "postgresql" {
		if t := d.postgresType(s, inferred); t != "" {
			return t
		}
	}
	const mysqlBitsMax = 64
	bits, _ := strconv.Atoi(s.Parameters["length"]) // 0 if the length is not known
	switch name := logicalName(s); {
	case d.name == "mysql" && s.Name == debeziumBits && bits > 0 && bits <= mysqlBitsMax:
		return fmt.Sprintf("BIT(%d)", bits)
	case d.name == "mysql" && s.Name == debeziumPoint:
		return "POINT"
	case name == sdk.DecimalName:
		return d.decimalType(s)
	case d.logical[name] != "":
		return d.logical[name]
	case s.Name == debeziumJSON || s.Type > sdk.Bytes:
		return d.json
	}
	return d.types[s.Type]
}

// postgresType returns the type for a schema that only PostgreSQL can represent, or "".
func (d *dialect) postgresType(s *sdk.Schema, inferred bool) string {
	switch s.Name {
	case debeziumZoned:
		return zonedType
	case debeziumZonedTime:
		return "TIMETZ"
	case debeziumDuration, debeziumInterval:
		return "INTERVAL"
	case debeziumPoint:
		return "POINT"
	case debeziumBits:
		if n, err := strconv.Atoi(s.Parameters["length"]); err == nil && n > 0 && n < math.MaxInt32 {
			return fmt.Sprintf("BIT(%d)", n)
		}
		return "VARBIT"
	}
	if logicalName(s) == sdk.TimestampName && s.Parameters[typeParameter] == zonedType {
		return zonedType
	}
	if s.Type == sdk.Array && s.Elem != nil && s.Elem.Type != sdk.Array && !inferred {
		if t := d.columnType(s.Elem, false); t != d.json || s.Elem.Name == debeziumJSON {
			return t + "[]"
		}
	}
	return ""
}

// The limits of MySQL's DECIMAL, and the number of digits that a SQLite number holds.
const mysqlPrecisionMax, mysqlScaleMax, sqliteDigits = 65, 30, 15

// decimalType returns a type that holds the decimals of a schema. It is a text type if the database
// has no such number.
func (d *dialect) decimalType(s *sdk.Schema) string {
	scale, err := s.Scale()
	precision, unknown := strconv.Atoi(s.Parameters["connect.decimal.precision"])
	precision -= min(0, int(scale))
	switch {
	case d.name == "postgresql":
		return "DECIMAL"
	case d.name == "sqlite" && unknown == nil && precision <= sqliteDigits:
		return "NUMERIC"
	case d.name == "sqlite" || scale > mysqlScaleMax || precision > mysqlPrecisionMax:
		return d.types[sdk.String]
	case err != nil: // each value has its own scale
		scale = mysqlScaleMax
	}
	return fmt.Sprintf("DECIMAL(%d,%d)", mysqlPrecisionMax, max(0, scale))
}
