package roundtrip

import (
	"context"
	"database/sql"
	"errors"
	"fmt"
	"math/rand/v2"
	"regexp"
	"slices"
	"strings"
	"time"
)

// Each table has these columns. RowColumn numbers the rows in the order of their insertion.
// TimeColumn increases with each statement.
const RowColumn, TimeColumn = "n", "changed"

// parentColumn holds the RowColumn of another row, or NULL. Only the tables of a constrained case have it.
const parentColumn = "parent"

// Case is the part of a seed that connectors see.
type Case struct {
	Engine *Engine
	// Name is unique to the seed and its engine. It is valid as a name of any kind.
	Name string
	// Random is the source of the seed's choices.
	Random *rand.Rand
	// Format is the converter: json, avro or protobuf.
	Format string
	// From holds the tables. To is an empty database on the same server.
	From, To Database
	Tables   []*Table
	// Topics holds the topic of each table.
	Topics []string
	// Changes is copied from the Source.
	Changes bool
	// Micros reports whether times may have more digits than milliseconds.
	Micros bool
	// AppendOnly reports that rows are only inserted.
	AppendOnly bool
	// NaN reports whether decimal columns may hold NaN.
	NaN bool

	// constrained means that the copies have a foreign key and a second unique index, which only the order of the
	// changes satisfies.
	constrained bool
	// streaming means that the snapshot is complete. A snapshot has no order, so until then no row has a parent.
	streaming bool

	source    Source
	lane      int
	encoding  encoding
	rows      int      // the number of rows and keys so far
	ticks     int      // the number of values of TimeColumn so far
	columns   int      // the number of columns so far
	plain     bool     // only common types are drawn, so that a fault in a type does not hide other faults
	bystander bool     // the database has the table bystander, which is not captured
	mayReject []string // words of the errors with which the source may reject the tables
	mayWarn   string   // the warning with which the source may omit a table
	ordinary  bool     // no table has an option that the source may reject
	history   *[]string
}

// Database is a database on the server of an Engine.
type Database struct {
	*sql.DB
	Name, URL, User, Password string
	Port                      int
}

// Table is a generated table.
type Table struct {
	Name    string
	Columns []Column // the key columns come first
	Keys    int      // the number of key columns
	// Copy is the name of the table in the destination. The Sink sets it.
	Copy string

	alternateKey bool  // the source may identify rows by other columns than the primary key
	live         []int // the values of RowColumn
}

// Column is a column of a Table.
type Column struct {
	Name string
	// Type is the SQL type.
	Type     string
	required bool
	kind     *columnType
}

func newCase(e *Engine, sources []Source, seed uint64, lane int) *Case {
	r := rand.New(rand.NewPCG(seed, 0))
	c := &Case{Engine: e, Name: fmt.Sprint(e.name, seed), Random: r, lane: lane, history: new([]string), Format: [...]string{"json", "avro", "protobuf"}[seed%3]}
	c.source, c.encoding = pick(r, sources), pick(r, e.encodings)
	c.Changes, c.Micros, c.NaN = c.source.Changes, r.IntN(3) > 0, r.IntN(8) == 0
	if c.plain = r.IntN(3) == 0; c.plain {
		c.Micros, c.NaN = false, false
	}
	c.AppendOnly = !c.Changes && r.IntN(4) == 0
	tables := 1
	if c.Changes {
		tables += r.IntN(2)
	}
	for i := range tables {
		t := &Table{Name: fmt.Sprint("t", i), Keys: 1 + r.IntN(2)*r.IntN(4)}
		for range t.Keys {
			t.Columns = append(t.Columns, c.newColumn(true))
		}
		t.Columns = append(t.Columns, Column{RowColumn, e.row.name, true, &e.row}, Column{TimeColumn, e.time.name, true, &e.time})
		for range 1 + r.IntN(8) {
			t.Columns = append(t.Columns, c.newColumn(false))
		}
		c.Tables = append(c.Tables, t)
	}
	return c
}

// constrain adds parentColumn to the tables.
func (c *Case) constrain() {
	c.constrained, c.ordinary = true, true
	for _, t := range c.Tables {
		t.Columns = slices.Insert(t.Columns, t.Keys+2, Column{parentColumn, c.Engine.row.name, false, &c.Engine.row})
	}
}

