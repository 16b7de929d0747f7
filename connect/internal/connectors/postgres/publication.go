package postgres

import (
	"context"
	"errors"
	"fmt"
	"strings"

	"github.com/jackc/pgx/v5/pgconn"

	"github.com/moldau/moldau/connect/sdk"
)

// publication holds the options of a publication.
type publication struct {
	OID                              uint32
	Name                             string
	AllTables, ViaRoot, Owned        bool
	Insert, Update, Delete, Truncate bool
	Generated                        bool // stored generated columns are published
	Owner                            uint32
	Writer                           uint32 // the transaction that has last written the row of the publication
}

// membership describes how the publications contain a table.
type membership struct {
	Table       uint32
	Published   bool     // the publication reports changes under the table's name
	Direct      bool     // the publication lists the table, as opposed to its schema or all tables
	InsertsOnly bool     // the companion publication lists the table
	Listing     uint32   // the OID of the entry that lists the table or its schema, or 0
	RowFilter   string   // "" if all rows are published
	Listed      []string // the column list; nil if all columns are published
}

// companionName returns the name of the publication for the tables without a replica identity. The
// server rejects updates of such a table if any publication publishes them, so the companion
// publishes only inserts and truncates. The connector creates both publications together. The
// companion therefore also marks a publication that the connector maintains.
func companionName(publication string) string {
	const suffix, nameMax = "_inserts", 63
	return strings.ToValidUTF8(publication[:min(len(publication), nameMax-len(suffix))], "") + suffix
}

// readPublications queries the publications and their tables. Columns that only some versions have
// are read through JSON.
func (l *layout) readPublications(ctx context.Context, conn *pgconn.PgConn, main string) error {
	found, err := queryInto[publication](ctx, conn, fmt.Sprintf(`SELECT oid::int8 AS oid, pubname AS name, puballtables AS alltables, pubviaroot AS viaroot, pg_has_role(pubowner, 'USAGE') AS owned,
		pubowner::int8 AS owner, xmin::text::int8 AS writer,
		pubinsert AS insert, pubupdate AS update, pubdelete AS delete, pubtruncate AS truncate, to_json(p) ->> 'pubgencols' = 's' AS generated
		FROM pg_publication p WHERE pubname = %s OR pubname = %s AND NOT pubupdate AND NOT pubdelete`, literal(main), literal(companionName(main))))
	if err != nil {
		return err
	}
	for _, p := range found {
		if p.Name == companionName(main) {
			l.inserts = p
		} else {
			l.publication = p
		}
	}
	listed := func(publication string) string {
		return "SELECT r.* FROM pg_publication_rel r JOIN pg_publication p ON p.oid = r.prpubid WHERE p.pubname = " + literal(publication)
	}
	listing := "r.oid"
	if l.Version >= 150000 {
		listing = "coalesce(r.oid, (SELECT s.oid FROM pg_publication_namespace s JOIN pg_publication p ON p.oid = s.pnpubid WHERE s.pnnspid = n.oid AND p.pubname = " + literal(main) + "))"
	}
	members, err := queryInto[membership](ctx, conn, `SELECT c.oid::int8 AS "table", t.pubname IS NOT NULL AS published, r.oid IS NOT NULL AS direct, i.oid IS NOT NULL AS insertsonly,
		`+listing+`::int8 AS listing, to_json(t) ->> 'rowfilter' AS rowfilter, CASE WHEN to_json(r) ->> 'prattrs' IS NOT NULL THEN to_json(t) -> 'attnames' END AS listed
		FROM pg_class c JOIN pg_namespace n ON n.oid = c.relnamespace
		LEFT JOIN pg_publication_tables t ON t.pubname = `+literal(main)+` AND t.schemaname = n.nspname AND t.tablename = c.relname
		LEFT JOIN (`+listed(main)+`) r ON r.prrelid = c.oid LEFT JOIN (`+listed(companionName(main))+`) i ON i.prrelid = c.oid WHERE c.relkind IN ('r', 'p')`)
	for _, m := range members {
		if t := l.byOID[m.Table]; t != nil {
			m.InsertsOnly = m.InsertsOnly && l.inserts != nil
			t.membership = *m
		}
	}
	return err
}

// publicationNames returns the publications to stream from.
func (l *layout) publicationNames() []string {
	if l.inserts == nil {
		return []string{l.publication.Name}
	}
	return []string{l.publication.Name, l.inserts.Name}
}

// mayAlter reports whether the configuration and the privileges let the connector change the options
// of the publication, or create it.
func (l *layout) mayAlter(c *sdk.Config) bool {
	if l.publication == nil && !l.Creates || l.publication != nil && !l.publication.Owned {
		return false
	}
	return !l.Standby && c.Lower("publication.autocreate.mode") != "disabled"
}

