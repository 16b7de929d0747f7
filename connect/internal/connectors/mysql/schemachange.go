package mysql

import (
	"fmt"
	"regexp"
	"slices"
	"strings"

	"github.com/moldau/moldau/connect/internal/connectors/internal/debezium"
	"github.com/moldau/moldau/connect/internal/connectors/mysql/binlog"
	"github.com/moldau/moldau/connect/internal/connectors/mysql/ddl"
	"github.com/moldau/moldau/connect/sdk"
)

// statement applies a statement to the history, and emits its events.
func (s *source) statement(q query) error {
	steps := ddl.Parse(q.text, q.session)
	if !slices.ContainsFunc(steps, func(step ddl.Step) bool { return step.Op == ddl.Write }) {
		s.harmless = nil // the statement may define a trigger, a view or a routine
	}
	before, existed := map[ddl.Name]*ddl.Table{}, map[ddl.Name]bool{}
	for i := range steps {
		before[steps[i].Name], existed[steps[i].Name] = s.history.lookup(steps[i].Name)
	}
	for i := range steps {
		step := &steps[i]
		switch step.Op {
		case ddl.Write:
			if s.filter.captures(step.Name) && existed[step.Name] && !s.log.transaction.ignored {
				return s.reject(s.topic(step.Name), fmt.Errorf("a change to %s was logged as a statement and not as rows: set binlog_format=ROW for all sessions, skip the statement with errors.tolerance=all, and take an incremental snapshot of the table", step.Name))
			}
			err := s.indirectWrite(step.Name, q.text)
			if err != nil {
				return err
			}
			continue
		case ddl.Truncate:
			s.truncate(step.Name)
			continue
		case ddl.Drop:
			s.dropRows(step.Name)
			s.drop(step.Name)
		case ddl.Rename:
			s.leaveName(step, steps[i+1:])
			s.rename(step, before[step.Name])
		default:
			s.define(step)
		}
		s.cascades.forget(step)
		if step.MovesRows {
			s.rowsMoved(step, q.text)
		}
		if renamed := i+1 < len(steps) && step.Op == ddl.Alter; !renamed { // the Rename reports both steps
			s.announceStep(step, q.text)
		}
	}
	return nil
}

// rowsMoved handles a statement that adds or removes rows without row events.
func (s *source) rowsMoved(step *ddl.Step, statement string) {
	for _, name := range [...]ddl.Name{step.Name, step.Exchanged} {
		if name.Table == "" || !s.filter.captures(name) {
			continue
		}
		s.Logger.Warn("a statement adds or removes rows without events", "table", name.String(), "statement", statement)
		s.incremental.invalidate(name)
		if !step.DropsPartition {
			s.coverage.Repair(name.String(), "was changed by an ALTER TABLE that logs no rows")
		} else if !s.skipped['t'] { // otherwise the user does not want bulk deletes
			s.coverage.Repair(name.String(), "lost a partition")
		}
	}
}

// tracks reports whether the history follows an object. It also follows the other tables of a
// database that has captured tables, because online schema change tools rename them.
func (s *source) tracks(name ddl.Name) bool {
	if s.wants(name) || s.history.entries[name] != nil {
		return true
	}
	for other := range s.history.entries { //det:ok the result is a disjunction
		if other.Database == name.Database && other.Table != "" && name.Table != "" {
			return true
		}
	}
	return false
}

// record adds a version at the current statement.
func (s *source) record(name ddl.Name, t *ddl.Table, dropped bool) {
	l := &s.log
	at := binlog.Position{File: l.event.File, Pos: l.event.End}
	if g := l.transaction.gtid; g.Source != "" {
		at.GTIDs = binlog.Set{}
		at.GTIDs.Add(g)
	}
	s.history.add(name, version{From: positionFields(at), Table: t, Dropped: dropped})
	delete(l.tables, name)
	s.incremental.invalidate(name)
}

// define applies a Create or an Alter.
func (s *source) define(step *ddl.Step) {
	old, exists := s.history.lookup(step.Name)
	switch {
	case step.Op == ddl.Alter && !exists && !s.wants(step.Name), !s.tracks(step.Name), step.IfNotExists && exists:
		return
	case step.IfNotExists && !s.filter.captures(step.Name): // the table may exist without being tracked
		return
	case step.From != ddl.Name{}:
		old, _ = s.history.lookup(step.From)
	}
	database, _ := s.history.lookup(ddl.Name{Database: step.Name.Database})
	t, err := step.Apply(old, database)
	if err != nil && s.wants(step.Name) {
		s.Logger.Info("cannot follow a statement, so the definition will be taken from the catalog", "table", step.Name.String(), "error", err)
	}
	previous, _ := s.history.lookup(step.Name)
	if step.Op == ddl.Create && previous != nil && step.Name.Table != "" { // CREATE OR REPLACE
		s.dropRows(step.Name)
	}
	s.record(step.Name, t, false)
	switch name := step.Name; {
	case name.Table == "" || !s.filter.captures(name) || toolTable.MatchString(name.Table):
	case step.Op == ddl.Create:
		s.recreated(name, previous != nil)
	case previous != nil && t != nil:
		s.checkAltered(name, step, previous, t)
	case exists && step.ChangesColumns():
		s.coverage.Refresh(name.String(), "was changed by an ALTER TABLE that the connector cannot follow")
	}
}

