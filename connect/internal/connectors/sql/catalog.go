package sql

import (
	"context"
	"database/sql"
	"fmt"
	"slices"
	"strings"
	"time"
)

// kind is a class of column types that store a value in the same way.
type kind int8

const (
	otherKind kind = iota // the server parses the text of the value
	textKind
	bytesKind
	bitsKind
	integerKind
	decimalKind
	moneyKind
	affinityKind // SQLite's INTEGER and NUMERIC, which hold an int64 or a float64
	float32Kind
	float64Kind
	dateKind
	timeKind
	timestampKind
	intervalKind
	jsonKind
	hstoreKind
	pointKind
	geometryKind
)

// kindOf returns the kind of a PostgreSQL, MariaDB or MySQL type.
func kindOf(name string) kind {
	for k, names := range [...]string{
		textKind:  " text varchar bpchar citext name char tinytext mediumtext longtext ",
		bytesKind: " bytea binary varbinary tinyblob blob mediumblob longblob ", bitsKind: " bit varbit ",
		integerKind: " int2 int4 int8 oid tinyint smallint mediumint int bigint year ", decimalKind: " numeric decimal ", moneyKind: " money ",
		float32Kind: " float4 float ", float64Kind: " float8 double ",
		dateKind: " date ", timeKind: " time timetz ", timestampKind: " timestamp timestamptz datetime ", intervalKind: " interval ",
		jsonKind: " json jsonb ", hstoreKind: " hstore ", pointKind: " point ",
		geometryKind: " geometry geography linestring polygon multipoint multilinestring multipolygon geometrycollection geomcollection ",
	} {
		if strings.Contains(names, " "+name+" ") {
			return kind(k)
		}
	}
	return otherKind
}

// field describes a column that the sink writes. For an array, the type is that of the elements.
type field struct {
	name, typeName string
	kind           kind
	list           bool
	scale          int32 // the digits after the decimal point, if scaled is set
	scaled         bool
	length         int  // the maximum number of characters, bytes or bits; 0 if there is no limit
	padded         bool // the column pads values to length
	generated      bool
	loose          bool // the column treats different values as equal
}

// target describes a table that the sink writes.
type target struct {
	fields   []*field
	identity bool       // PostgreSQL: a column is GENERATED ALWAYS AS IDENTITY
	unique   [][]string // MariaDB and MySQL: the columns of each unique index
	// independent means that a row cannot affect a row with another key. Only PostgreSQL shows every user all triggers
	// and foreign keys.
	independent bool
	readAt      time.Time
}

// field returns the column that receives a record's field, or nil if there is none.
func (d *dialect) field(t *target, name string) *field {
	i := slices.IndexFunc(t.fields, func(f *field) bool { return d.sameName(f.name, name) })
	if i < 0 {
		return nil
	}
	return t.fields[i]
}

// describe reads the definition of a table. It returns nil if the table does not exist.
func (d *dialect) describe(ctx context.Context, db *sql.DB, table string) (*target, error) {
	if names, err := d.columns(ctx, db, table); names == nil || err != nil {
		return nil, err
	}
	t, parts := &target{}, splitName(table)
	space, name := strings.Join(parts[:len(parts)-1], "."), parts[len(parts)-1]
	switch d.name {
	case "postgresql":
		return t, t.readPostgres(ctx, db, d.table(table))
	case "mysql":
		return t, t.readMySQL(ctx, db, space, name)
	}
	return t, t.readSQLite(ctx, db, name)
}

// eachRow runs a query. For each row, it fills into and calls f.
func eachRow(ctx context.Context, db *sql.DB, query string, args, into []any, f func()) error {
	rows, err := db.QueryContext(ctx, query, args...)
	if err != nil {
		return classify(err)
	}
	defer rows.Close()
	for rows.Next() {
		if err := rows.Scan(into...); err != nil {
			return err
		}
		f()
	}
	return classify(rows.Err())
}

// postgresIndependent checks a table and its partitions. Foreign keys in either direction are triggers.
const postgresIndependent = `WITH RECURSIVE tree(id) AS (
	SELECT to_regclass($1)::oid UNION SELECT inhrelid FROM pg_inherits JOIN tree ON inhparent = id)
SELECT bool_and(relkind IN ('r', 'p') AND NOT (relhastriggers OR relhasrules OR relrowsecurity)
	AND (SELECT count(*) FROM pg_index WHERE indrelid = id AND (indisunique OR indisexclusion)) = 1) IS TRUE
FROM tree JOIN pg_class r ON r.oid = id`

// postgresColumns resolves domains and arrays to their base types.
const postgresColumns = `WITH RECURSIVE c(number, type, modifier, list) AS (
	SELECT attnum, atttypid, atttypmod, false FROM pg_attribute WHERE attrelid = to_regclass($1) AND attnum > 0 AND NOT attisdropped
	UNION ALL
	SELECT number, CASE typtype WHEN 'd' THEN typbasetype ELSE typelem END, CASE WHEN typtype = 'd' AND modifier < 0 THEN typtypmod ELSE modifier END, list OR typtype <> 'd'
	FROM c JOIN pg_type t ON t.oid = type WHERE typtype = 'd' OR typcategory = 'A')
SELECT attname, typname, CASE typname WHEN 'money' THEN scale(0::money::numeric) ELSE modifier END,
	list, attgenerated <> '', attidentity = 'a',
	typname = 'citext' OR collisdeterministic IS FALSE, (` + postgresIndependent + `)
FROM c JOIN pg_type t ON t.oid = type JOIN pg_attribute ON attrelid = to_regclass($1) AND attnum = number LEFT JOIN pg_collation o ON o.oid = attcollation
WHERE typtype <> 'd' AND typcategory <> 'A' ORDER BY number`

