package postgres

import (
	"context"
	"fmt"
	"slices"
	"strings"

	"github.com/moldau/moldau/connect/internal/connectors/internal/debezium"
	"github.com/moldau/moldau/connect/sdk"
)

// snapshot is the initial snapshot. It reads the existing rows of the tables in key order, so that
// it can resume after a crash.
type snapshot struct {
	*source
	tables  []*table
	reader  *reader        // reads tables[0]; nil before its first query
	resumed map[string]any // the offset within tables[0] to resume from, or nil
	held    sdk.Record     // the last row, held until it is known whether it ends its table; unset if Topic is empty
	first   bool
	started bool           // the offset of the start has been returned, or is not needed
	opened  bool           // the next row is the first of its table
	current map[string]any // the offset of the last row

	truncates bool // the topics have the rows of a lost history
	replaces  bool // the topics may have the rows of an earlier snapshot
	overlaps  bool // the transaction may see changes that the stream will deliver
}

// newSnapshot starts a transaction. exported names the snapshot taken when the slot was created,
// which is available only on the slot's first connection.
func (s *source) newSnapshot(ctx context.Context, exported string, stored map[string]any) (*snapshot, error) {
	p := &snapshot{source: s, tables: s.layout.captured, first: stored["table"] == nil, started: stored != nil || !streams(s.Config)}
	p.truncates = (s.abandoned != nil || stored[debezium.TruncatesName] == true) && s.coverage.Truncates()
	p.replaces = (stored == nil || !streams(s.Config)) && !p.truncates && s.coverage.Truncates()
	p.overlaps = exported == "" && streams(s.Config)
	begin := beginRead
	if exported != "" {
		begin += "; SET TRANSACTION SNAPSHOT " + literal(exported)
	}
	if _, err := query(ctx, s.queries, begin); err != nil {
		return nil, err
	}
	if debezium.InSnapshot(stored) {
		if i := slices.IndexFunc(p.tables, func(t *table) bool { return t.full() == stored["table"] }); i >= 0 {
			p.tables, p.resumed = p.tables[i:], stored
		}
		s.Logger.Info("resuming the snapshot", "table", stored["table"])
	}
	if exported != "" {
		return p, nil
	}
	return p, s.coverQuery(ctx)
}

// replace returns the truncate events for the topics that have the rows of an earlier snapshot, as after a reset of the
// offsets. They precede the first offset, so a kill repeats them.
func (p *snapshot) replace(ctx context.Context) (out []sdk.Record, err error) {
	if !p.replaces {
		return nil, nil
	}
	p.replaces = false
	resumes := p.Offset(p.partition) != nil
	for _, t := range p.tables {
		if p.postpones(t) || (resumes && p.filter.recordKey(t) != nil) {
			continue
		}
		topic := debezium.Topic(p.Config, t.Space, t.Name)
		out, err = debezium.AppendReplacement(ctx, p.Task, out, topic, func() ([]sdk.Record, error) {
			return p.truncateOf(ctx, t)
		})
		if err != nil {
			return nil, err
		}
	}
	if resumes {
		return out, nil
	}
	present := map[string]bool{}
	for _, t := range p.layout.tables {
		present[debezium.Topic(p.Config, t.Space, t.Name)] = true
	}
	return debezium.AppendRemoved(ctx, p.Task, out, present, func(space, name string) ([]sdk.Record, error) {
		if !p.filter.table(space, name) {
			return nil, nil
		}
		relation, err := p.newRelation(ctx, 0, space, name, nil, nil)
		if err != nil {
			return nil, err
		}
		return []sdk.Record{p.ownTruncate(relation)}, nil
	})
}

// truncateOf returns the truncate event for a table, or nothing if the table has been dropped.
func (p *snapshot) truncateOf(ctx context.Context, t *table) ([]sdk.Record, error) {
	relation, err := p.snapshotRelation(ctx, t)
	if relation == nil {
		return nil, err
	}
	return []sdk.Record{p.ownTruncate(relation)}, nil
}

// postpones reports whether a table waits for the stream, which would otherwise repeat rows that have no key.
func (p *snapshot) postpones(t *table) bool {
	return p.overlaps && p.filter.recordKey(t) == nil && p.coverage.Reloads(t.full())
}

// start returns the offset of a new position once. The worker stores it with the horizon, before the
// rows, so that a kill hides neither their history nor a gap.
func (p *snapshot) start() []sdk.Record {
	if p.started {
		return nil
	}
	p.started = true
	r := p.checkpoint()
	r.SourceOffset["snapshot"] = "initial"
	if p.abandoned != nil {
		r.SourceOffset[debezium.TruncatesName] = true
	}
	return []sdk.Record{r}
}

