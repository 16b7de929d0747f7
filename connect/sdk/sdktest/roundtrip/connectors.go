package roundtrip

import (
	"context"
	"database/sql"
	"fmt"
	"regexp"
	"slices"
	"strings"
)

// Capture returns the Source for postgres-source.
func Capture() Source {
	return Source{Changes: true, Configure: func(c *Case) (map[string]string, []string) {
		p := map[string]string{
			"connector.class": "postgres-source", "database.hostname": "127.0.0.1", "database.port": fmt.Sprint(c.From.Port), "database.user": c.From.User,
			"database.dbname": c.From.Name, "topic.prefix": c.Name, "slot.name": c.Name, "table.include.list": `app\.t\d`, "poll.interval.ms": "100",
			"max.batch.size": pick(c.Random, []string{"3", "10", "2048"}), "tombstones.on.delete": pick(c.Random, []string{"true", "false"}),
		}
		if c.Random.IntN(2) == 0 || c.From.User != "postgres" {
			p["publication.autocreate.mode"] = "filtered"
		}
		if c.Random.IntN(2) == 0 && !c.Micros {
			p["time.precision.mode"] = "connect"
		}
		if c.NaN { // a Connect decimal cannot hold NaN
			p["decimal.handling.mode"] = "string"
		}
		var topics []string
		for _, t := range c.Tables {
			topics = append(topics, c.Name+".app."+t.Name)
		}
		return p, topics
	}}
}

// Binlog returns the Source for mysql-source.
func Binlog() Source {
	return Source{Changes: true, Configure: func(c *Case) (map[string]string, []string) {
		p := map[string]string{
			"connector.class": "mysql-source", "database.hostname": "127.0.0.1", "database.port": fmt.Sprint(c.From.Port), "database.user": c.From.User, "database.password": c.From.Password,
			"database.include.list": c.From.Name, "topic.prefix": c.Name, "poll.interval.ms": "100", "bigint.unsigned.handling.mode": "precise",
			"max.batch.size": pick(c.Random, []string{"3", "10", "2048"}), "tombstones.on.delete": pick(c.Random, []string{"true", "false"}),
			"snapshot.locking.mode": pick(c.Random, []string{"minimal", "none"}),
		}
		if c.Random.IntN(2) == 0 && !c.Micros {
			p["time.precision.mode"] = "connect"
		}
		var topics []string
		for _, t := range c.Tables {
			topics = append(topics, c.Name+"."+c.From.Name+"."+t.Name)
		}
		return p, topics
	}}
}

// Polling returns the Source for sql-source.
func Polling() Source {
	return Source{Configure: func(c *Case) (map[string]string, []string) {
		p := connection("sql-source", c.From)
		p["mode"] = pick(c.Random, []string{"timestamp", "timestamp+incrementing", "timestamp+incrementing"})
		p["incrementing.column.name"], p["timestamp.column.name"] = RowColumn, TimeColumn
		p["table.whitelist"], p["topic.prefix"] = c.Tables[0].Name, c.Name+"_"
		p["poll.interval.ms"], p["batch.max.rows"] = "150", pick(c.Random, []string{"1", "7", "100"})
		if c.AppendOnly {
			p["mode"] = "incrementing"
		}
		if c.Micros {
			p["timestamp.granularity"], p["time.mapping"] = "micros_long", "micros"
		}
		if c.NaN {
			p["numeric.mapping"] = "text"
		}
		return p, []string{c.Name + "_" + c.Tables[0].Name}
	}}
}

func connection(class string, db Database) map[string]string {
	return map[string]string{"connector.class": class, "connection.url": db.URL, "connection.user": db.User, "connection.password": db.Password}
}

// SQLSink returns the Sink for sql-sink. It writes to Case.To. Half of the seeds create the tables
// with the source's types, and the other half let the connector create them.
func SQLSink() Sink { return Sink{Configure: configureSQL, Compare: compareSQL} }

