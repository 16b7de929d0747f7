package sql

import (
	"context"
	"database/sql"
	"fmt"
	"maps"
	"math"
	"slices"
	"strings"

	"github.com/moldau/moldau/connect/sdk"
	"github.com/moldau/moldau/internal/security/secprops"
)

// unavailableKey is the property that holds the placeholder for a value that is not in the source's
// log, such as an unchanged TOAST value of PostgreSQL.
const unavailableKey = "unavailable.value.placeholder"

// flatKey is the property that is enabled for the Debezium sink's class.
const flatKey = "table.name.flat"

const timeoutKey = "query.timeout.ms"

// Sink returns the connector that writes records to tables.
func Sink() *sdk.Connector {
	return &sdk.Connector{
		Name: "sql-sink", Classes: []string{"io.confluent.connect.jdbc.JdbcSinkConnector", "io.aiven.connect.jdbc.JdbcSinkConnector", "io.debezium.connector.jdbc.JdbcSinkConnector"}, Kind: sdk.Sink,
		Paths: paths,
		About: "writes records to PostgreSQL, MariaDB, MySQL or SQLite tables",
		Config: append(connectionKeys(),
			sdk.Key{Name: "insert.mode", Default: "insert", OneOf: []string{"insert", "upsert", "update"}, Group: "Writes", Doc: "How to write rows. With upsert, a row is inserted or replaces the row with the same key."},
			sdk.Key{Name: "batch.size", Type: sdk.Number, Default: "3000", Min: 1, Max: 1_000_000, Group: "Writes", Doc: "The maximum number of rows per statement."},
			sdk.Key{Name: "delete.enabled", Type: sdk.Bool, Group: "Writes",
				Doc: "Whether a tombstone or a delete event deletes the row. Requires pk.mode=record_key. " +
					"By default, the sink rejects such a record."},
			sdk.Key{Name: roundingKey, Type: sdk.Bool, Default: "false", Group: "Writes", Doc: "Whether to round a number or time that a column cannot hold exactly. By default, the record is rejected."},
			sdk.Key{Name: collisionsKey, Default: "reject", OneOf: []string{"reject", "merge"}, Group: "Writes", Doc: "How to handle a key that the table's collation treats as equal to a different key, such as ab and AB."},
			sdk.Key{Name: "replace.null.with.default", Type: sdk.Bool, Default: "false", Group: "Writes", Doc: "Whether to replace null in an optional field with the field's default value."},
			sdk.Key{Name: unavailableKey, Default: "__debezium_unavailable_value", Group: "Writes", Doc: "The source's placeholder for an unchanged TOAST value. A column that receives the placeholder keeps its value."},
			sdk.Key{Name: "table.name.format", Also: []string{"collection.name.format"}, Default: "${topic}", Group: "Tables", Doc: "The table to write to. ${topic} is replaced with the record's topic. ${source.table}, ${source.schema} and similar placeholders are replaced with fields of a change event's source block."},
			sdk.Key{Name: "pk.mode", Also: []string{"primary.key.mode"}, Default: "none", OneOf: []string{"none", "kafka", "record_key", "record_value"}, Group: "Tables", Doc: "The source of the primary key: none, kafka (topic, partition and offset), record_key or record_value."},
			sdk.Key{Name: "pk.fields", Also: []string{"primary.key.fields"}, Type: sdk.List, Group: "Tables", Doc: "The names of the primary key fields. By default all fields of the key or value are used. For a primitive key, the name of its column."},
			sdk.Key{Name: "fields.whitelist", Also: []string{"field.include.list"}, Type: sdk.List, Group: "Tables", Doc: "The value fields to write. By default all fields are written."},
			sdk.Key{Name: "field.exclude.list", Type: sdk.List, Check: secprops.CheckHiddenNames, Group: "Tables", Doc: "The value fields to omit, in the form field or topic:field."},
			sdk.Key{Name: "auto.create", Type: sdk.Bool, Default: "false", Group: "Tables", Doc: "Whether to create missing tables."},
			sdk.Key{Name: "auto.evolve", Type: sdk.Bool, Default: "false", Group: "Tables", Doc: "Whether to add missing columns."},
			sdk.Key{Name: "schema.evolution", Default: "none", OneOf: []string{"none", "basic"}, Group: "Tables", Doc: "Debezium's equivalent of auto.create and auto.evolve. With basic, the connector creates tables and adds columns."},
			sdk.Key{Name: flatKey, Type: sdk.Bool, Default: "false", Group: "Tables", Doc: "Whether to map a topic such as shop.public.orders to the table shop_public_orders, as the Debezium sink does. Names with one dot are treated as schema.table."},
			sdk.Key{Name: "max.retries", Also: []string{"flush.max.retries"}, Type: sdk.Number, Default: "10", Group: "Retries", Doc: "The maximum number of times to retry a transaction after a retriable error."},
			sdk.Key{Name: timeoutKey, Type: sdk.Number, Default: "300000", Min: 1, Max: 1<<31 - 1, Group: "Retries", Doc: "The maximum duration of a transaction, in milliseconds. A transaction that takes longer is retried in smaller parts."},
			sdk.Key{Name: "retry.backoff.ms", Also: []string{"flush.retry.delay.ms"}, Type: sdk.Number, Default: "3000", Group: "Retries", Doc: "The time to wait before a retry, in milliseconds."},
		),
		NoEffect: append(slices.Clone(noEffect), "use.reduction.buffer", "dialect.postgres.postgis.schema", "dialect.sqlserver.identity.insert", "connection.restart.on.errors"),
		Always:   map[string]string{"table.types": "TABLE", "quote.sql.identifiers": "always", "sql.quote.identifiers": "true", "table.name.normalize": "false", "quote.identifiers": "true"},
		Adapt: func(class string, values map[string]string) {
			if strings.Contains(class, "debezium") {
				values[flatKey] = "true"
			}
		},
		Check: func(ctx context.Context, c *sdk.Config) (wrong []sdk.Problem) {
			if c.Bool("delete.enabled") && c.Lower("pk.mode") != "record_key" {
				wrong = append(wrong, sdk.Problem{Key: "delete.enabled", Text: "Delete support requires pk.mode=record_key"})
			}
			if c.Lower("insert.mode") != "insert" && c.Lower("pk.mode") == "none" {
				wrong = append(wrong, sdk.Problem{Key: "pk.mode", Text: fmt.Sprintf("insert.mode=%s requires a primary key: set pk.mode to record_key or record_value", c.Lower("insert.mode"))})
			}
			return slices.Concat(wrong, formatProblems(c), check(ctx, c))
		},
		Copy: copyOf, OpenSink: openSink,
	}
}