// mayAdd reports whether the connector may add a table to the publications.
func (l *layout) mayAdd(c *sdk.Config, t *table) bool {
	if !l.mayAlter(c) || !t.Owned {
		return false
	}
	return l.publication == nil || l.inserts != nil && !l.publication.AllTables ||
		c.Lower("publication.autocreate.mode") == "filtered" && !l.publication.AllTables && (l.obstacle(t) == "" || !l.publication.Update && !l.publication.Delete)
}

// contains reports whether the publication contains a table, or will after the change to viaRoot.
func (l *layout) contains(t *table) bool {
	return t.Published || t.Direct && l.ancestor(t, func(a *table) bool { return a.Published }) == nil || l.needsRoot != nil && t.Kind == "p" && l.publication.AllTables
}

// alterations returns the statements that make the publications contain the captured tables. They
// never remove a table that another connector may read, unless the table makes the application's
// statements fail. A publication FOR ALL TABLES would break every present and future table without
// a replica identity, so the statements list the tables.
func (l *layout) alterations(c *sdk.Config) (statements []string) {
	if !l.mayAlter(c) {
		return nil
	}
	main, companion := name(c.Text("publication.name")), name(companionName(c.Text("publication.name")))
	options := fmt.Sprintf("publish_via_partition_root = %t", l.viaRoot)
	if l.Version >= 180000 && (l.publication == nil || l.inserts != nil) {
		options += ", publish_generated_columns = stored"
	}
	switch {
	case l.publication == nil:
		statements = append(statements, "CREATE PUBLICATION "+main+" WITH ("+options+")")
		if l.inserts == nil {
			statements = append(statements, "CREATE PUBLICATION "+companion+" WITH (publish = 'insert, truncate', "+options+")")
		}
	case l.needsRoot != nil, l.Version >= 180000 && l.inserts != nil && !l.publication.Generated:
		statements = append(statements, "ALTER PUBLICATION "+main+" SET ("+options+")")
		if l.inserts != nil {
			statements = append(statements, "ALTER PUBLICATION "+companion+" SET ("+options+")")
		}
	}
	var add, drop, addInserts, dropInserts []*table
	for _, t := range l.wanted() {
		switch insertsOnly := (l.publication == nil || l.inserts != nil) && l.obstacle(t) != ""; {
		case !l.mayAdd(c, t):
		case insertsOnly:
			drop, addInserts = appendIf(drop, t, t.Direct), appendIf(addInserts, t, !t.InsertsOnly)
		default:
			add, dropInserts = appendIf(add, t, !t.Direct && !l.contains(t)), appendIf(dropInserts, t, t.InsertsOnly)
		}
	}
	alter := func(publication, verb string, tables []*table) {
		if len(tables) > 0 {
			statements = append(statements, "ALTER PUBLICATION "+publication+" "+verb+" TABLE "+tableList(tables))
		}
	}
	alter(main, "ADD", add)
	alter(main, "DROP", drop)
	alter(companion, "ADD", addInserts)
	alter(companion, "DROP", dropInserts)
	return statements
}

func appendIf(tables []*table, t *table, condition bool) []*table {
	if condition {
		return append(tables, t)
	}
	return tables
}

// tableList formats tables for a publication statement, which would otherwise include the tables
// that inherit from them.
func tableList(tables []*table) string {
	var parts []string
	for _, t := range tables {
		if len(t.children) > 0 && t.Kind != "p" {
			parts = append(parts, "ONLY "+t.quoted())
		} else {
			parts = append(parts, t.quoted())
		}
	}
	return strings.Join(parts, ", ")
}

// errBusy reports that another session prevents a change to the publications for the moment.
var errBusy = errors.New("cannot change the publication because another session is changing it or one of its tables")

// publish runs the alterations that s.layout requires, and then surveys the database again.
func (s *source) publish(ctx context.Context) error {
	statements := s.layout.alterations(s.Config)
	if len(statements) == 0 {
		return nil
	}
	// The statements form one transaction. The timeout keeps the application's own statements from
	// queuing behind a lock request.
	_, err := query(ctx, s.queries, "SET LOCAL lock_timeout = '2s'; "+strings.Join(statements, "; "))
	switch errorCode(err) {
	case "55P03", "40P01", "42710", "23505", "42P01": // a lock timeout, a deadlock, a duplicate, or a dropped table
		return fmt.Errorf("%w: %v", errBusy, err)
	}
	if err != nil {
		return err
	}
	s.Logger.Info("changed the publication", "statements", strings.Join(statements, "; "))
	l, err := survey(ctx, s.queries, s.Config, &s.filter)
	if err == nil {
		s.layout = l
	}
	return err
}
