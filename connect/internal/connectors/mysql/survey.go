package mysql

import (
	"fmt"
	"regexp"
	"slices"
	"strings"
	"time"

	"github.com/moldau/moldau/connect/internal/connectors/internal/debezium"
	"github.com/moldau/moldau/connect/internal/connectors/mysql/binlog"
	"github.com/moldau/moldau/connect/internal/connectors/mysql/ddl"
)

// The interval between surveys is a multiple of their duration, which limits the load that they put
// on a server with many tables.
const (
	surveyIntervalMin = 2 * time.Second
	surveyIntervalMax = 5 * time.Minute
	surveyFactor      = 200
)

// surveyState is the state of the periodic search for tables that are not fully captured.
type surveyState struct {
	due time.Time
	// unknown lists the captured tables that were in the catalog and not in the history when the binlog
	// ended at until. The stream may still create them.
	unknown []ddl.Name
	until   binlog.Position
	// cascades caches whether a delete from another table changes a table. DDL removes the entry.
	cascades map[ddl.Name]bool
}

// watch surveys the server when that is due, and takes on the tables that the last survey has found.
func (s *source) watch() error {
	v := &s.surveyed
	if len(v.unknown) > 0 && s.reached(v.until) {
		for _, name := range v.unknown {
			if _, exists := s.history.lookup(name); !exists && !isMissing(s.probe(name)) {
				s.history.reset(name, nil, s.at)
				s.join(name, "was hidden from the connector or replaced")
			}
		}
		v.unknown = nil
	}
	if s.Now().Before(v.due) {
		return nil
	}
	return s.survey()
}

// probe returns the error of a query on a table.
func (s *source) probe(name ddl.Name) error {
	return s.server.Exec("SELECT 1 FROM " + name.Quoted() + " LIMIT 0")
}

// survey reports what keeps the connector from capturing the tables that the user lists.
func (s *source) survey() error {
	began, v := s.Now(), &s.surveyed
	if err := s.server.readVariables(); err != nil {
		return err
	}
	var found debezium.Findings
	s.inspectLogging(&found)
	tables, err := s.server.listTables(s.filter.captures)
	if err == nil {
		err = s.inspectCoverage(&found, tables)
	}
	if err == nil {
		err = s.inspectCascades(&found, tables)
	}
	if err != nil {
		return err
	}
	s.coverage.Report(found.Status)
	if len(v.unknown) == 0 && streams(s.Config) {
		for _, o := range tables {
			if _, exists := s.history.lookup(o.name); !exists {
				v.unknown = append(v.unknown, o.name)
			}
		}
		v.until, err = s.server.end()
		if err != nil {
			return err
		}
	}
	s.reviewDatabases()
	v.due = s.Now().Add(min(max(surveyFactor*s.Now().Sub(began), surveyIntervalMin), surveyIntervalMax))
	return nil
}

// cascadingDelete matches a foreign key with such an action in the result of SHOW CREATE TABLE.
var cascadingDelete = regexp.MustCompile(`(?m)^ *CONSTRAINT .* FOREIGN KEY .* ON DELETE (CASCADE|SET NULL)`)

// missesCascades reports whether the stream lacks the changes that foreign keys make.
func (s *source) missesCascades() bool {
	return streams(s.Config) && (s.server.mariaDB || !s.server.atLeast(9, 6))
}

// inspectCascades reports the tables that a delete from another table changes without events.
func (s *source) inspectCascades(f *debezium.Findings, tables []object) error {
	if !s.missesCascades() || s.skipped['d'] {
		return nil
	}
	found := map[ddl.Name]bool{}
	for _, o := range tables {
		cascades, known := s.surveyed.cascades[o.name]
		if !known {
			row, err := s.server.QueryRow("SHOW CREATE TABLE "+o.name.Quoted(), 2)
			if isMissing(err) || isDenied(err) {
				continue
			} else if err != nil {
				return s.server.tableError(o.name, err)
			}
			cascades = cascadingDelete.MatchString(row[1])
		}
		found[o.name] = cascades
		if cascades {
			f.Omit("table.include.list", "a foreign key of %s has an ON DELETE action, whose changes the server does not log: apply the action in the consumers, or move it to the application", o.name)
		}
	}
	s.surveyed.cascades = found
	return nil
}