func copyOf(c *sdk.Config, topic string) sdk.Copy {
	name, err := tableName(c, topic, nil)
	bySource := err != nil // only a change event has the source block
	var nameOf func(any) string
	if bySource {
		name = strings.ReplaceAll(c.Text(formatKey), "${topic}", topic)
		nameOf = func(value any) string {
			event, _ := value.(*sdk.Struct)
			if event == nil {
				return ""
			}
			source, _ := event.Get("source").(*sdk.Struct)
			table, _ := tableName(c, topic, source) // Put reports the error
			return table
		}
	}
	return sdk.Copy{
		Mode: sdk.CopyModeOf(c.Lower("insert.mode") != "insert", c.Bool("delete.enabled")),
		Name: name, NameOf: nameOf, Server: c.Text("connection.url"), Truncates: true, IgnoresTombstones: bySource,
		AppliesSuperseded: true,
	}
}

// statementBytes limits the arguments of a statement with several rows. packetMax is the largest
// statement that PostgreSQL and SQLite accept, and packetReserve is the space for its header.
const statementBytes, packetMax, packetReserve = 16 << 20, 1_000_000_000, 64

// options holds the properties that apply to each record.
type options struct {
	mode, keyMode, placeholder    string
	keyFields, included, excluded []string
	statementRowsMax              int
	deletes, replacesNull         bool
	bySource                      bool // the source block of a change event names the table
	exactKeys                     bool // keys that only a collation treats as equal must not be merged
}