// next returns the next rows, or none when all rows have been read.
func (p *snapshot) next(ctx context.Context) (out []sdk.Record, err error) {
	for i := 0; p.truncates && i < len(p.tables); i++ {
		event, err := p.truncateOf(ctx, p.tables[i])
		if err != nil {
			return nil, err
		}
		out = append(out, event...)
	}
	p.truncates = false
	for len(out) == 0 && len(p.tables) > 0 {
		if p.reader == nil {
			if err := p.openTable(ctx); err != nil {
				return nil, err
			}
		}
		if p.reader == nil {
			p.tables = p.tables[1:]
		} else if out, err = p.read(ctx); err != nil {
			return nil, err
		}
	}
	if len(out) > 0 || p.queries.TxStatus() == 'I' {
		return out, nil
	}
	if _, err := query(ctx, p.queries, "COMMIT"); err != nil {
		return nil, err
	}
	if p.held.Topic != "" { // the last row; streaming continues from here
		p.held.SourceOffset = p.offset()
		p.mark("last")
		out, p.held = append(out, p.held), sdk.Record{}
	}
	return out, nil
}

// read runs one query on the current table.
func (p *snapshot) read(ctx context.Context) ([]sdk.Record, error) {
	rows, err := p.reader.next(ctx)
	if err != nil {
		return nil, err
	}
	out := make([]sdk.Record, 0, len(rows))
	for i, row := range rows {
		r, err := p.record(row, i%offsetEvery == 0 || i >= len(rows)-2) // the last row is held, so the row before it ends this batch
		if err != nil {
			if err = p.Reject(ctx, sdk.Record{Topic: p.reader.relation.topic}, err); err != nil {
				return nil, err
			}
			continue
		}
		if p.held.Topic != "" {
			out = append(out, p.held)
		}
		p.held = r
	}
	if len(rows) < p.reader.size {
		if p.held.Topic != "" && !p.opened {
			p.mark("last_in_data_collection")
		}
		p.reader, p.tables = nil, p.tables[1:]
	}
	return out, nil
}

// mark sets the snapshot marker of the held row. The marker "first" is only replaced by "last".
func (p *snapshot) mark(where string) {
	if from := p.held.Value.Value.(*sdk.Struct).Values[2].(*sdk.Struct); where == "last" || from.Get("snapshot") != "first" {
		from.Set("snapshot", where)
	}
}

// openTable creates the reader for the next table, unless the table has been dropped.
func (p *snapshot) openTable(ctx context.Context) (err error) {
	t, resumed := p.tables[0], p.resumed
	p.resumed = nil
	if err := p.lock(ctx, t); err != nil {
		return err
	}
	if p.postpones(t) {
		p.coverage.Join(t.full(), true)
		return nil
	}
	if p.reader, err = p.newReader(ctx, t, "", p.Config.Number("snapshot.fetch.size")); p.reader == nil {
		return err
	}
	p.reader.resume(debezium.StringList(resumed, "key"), debezium.StringList(resumed, "key_columns"))
	p.opened = true
	p.Logger.Info("snapshot", "table", t.full())
	return nil
}

// lock prevents a rewrite of a table while it is read. A table that was rewritten after the
// transaction began appears empty to it. In that case the snapshot continues in a new transaction,
// as it does after a restart.
func (p *snapshot) lock(ctx context.Context, t *table) error {
	defer p.coverage.Blocked("the snapshot of " + t.full() + " is waiting: another session has locked the table")()
	rows, err := query(ctx, p.queries, fmt.Sprintf(`LOCK TABLE %s IN ACCESS SHARE MODE;
		SELECT FROM pg_class WHERE oid IN (%s) AND relfilenode <> coalesce(pg_relation_filenode(oid), 0)`, t.source(), oidList(t)))
	if err != nil || len(rows) == 0 {
		return err
	}
	if _, err := query(ctx, p.queries, "COMMIT; "+beginRead+"; LOCK TABLE "+t.source()+" IN ACCESS SHARE MODE"); err != nil {
		return err
	}
	p.overlaps = streams(p.Config)
	return p.coverQuery(ctx)
}

// oidList formats the OIDs of a table and its partitions for a statement.
func oidList(t *table) string {
	parts := []string{fmt.Sprint(t.OID)}
	for _, leaf := range t.leaves() {
		parts = append(parts, fmt.Sprint(leaf.OID))
	}
	return strings.Join(parts, ",")
}

// offsetEvery is the number of rows that share the offset of the first of them. An offset costs as
// much to build as a row.
const offsetEvery = 64

// record builds the event for a row. If exact is set, the record gets its own offset.
func (p *snapshot) record(values [][]byte, exact bool) (sdk.Record, error) {
	relation := p.reader.relation
	row, err := p.parseRow(relation, values)
	if err != nil {
		return sdk.Record{}, err
	}
	where := any("true")
	switch {
	case p.first:
		where = "first"
	case p.opened:
		where = "first_in_data_collection"
	}
	if exact || p.opened {
		p.current = p.offset()
		p.current["snapshot"], p.current["table"] = "initial", relation.full()
		if relation.key != nil {
			p.current["key"], p.current["key_columns"] = debezium.AnyList(p.reader.keyOf(values)), debezium.AnyList(relation.names(relation.key))
		}
	}
	p.first, p.opened = false, false
	r := p.event(relation, "r", tuple{}, row, where)
	r.SourcePartition, r.SourceOffset = p.partition, p.current
	return r, nil
}