// reviewDatabases repairs the databases that the server did not log for a while.
func (s *source) reviewDatabases() {
	names := s.history.names()
	for _, database := range names {
		if database.Table != "" || !s.filter.captures(database) {
			continue
		}
		if !s.server.logs(database.Database) {
			s.coverage.Leave(database.String())
		} else if s.coverage.Rejoin(database.String()) {
			s.repair("the server did not log the changes of the database "+database.Database+" for a while", func(name ddl.Name) bool { return name.Database == database.Database })
		}
	}
}

// inspectCoverage reports the tables that the server does not log, and the listed tables and databases
// that the connector does not find. tables holds the captured tables that the user can see.
func (s *source) inspectCoverage(f *debezium.Findings, tables []object) error {
	known := s.history.names() // the stream needs no privilege for these
	for _, o := range tables {
		known = append(known, o.name)
	}
	if streams(s.Config) {
		if _, err := s.server.end(); err != nil { // reads the filters
			return err
		}
	}
	slices.SortFunc(known, ddl.Name.Compare)
	for _, name := range slices.Compact(known) {
		if name.Table != "" && s.filter.captures(name) && !s.server.logs(name.Database) {
			f.Omit("database.hostname", "the changes of %s are not captured, because the server does not log its database: change binlog_do_db or binlog_ignore_db, or exclude the table", name)
		}
	}
	for _, full := range debezium.Literals(s.Config.List("table.include.list")) {
		database, table, _ := strings.Cut(full, ".")
		name := s.server.name(database, table)
		if table == "" {
			f.Omit("table.include.list", "the entry %s of table.include.list matches no table: use the form database.table", full)
		} else if !strings.Contains(table, ".") && !s.filter.database(database) {
			f.Omit("table.include.list", "the table %s is not captured, because its database is excluded: check database.include.list and database.exclude.list", full)
		}
		if table == "" || !s.filter.captures(name) || slices.ContainsFunc(known, func(n ddl.Name) bool { return strings.EqualFold(n.String(), full) }) {
			continue
		}
		switch err := s.probe(name); {
		case isDenied(err):
			f.Omit("database.user", "%v", s.server.tableError(name, err))
		case isMissing(err):
			f.Omit("table.include.list", "the table %s does not exist: create it, or remove it from table.include.list", name)
		case err == nil:
			f.Omit("table.include.list", "%s is not a base table, so it has no changes in the binlog: capture its base tables, or poll it with sql-source", name)
		default:
			return s.server.tableError(name, err)
		}
	}
	return s.inspectDatabases(f)
}

// inspectDatabases reports the listed databases that the user cannot see.
func (s *source) inspectDatabases(f *debezium.Findings) error {
	listed := debezium.Literals(s.Config.List("database.include.list"))
	if len(listed) == 0 {
		return nil
	}
	visible, err := s.server.Query("SHOW DATABASES")
	for _, database := range listed {
		_, followed := s.history.lookup(s.server.name(database, ""))
		if err == nil && !followed && !slices.ContainsFunc(visible, func(row []string) bool { return strings.EqualFold(row[0], database) }) {
			f.Omit("database.include.list", "the database %s does not exist, or the user may not read it: GRANT SELECT ON %s.* TO %s", database, ddl.Quote(database), ddl.Quote(s.connection.User))
		}
	}
	if isDenied(err) { // skip_show_database
		return nil
	}
	return err
}