// orphan returns the statements that must precede the deletion of a row.
func (c *Case) orphan(t *Table, row int) []string {
	if !c.constrained {
		return nil
	}
	return []string{fmt.Sprintf("UPDATE %[1]s SET %[2]s = NULL WHERE %[2]s = %[3]d", t.Name, parentColumn, row)}
}

func pick[T any](r *rand.Rand, list []T) T { return list[r.IntN(len(list))] }

var plainType = regexp.MustCompile(`(?i)^(smallint|integer|bigint|text|varchar.*)$`)

func (c *Case) newColumn(key bool) Column {
	for {
		kind := &c.Engine.types[c.Random.IntN(len(c.Engine.types))]
		if key && kind.key == nil || c.plain && !plainType.MatchString(kind.name) || kind.when != nil && !kind.when(c) {
			continue
		}
		c.columns++
		names := []string{"c%d", "c%d", "Mixed%d"}
		if c.Format == "json" { // the other formats restrict names
			names = append(names, "a b-%d", `"it's`+"`%d")
		}
		return Column{fmt.Sprintf(pick(c.Random, names), c.columns), kind.name, key || c.Random.IntN(4) == 0, kind}
	}
}

func (c *Case) note(text string) {
	const shownBytes = 600
	*c.history = append(*c.history, strings.ToValidUTF8(text[:min(len(text), shownBytes)], ""))
}

// exec runs statements in the source database, in one transaction. A statement must not fail,
// because a connector must not break the application.
func (c *Case) exec(ctx context.Context, statements ...string) error {
	tx, err := c.From.BeginTx(ctx, nil)
	if err != nil {
		return err
	}
	for _, text := range statements {
		c.note(text)
		if _, err := tx.ExecContext(ctx, text); err != nil {
			return errors.Join(fmt.Errorf("the application's statement failed: %w", err), tx.Rollback())
		}
	}
	return tx.Commit()
}

// open creates the databases and the tables, with their first rows.
func (c *Case) open(ctx context.Context, destination *Engine) (err error) {
	c.note(fmt.Sprintf("-- %s, %s", c.Format, c.encoding.name))
	c.From, err = c.Engine.open(ctx, c, 0)
	if err != nil {
		return err
	}
	c.To, err = destination.open(ctx, c, 1)
	if err != nil {
		return err
	}
	for _, t := range c.Tables {
		statements := c.Engine.create(c, t)
		if n := c.Random.IntN(40) - 5; n > 0 {
			statements = append(statements, c.insert(t, n))
		}
		if err := c.exec(ctx, statements...); err != nil {
			return err
		}
	}
	return nil
}

func (c *Case) close(ctx context.Context) error {
	var wrong []error
	for _, db := range []*sql.DB{c.From.DB, c.To.DB} {
		if db != nil {
			wrong = append(wrong, db.Close())
		}
	}
	return errors.Join(append(wrong, c.Engine.close(ctx, c))...)
}

// definitions returns the column definitions of a table, and the list of its key columns.
func (c *Case) definitions(t *Table, constraints bool) (columns, keys string) {
	var all, names []string
	for i, column := range t.Columns {
		text := c.Engine.Quote(column.Name) + " " + column.Type
		if column.required && constraints {
			text += " NOT NULL"
			// A default must not replace NULL.
		} else if constraints && column.Name != parentColumn && c.Random.IntN(3) == 0 && !column.kind.large {
			text += " DEFAULT " + c.Engine.constant(c.literal(column))
		}
		if all = append(all, text); i < t.Keys {
			names = append(names, c.Engine.Quote(column.Name))
		}
	}
	return strings.Join(all, ", "), strings.Join(names, ", ")
}

// literal returns a value of a column that is not NULL.
func (c *Case) literal(column Column) string {
	text := pick(c.Random, column.kind.values)
	if strings.Contains(text, "<large>") { // too long and too random to be stored within a row
		var b strings.Builder
		for range 1000 {
			fmt.Fprintf(&b, "%08x", c.Random.Uint32())
		}
		text = strings.ReplaceAll(text, "<large>", b.String())
	}
	return strings.ReplaceAll(text, "<text>", c.encoding.sample)
}

// value returns the value of column i for the row with the given number.
func (c *Case) value(t *Table, i, row int) string {
	switch column := t.Columns[i]; {
	case i < t.Keys:
		return column.kind.key(row)
	case column.Name == RowColumn:
		return fmt.Sprint(row)
	case column.Name == TimeColumn:
		return time.Date(2020, 1, 1, 0, 0, c.ticks, 0, time.UTC).Format("'2006-01-02 15:04:05'")
	case column.Name == parentColumn && c.streaming && len(t.live) > 0:
		return fmt.Sprint(pick(c.Random, t.live))
	case column.Name == parentColumn || (!column.required && c.Random.IntN(5) == 0):
		return "NULL"
	default:
		return c.literal(column)
	}
}