// microDigits is the maximum number of fractional digits in the times of PostgreSQL and MySQL.
const microDigits = 6

func (t *target) readPostgres(ctx context.Context, db *sql.DB, table string) error {
	var row field
	var modifier int32
	var identity bool
	into := []any{&row.name, &row.typeName, &modifier, &row.list, &row.generated, &identity, &row.loose, &t.independent}
	return eachRow(ctx, db, postgresColumns, []any{table}, into, func() {
		const header = 4 // the modifiers of variable-length types include the size of a header
		f := row
		f.kind, f.padded = kindOf(f.typeName), f.typeName == "bpchar" || f.typeName == "bit"
		switch f.kind {
		case textKind:
			if f.length = int(max(0, modifier-header)); f.typeName == "char" {
				f.length = 1
			}
		case bitsKind:
			f.length = int(max(0, modifier))
		case integerKind:
			f.scaled = true
		case moneyKind:
			f.scale, f.scaled = modifier, true
		case decimalKind: // the scale is a signed number of 11 bits
			f.scale, f.scaled = ((modifier-header)&0x7ff^0x400)-0x400, modifier >= header
		case timeKind, timestampKind, intervalKind:
			f.scale, f.scaled = min(modifier&0xffff, microDigits), true
		}
		t.fields, t.identity = append(t.fields, &f), t.identity || identity
	})
}

// exactCollations lists the MariaDB and MySQL collations in which only identical strings are equal.
// The default collations ignore case, accents and trailing spaces.
var exactCollations = [2]string{"utf8mb4_nopad_bin", "utf8mb4_0900_bin"}

func (t *target) readMySQL(ctx context.Context, db *sql.DB, space, table string) error {
	const of = " WHERE table_schema = COALESCE(NULLIF(?, ''), DATABASE()) AND table_name = ?"
	var name, typeName, extra, index string
	var length, scale sql.NullInt64
	var collation, column sql.NullString
	err := eachRow(ctx, db, `SELECT column_name, data_type, extra, COALESCE(character_maximum_length, numeric_precision), COALESCE(numeric_scale, datetime_precision), collation_name
		FROM information_schema.columns`+of+" ORDER BY ordinal_position", []any{space, table}, []any{&name, &typeName, &extra, &length, &scale, &collation}, func() {
		f := &field{name: name, typeName: typeName, kind: kindOf(typeName), length: int(length.Int64), scale: int32(scale.Int64)}
		f.scaled, f.padded = scale.Valid || f.kind == integerKind, typeName == "char" || typeName == "binary"
		f.generated = strings.Contains(extra, "VIRTUAL GENERATED") || strings.Contains(extra, "STORED GENERATED")
		f.loose = f.kind == textKind && !slices.Contains(exactCollations[:], collation.String)
		if f.kind == pointKind {
			f.kind = geometryKind
		}
		t.fields = append(t.fields, f)
	})
	if err != nil {
		return err
	}
	last := ""
	return eachRow(ctx, db, "SELECT index_name, column_name, sub_part FROM information_schema.statistics"+of+" AND non_unique = 0 ORDER BY index_name",
		[]any{space, table}, []any{&index, &column, &length}, func() {
			if index != last {
				t.unique, last = append(t.unique, nil), index
			}
			t.unique[len(t.unique)-1] = append(t.unique[len(t.unique)-1], column.String)
			for _, f := range t.fields {
				f.loose = f.loose || f.name == column.String && length.Valid // the index compares only a prefix
			}
		})
}

func (t *target) readSQLite(ctx context.Context, db *sql.DB, table string) error {
	const query = `SELECT c.name, upper(c.type), c.hidden > 1, EXISTS (SELECT 1 FROM pragma_index_list(?1) i, pragma_index_xinfo(i.name) x
		WHERE i."unique" AND x.name = c.name AND upper(x.coll) <> 'BINARY') FROM pragma_table_xinfo(?1) c`
	var row field
	return eachRow(ctx, db, query, []any{table}, []any{&row.name, &row.typeName, &row.generated, &row.loose}, func() {
		f := row
		has := func(parts ...string) bool {
			return slices.ContainsFunc(parts, func(p string) bool { return strings.Contains(f.typeName, p) })
		}
		switch { // SQLite's rules for the affinity of a column
		case has("INT"):
			f.kind = affinityKind
		case has("CHAR", "CLOB", "TEXT"):
			f.kind = textKind
		case has("BLOB") || f.typeName == "" || f.typeName == "ANY":
		case has("REAL", "FLOA", "DOUB"):
			f.kind = float64Kind
		default:
			f.kind = affinityKind
		}
		t.fields = append(t.fields, &f)
	})
}

// String returns the type of the column.
func (f *field) String() string {
	switch {
	case f.scaled && f.kind != integerKind:
		return fmt.Sprintf("%s with %d fractional digits", f.typeName, f.scale)
	case f.length > 0 && f.kind != integerKind && f.kind < float32Kind:
		return fmt.Sprintf("%s(%d)", f.typeName, f.length)
	}
	return f.typeName
}