// recreated handles a new table whose name may have been captured before. The stream has all of its rows.
func (s *source) recreated(name ddl.Name, replaces bool) {
	returned := s.coverage.Rejoin(name.String())
	switch {
	case s.skipped['t'] && (returned || replaces):
		s.coverage.Gap("table "+name.String()+" was dropped and created again", true)
	case returned: // after a swap, or a drop that 0.5.0 has read, the topic still has the former rows
		s.truncate(name)
	}
}

// dropRows emits a truncate event for a table, or for each table of a database, that is about to be dropped.
func (s *source) dropRows(dropped ddl.Name) {
	for _, name := range s.existing(dropped) {
		switch t, _ := s.history.lookup(name); {
		case name.Table == "" || !s.filter.captures(name) || toolTable.MatchString(name.Table):
		case s.skipped['t'], t == nil: // without a definition, the key is not known, and the table may not exist
			s.coverage.Leave(name.String())
			s.Logger.Warn("a table was dropped, and its topic retains its rows", "table", name.String())
		default:
			s.truncate(name)
		}
	}
}

// existing returns a table, or a database and its tables, as far as the history has them.
func (s *source) existing(name ddl.Name) []ddl.Name {
	if name.Table == "" {
		return slices.DeleteFunc(s.history.names(), func(n ddl.Name) bool { return n.Database != name.Database })
	}
	if _, exists := s.history.lookup(name); exists {
		return []ddl.Name{name}
	}
	return nil
}

// toolTable matches the tables that gh-ost and pt-online-schema-change create while they alter a table.
var toolTable = regexp.MustCompile(`^_+(.+)_(gho|new|ghc|del|old)$`)

// drop removes a table or a database from the history.
func (s *source) drop(dropped ddl.Name) {
	for _, name := range s.existing(dropped) {
		s.record(name, nil, true)
	}
}

// leaveName handles the name that a table loses in a rename. Its topic receives a truncate event, unless a successor
// is about to take the name. later holds the remaining steps of the statement.
func (s *source) leaveName(step *ddl.Step, later []ddl.Step) {
	name := step.From
	t, exists := s.history.lookup(name)
	if !exists || !s.filter.captures(name) || toolTable.MatchString(name.Table) {
		return
	}
	swapped := slices.ContainsFunc(later, func(next ddl.Step) bool { return next.Name == name })
	byTool := toolTable.MatchString(step.Name.Table) && s.hasSuccessor(name) // gh-ost can swap with two statements
	if swapped || byTool || t == nil || !s.coverage.Reloads(name.String()) {
		s.coverage.Leave(name.String())
	} else if step.Name != name {
		s.truncate(name)
	}
}

// hasSuccessor reports whether an online schema change has prepared a table to take a name.
func (s *source) hasSuccessor(name ddl.Name) bool {
	return slices.ContainsFunc(s.existing(ddl.Name{Database: name.Database}), func(other ddl.Name) bool {
		return isSuccessor(other, name)
	})
}

func isSuccessor(table, of ddl.Name) bool {
	parts := toolTable.FindStringSubmatch(table.Table)
	return parts != nil && strings.TrimLeft(of.Table, "_") == parts[1] && (parts[2] == "gho" || parts[2] == "new")
}

// rename moves a definition. replaced is the definition that the new name had before the statement, or
// nil. The topic of the new name needs the table's rows, unless a tool has copied them from the table
// that it replaces.
func (s *source) rename(step *ddl.Step, replaced *ddl.Table) {
	name := step.Name
	t, _ := s.history.lookup(step.From)
	s.drop(step.From)
	if s.tracks(name) {
		s.record(name, t, false)
	}
	switch {
	case !s.filter.captures(name), toolTable.MatchString(name.Table) && s.filter.captures(step.From):
	case isSuccessor(step.From, name) && s.coverage.Rejoin(name.String()):
		s.Logger.Info("an online schema change has replaced a table", "table", name.String())
		if replaced != nil && t != nil {
			s.checkAltered(name, &ddl.Step{}, replaced, t)
		}
	default:
		s.join(name, "was replaced by a rename")
	}
}

func (s *source) truncate(name ddl.Name) {
	if !s.filter.captures(name) || s.log.transaction.ignored || s.wasRead(name) {
		return
	}
	s.incremental.invalidate(name)
	if s.skipped['t'] {
		s.Skip(sdk.Record{Topic: s.topic(name)}, "skipped.operations contains t (truncate)")
		return
	}
	t, _ := s.history.lookup(name)
	if t == nil {
		t = &ddl.Table{}
	}
	r := s.newRelation(name, t)
	event := s.event(r, "t", tuple{}, tuple{}, s.logOrigin(r.database, r.table))
	s.log.out = append(s.log.out, debezium.Truncate(event, r.keySchema))
}

// ownTruncate builds a truncate event that the connector has decided on, and that is not in the binlog.
func (s *source) ownTruncate(r *relation) sdk.Record {
	event := s.event(r, "t", tuple{}, tuple{}, s.snapshotOrigin(r.database, r.table, "incremental"))
	return debezium.Truncate(event, r.keySchema)
}