func (c *Case) insert(t *Table, count int) string {
	c.ticks++
	var names, rows []string
	for _, column := range t.Columns {
		names = append(names, c.Engine.Quote(column.Name))
	}
	for range count {
		c.rows++
		values := make([]string, len(t.Columns))
		for i := range values {
			values[i] = c.value(t, i, c.rows)
		}
		rows, t.live = append(rows, "("+strings.Join(values, ", ")+")"), append(t.live, c.rows)
	}
	return fmt.Sprintf("INSERT INTO %s (%s) VALUES %s", t.Name, strings.Join(names, ", "), strings.Join(rows, ", "))
}

// update returns a statement that sets some columns of a row. If rekey is set, it sets all columns,
// because a row with a new key needs its unchanged TOAST values.
func (c *Case) update(t *Table, row int, rekey bool) string {
	c.ticks++
	c.rows++
	var set []string
	for i, column := range t.Columns {
		if column.Name == TimeColumn || column.Name != RowColumn && (rekey || i >= t.Keys && c.Random.IntN(3) == 0) {
			set = append(set, c.Engine.Quote(column.Name)+" = "+c.value(t, i, c.rows))
		}
	}
	return fmt.Sprintf("UPDATE %s SET %s WHERE %s = %d", t.Name, strings.Join(set, ", "), RowColumn, row)
}

// write runs a transaction of inserts, updates and deletes.
func (c *Case) write(ctx context.Context) error {
	var statements []string
	if c.bystander {
		statements = append(statements, "UPDATE bystander SET n = n + 1")
	}
	for range 1 + c.Random.IntN(4) {
		t := pick(c.Random, c.Tables)
		n := c.Random.IntN(8)
		if n < 2 || len(t.live) == 0 || c.AppendOnly {
			statements = append(statements, c.insert(t, 1+c.Random.IntN(12)))
			continue
		}
		i := c.Random.IntN(len(t.live))
		if n <= 4 { // a change of the key is a delete and an insert
			statements = append(statements, c.orphan(t, t.live[i])...)
		}
		if n < 4 && c.Changes {
			statements = append(statements, fmt.Sprintf("DELETE FROM %s WHERE %s = %d", t.Name, RowColumn, t.live[i]))
			t.live = slices.Delete(t.live, i, i+1)
			continue
		}
		statements = append(statements, c.update(t, t.live[i], n == 4 && c.Changes && !t.alternateKey))
	}
	return c.exec(ctx, statements...)
}

// alter adds or removes a column, or removes a NOT NULL constraint.
func (c *Case) alter(ctx context.Context) error {
	t := pick(c.Random, c.Tables)
	first := t.Keys + 2 // after RowColumn and TimeColumn
	if c.constrained {
		first++
	}
	alter := "ALTER TABLE " + t.Name
	if n := c.Random.IntN(4); n < 2 && len(t.Columns) > first {
		i := first + c.Random.IntN(len(t.Columns)-first)
		name := c.Engine.Quote(t.Columns[i].Name)
		if n == 0 && t.Columns[i].required && c.Engine.name == "postgres" {
			t.Columns[i].required = false
			return c.exec(ctx, alter+" ALTER COLUMN "+name+" DROP NOT NULL")
		}
		t.Columns = slices.Delete(t.Columns, i, i+1)
		return c.exec(ctx, alter+" DROP COLUMN "+name)
	}
	column := c.newColumn(false)
	column.required = !c.AppendOnly && !column.kind.large && c.Random.IntN(2) == 0
	t.Columns = append(t.Columns, column)
	alter += " ADD COLUMN " + c.Engine.Quote(column.Name) + " " + column.Type
	if !column.required {
		return c.exec(ctx, alter)
	}
	c.ticks++ // existing rows receive the default without an event, so an update must publish it
	return c.exec(ctx, alter+" NOT NULL DEFAULT "+c.Engine.constant(c.literal(column)), fmt.Sprintf("UPDATE %s SET %s = %s", t.Name, TimeColumn, c.value(t, t.Keys+1, 0)))
}