func configureSQL(ctx context.Context, c *Case) (map[string]string, error) {
	p := connection("io.debezium.connector.jdbc.JdbcSinkConnector", c.To)
	p["insert.mode"], p["schema.evolution"], p["batch.size"] = "upsert", "basic", pick(c.Random, []string{"2", "3000"})
	p["pk.mode"], p["delete.enabled"], p["retry.backoff.ms"] = "record_key", "true", "100"
	bySource, prepared := c.Changes && c.Random.IntN(4) == 0, c.Random.IntN(2) == 0
	for i, t := range c.Tables {
		if t.Copy = strings.ReplaceAll(c.Topics[i], ".", "_"); bySource {
			t.Copy, p["table.name.format"] = t.Name, "${source.schema}.${source.table}"
			if c.Engine.name == "mysql" { // MySQL has no schemas
				p["table.name.format"] = "${source.table}"
			}
		}
		if !c.Changes {
			var names []string
			for _, column := range t.Columns[:t.Keys] {
				names = append(names, column.Name)
			}
			p["pk.mode"], p["delete.enabled"], p["pk.fields"] = "record_value", "false", strings.Join(names, ",")
		}
		if (prepared || c.constrained) && !t.alternateKey {
			columns, keys := c.definitions(t, false)
			if c.constrained {
				columns += fmt.Sprintf(", UNIQUE (%[1]s), FOREIGN KEY (%[2]s) REFERENCES %[3]s (%[1]s)", RowColumn,
					parentColumn, t.Copy)
			}
			text := fmt.Sprintf("CREATE TABLE %s (%s, PRIMARY KEY (%s))", t.Copy, columns, keys)
			c.note("-- in the destination: " + text)
			if _, err := c.To.ExecContext(ctx, text); err != nil {
				return nil, err
			}
		}
	}
	return p, nil
}

var missingTable = regexp.MustCompile(`SQLSTATE 42P01|Error 1146`)

func compareSQL(ctx context.Context, c *Case, t *Table) error {
	got, err := c.Rows(ctx, c.To, t.Copy, t)
	if err != nil && !missingTable.MatchString(err.Error()) { // the sink creates a table for its first row
		return err
	}
	want, err := c.Rows(ctx, c.From, t.Name, t)
	if err != nil {
		return err
	}
	surplus := map[string]bool{}
	for _, row := range got {
		surplus[strings.Join(row, ",")] = true
	}
	for _, row := range want {
		if !surplus[strings.Join(row, ",")] {
			return fmt.Errorf("%w; it has %d rows, want %d", describeMissing(t, row, got), len(got), len(want))
		}
	}
	if len(got) != len(want) {
		return fmt.Errorf("%w: it has %d rows, want %d", ErrSurplus, len(got), len(want))
	}
	return nil
}

// describeMissing describes a row that is not among the rows of a copy.
func describeMissing(t *Table, want []string, rows [][]string) error {
	for _, got := range rows {
		for i, column := range t.Columns {
			if got[t.Keys] == want[t.Keys] && got[i] != want[i] {
				return fmt.Errorf("row %s: column %s of the type %s has %.100s, want %.100s", want[t.Keys], column.Name, column.Type, got[i], want[i])
			}
		}
	}
	return fmt.Errorf("row %s is missing", want[t.Keys])
}

// Rows returns the columns of t from the named table, in the order of RowColumn. Each value is NULL
// or the quoted result of Engine.Text.
func (c *Case) Rows(ctx context.Context, db Database, table string, t *Table) (out [][]string, err error) {
	values, into, texts := make([]sql.NullString, len(t.Columns)), []any{}, []string{}
	for i, column := range t.Columns {
		into, texts = append(into, &values[i]), append(texts, fmt.Sprint(c.Engine.Text(column), " AS v", i))
	}
	rows, err := db.QueryContext(ctx, fmt.Sprintf("SELECT %s FROM %s ORDER BY %s", strings.Join(texts, ", "), table, RowColumn))
	if err != nil {
		return nil, err
	}
	defer rows.Close()
	for rows.Next() {
		if err := rows.Scan(into...); err != nil {
			return nil, err
		}
		row := slices.Repeat([]string{"NULL"}, len(values))
		for i, v := range values {
			if v.Valid {
				row[i] = fmt.Sprintf("%q", v.String)
			}
		}
		out = append(out, row)
	}
	return out, rows.Err()
}