func optionsOf(c *sdk.Config) options {
	return options{
		mode: c.Lower("insert.mode"), keyMode: c.Lower("pk.mode"), placeholder: c.Text(unavailableKey),
		keyFields: c.List("pk.fields"), included: c.List("fields.whitelist"), excluded: c.List("field.exclude.list"),
		statementRowsMax: int(c.Number("batch.size")), deletes: c.Bool("delete.enabled"),
		replacesNull: c.Bool("replace.null.with.default"),
		bySource:     strings.Contains(c.Text(formatKey), sourcePrefix), exactKeys: c.Lower(collisionsKey) == "reject",
	}
}

type sink struct {
	*sdk.Task
	*dialect
	options
	db                   *sql.DB
	encoder              encoder
	arena                arena
	epoch                int                        // changes when the layouts must be resolved again
	lastTopic, lastTable string                     // the last result of tableName
	packet               int                        // the server's limit for a statement; 0 until it is known
	rowsMax              int                        // the limit for a transaction
	tables               map[string]*target         // cleared after an error
	spellings            map[string]string          // SQLite: the table names, keyed by their lower case
	deleted              map[sdk.TopicPartition]any // the key of the previous record, if it was a delete event
	warned               map[string]bool            // the columns that have received the placeholder
}

func openSink(_ context.Context, t *sdk.Task) (sdk.SinkTask, error) {
	db, d, err := open(t.Config)
	if err != nil {
		return nil, err
	}
	db.SetMaxOpenConns(2)
	return &sink{
		Task: t, db: db, dialect: d, encoder: encoder{d, t.Config.Bool(roundingKey)}, options: optionsOf(t.Config), rowsMax: math.MaxInt,
		tables: map[string]*target{}, spellings: map[string]string{}, deleted: map[sdk.TopicPartition]any{}, warned: map[string]bool{},
	}, nil
}

func (s *sink) Put(ctx context.Context, records []sdk.Record) error {
	maps.DeleteFunc(s.tables, func(_ string, t *target) bool { return s.Now().Sub(t.readAt) > targetAge })
	rows := make([]*row, 0, len(records))
	s.arena.rows = slices.Grow(s.arena.rows, len(records))[:len(records)]
	defer s.arena.reset()
	for i := range records {
		r := &s.arena.rows[i]
		writes, err := s.fill(r, &records[i])
		if err != nil {
			if err := s.Reject(ctx, records[i], err); err != nil {
				if before := s.writeAll(ctx, rows); before != nil {
					return before
				}
				return sdk.Partly(i, err)
			}
			continue
		}
		if writes {
			r.index = i
			rows = append(rows, r)
		}
	}
	return s.writeAll(ctx, rows)
}

// writeAll writes rows and retries after retriable errors.
func (s *sink) writeAll(ctx context.Context, rows []*row) error {
	for try := int64(0); len(rows) > 0; {
		part := rows[:min(len(rows), s.rowsMax)]
		written, err := 0, s.VerifyWrites(ctx, try > 0)
		if err == nil {
			written, err = s.write(ctx, part)
		}
		if err == nil {
			rows, try = rows[len(part):], 0
			continue
		}
		s.forget()
		clear(s.deleted) // the worker delivers the remaining records again
		rows = rows[written:]
		err = sdk.Partly(rows[0].index, err)
		if !sdk.IsRetriable(err) || try >= s.Config.Number("max.retries") {
			return err
		}
		s.Logger.Warn("retrying after a database error", "error", err)
		s.Retrying(err)
		if !s.Sleep(ctx, s.Config.Millis("retry.backoff.ms")) {
			return sdk.Partly(rows[0].index, ctx.Err())
		}
		try++
	}
	return nil
}