// join takes on a table whose rows the stream does not contain. It records a gap with a cause if the
// connector has captured that name before.
func (s *source) join(name ddl.Name, cause string) {
	switch {
	case name.Table == "" || !s.filter.captures(name):
	case s.coverage.Rejoin(name.String()):
		s.coverage.Repair(name.String(), cause, s.snapshots(name))
	case s.snapshots(name):
		s.incremental.Add(debezium.Job{Table: name.String()})
	}
}

// repair records a gap in the captured tables that satisfy a condition, and queues their snapshots.
func (s *source) repair(cause string, condition func(ddl.Name) bool) {
	repaired := true
	for _, name := range s.history.names() {
		if name.Table == "" || !s.filter.captures(name) || !condition(name) {
			continue
		}
		if s.snapshots(name) {
			s.incremental.Add(debezium.Job{Table: name.String()})
		} else {
			repaired = false
		}
	}
	s.coverage.Gap(cause, repaired)
}

func (s *source) repairAll(cause string) { s.repair(cause, func(ddl.Name) bool { return true }) }

// checkAltered handles DDL that has changed the record key or the values of a table's rows. The binlog has
// no events for those rows.
func (s *source) checkAltered(name ddl.Name, old, t *ddl.Table) {
	key := s.filter.recordKey(name, old)
	if !slices.Equal(key, s.filter.recordKey(name, t)) {
		s.checkKey(name, key, t)
		return
	}
	for _, column := range key {
		if s.retyped(name, &old.Columns[old.Column(column)], &t.Columns[t.Column(column)]) {
			s.coverage.Repair(name.String(), "has a new type in its record key", s.snapshots(name))
			return
		}
	}
	column := s.rewrittenColumn(name, old, t)
	switch {
	case column == "":
	case key != nil && s.snapshots(name):
		s.Logger.Warn("taking a snapshot of a table, because ALTER TABLE may have changed the values of a column", "table", name.String(), "column", column)
		s.incremental.Add(debezium.Job{Table: name.String()})
	default: // without a key, a snapshot would only duplicate the rows
		s.coverage.Repair(name.String(), "may have new values in the column "+column+" after ALTER TABLE", false)
	}
}

// retyped reports whether the field for a column has another type.
func (s *source) retyped(name ddl.Name, from, to *ddl.Column) bool {
	if familyOf(from) == integers && familyOf(to) == integers { // the width changes no value
		return false
	}
	before, _ := s.typeOf(name, from)
	now, _ := s.typeOf(name, to)
	return before != nil && now != nil && (before.Type != now.Type || before.Name != now.Name || before.Parameters["scale"] != now.Parameters["scale"])
}

// rewrittenColumn returns a column whose values the server has converted, rounded or computed, or "".
func (s *source) rewrittenColumn(name ddl.Name, old, t *ddl.Table) string {
	for i := range t.Columns {
		to := &t.Columns[i]
		at := old.Column(to.Name)
		if at < 0 && i < len(old.Columns) && t.Column(old.Columns[i].Name) < 0 { // renamed
			at = i
		}
		if at < 0 && (to.AutoIncrement || to.Default != nil && to.Default.Kind == ddl.Computed) {
			return to.Name
		}
		if at >= 0 && (s.retyped(name, &old.Columns[at], to) || to.Rounds(&old.Columns[at])) {
			return to.Name
		}
	}
	return ""
}

// checkKey records a gap if the record key of a table has changed. old is the previous key.
func (s *source) checkKey(name ddl.Name, old []string, t *ddl.Table) {
	if key := s.filter.recordKey(name, t); !slices.Equal(key, old) {
		cause := fmt.Sprintf("has the record key (%s) instead of (%s)", strings.Join(key, ", "), strings.Join(old, ", "))
		if key == nil { // a snapshot would only duplicate the rows
			s.coverage.Gap("table "+name.String()+" "+cause, true)
		} else {
			s.coverage.Repair(name.String(), cause, s.snapshots(name))
		}
	}
}