// write writes rows in one transaction. If that fails, it finds the rows that cannot be written with
// smaller transactions. It returns the number of rows before the row that failed.
func (s *sink) write(ctx context.Context, rows []*row) (written int, err error) {
	for n, whole := len(rows), true; written < len(rows); whole = false {
		part := rows[written:min(written+n, len(rows))]
		err := s.transact(ctx, part, allChanges)
		mayReduce := whole && s.mode == "upsert" && len(part) > 1
		if err != nil && mayReduce && isConflict(err) && s.wasWritten(ctx, part) {
			err = s.transact(ctx, part, lastChanges)
		}
		switch {
		case err == nil:
			written, n = written+len(part), 2*len(part)
		case sdk.IsRetriable(err) || ctx.Err() != nil:
			return written, err
		case whole:
			s.forget() // a table may have been altered externally
			fallthrough
		case len(part) > 1:
			n = max(len(part)/4, 1)
		default:
			if err := s.reject(ctx, part[0], rows[written+1:], err); err != nil {
				return written, err
			}
			written, n = written+1, 1
		}
	}
	return written, nil
}

// reject handles the error of a transaction with one row. It returns nil if the sink can continue.
func (s *sink) reject(ctx context.Context, r *row, later []*row, err error) error {
	if isDuplicate(err) && s.mode == "insert" {
		there, unknown := s.repeated(ctx, r)
		if there {
			return nil
		}
		if sdk.IsRetriable(unknown) || unknown != nil && ctx.Err() != nil {
			return unknown
		}
	}
	if !isRowError(err) {
		return err
	}
	if r.superseded { // the delete that follows makes the table right
		return nil
	}
	if s.mode == "upsert" && isConflict(err) {
		if s.isReplaced(r, later) { // after a crash, older changes arrive again
			s.Skip(*r.record, "the change violates a constraint, and a later change of its key replaces it")
			return nil
		}
		err = rowError{fmt.Errorf("%w. %s", err, conflictRemedy)}
	}
	return s.Reject(ctx, *r.record, s.withWidening(r, err))
}

// transact writes rows in one transaction, within query.timeout.ms. It adapts rowsMax to that time,
// because a slow database would otherwise fail the same transaction indefinitely.
func (s *sink) transact(ctx context.Context, rows []*row, extent extent) error {
	began, timeout := s.Now(), s.Config.Millis(timeoutKey)
	limited, cancel := context.WithTimeout(ctx, timeout)
	defer cancel()
	err := s.commit(limited, rows, extent)
	if err != nil && limited.Err() != nil && ctx.Err() == nil {
		s.rowsMax = max(len(rows)/4, 1)
		return sdk.Retriable(fmt.Errorf("the database did not complete the transaction within %s", timeoutKey))
	}
	if err == nil && s.Now().Sub(began) < timeout/4 {
		s.rowsMax = max(s.rowsMax, 2*len(rows))
	}
	for _, r := range rows {
		if err == nil && r.skipped != "" {
			s.Skip(*r.record, r.skipped)
		}
	}
	return err
}

func (s *sink) commit(ctx context.Context, rows []*row, extent extent) error {
	if err := s.readPacket(ctx); err != nil {
		return err
	}
	s.epoch++
	clear(s.arena.cells)
	s.arena.cells = s.arena.cells[:0]
	bound := make([]*row, 0, len(rows))
	for _, r := range rows {
		err := s.resolve(ctx, r)
		if err == nil {
			err = s.bind(r)
		}
		if err != nil {
			return err
		}
		if r.target != nil { // otherwise the row deletes from a table that is yet to be created
			bound = append(bound, r)
		}
	}
	// If several rows fail, write repeats the failing row alone, so the first table is the one to explain.
	return s.withGrant(ctx, s.db, s.Config, rows[0].table, s.runSteps(ctx, s.plan(bound, extent)))
}

// readPacket determines the server's limit for a statement. MariaDB and MySQL close the connection
// if a statement exceeds the limit, which would look like a transient error.
func (s *sink) readPacket(ctx context.Context) error {
	switch {
	case s.packet > 0:
	case s.name == "mysql":
		return classify(s.db.QueryRowContext(ctx, "SELECT @@max_allowed_packet").Scan(&s.packet))
	default:
		s.packet = packetMax
	}
	return nil
}

// forget discards what the sink knows about the server and its tables.
func (s *sink) forget() {
	clear(s.tables)
	s.packet = 0
}

// Flush does nothing, because each Put commits its transaction.
func (s *sink) Flush(context.Context) (map[sdk.TopicPartition]int64, error) { return nil, nil }

func (s *sink) Close() error { return s.db.Close() }
