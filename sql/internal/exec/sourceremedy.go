package exec

import (
	"errors"
	"fmt"
	"slices"
	"strings"

	"github.com/moldau/moldau/sql/internal/ast"
	"github.com/moldau/moldau/sql/internal/catalog"
	"github.com/moldau/moldau/sql/internal/format"
	"github.com/moldau/moldau/sql/internal/plan"
	"github.com/moldau/moldau/sql/internal/setting"
)

// sourceRemedy returns how to continue after a change of a source's schema or rows, or "" for any other error.
func (t *Topology) sourceRemedy(err error, r Remedies) string {
	if partial, ok := errors.AsType[partialTruncate](err); ok {
		return "To read only the events after the truncate, " +
			t.replaced(r, setProperty(partial.source, plan.IgnoreUntil, partial.position.String()), NewState)
	}
	if shared, ok := errors.AsType[sharedTruncate](err); ok {
		return "To delete all rows at such events, run: " + setProperty(shared.source, plan.SharedTruncates, "apply") +
			" To keep the rows, run: " + setProperty(shared.source, plan.SharedTruncates, "ignore")
	}
	unapplied, isUnapplied := errors.AsType[unappliedTruncate](err)
	if isUnapplied {
		return "To keep the rows, run: " + setProperty(unapplied.source, plan.SharedTruncates, "ignore") +
			" To read only the records after the truncate, " +
			t.replaced(r, setProperty(unapplied.source, plan.IgnoreUntil, fmt.Sprint(unapplied.id)), NewState)
	}
	if missed, ok := errors.AsType[missedDeletions](err); ok {
		return t.missedRemedy(missed, r)
	}
	column, ok := errors.AsType[columnError](err)
	if !ok {
		return ""
	}
	if missing, ok := errors.AsType[format.Missing](err); ok {
		return missingRemedy(column, missing)
	}
	if errors.Is(err, format.ErrOtherKey) {
		return otherKeyRemedy(column.source)
	}
	path, holder := column.target.Misfit(column.error)
	switch {
	case holder == nil && (r.IsRedefined == nil || !r.IsRedefined(column.source)):
		return ""
	case column.source.Derived(): // its own query has been widened
		return "To use the new type of the column, " + t.replaced(r, "", SameState)
	}
	widen := alterColumn(column.source, path, "TYPE "+holder.Format(ast.QuoteName))
	return "To widen the column without a loss, " + t.replaced(r, widen, SameState)
}

// replaced returns how to run a statement, which may be "", and to give the query the source that results.
func (t *Topology) replaced(r Remedies, statement string, state State) string {
	switch {
	case t.plan.Mode == plan.Persistent:
		return r.Replaced(statement, state)
	case statement == "":
		return "run the query again."
	}
	return "run the query again after: " + statement
}

func (t *Topology) missedRemedy(missed missedDeletions, r Remedies) string {
	if !missed.keysChanged {
		return "To compute the results from the current rows, " + t.replaced(r, "", NewState) +
			fmt.Sprintf(" If the new query needs more than %d ms to catch up, raise delete.retention.ms of the topic.",
				missed.retentionMs) + t.accepting()
	}
	return "First run: " + setProperty(missed.source, plan.IgnoreUntil, fmt.Sprint(missed.wallMs)) +
		" Then take a snapshot of the table with its connector. To read only that snapshot and the later events, " +
		t.replaced(r, "", NewState)
}

// accepting returns how a persistent query continues with rows that may have been deleted.
func (t *Topology) accepting() string {
	if t.plan.Mode != plan.Persistent {
		return ""
	}
	return " To keep such rows, run: " + t.resume("BAD_RECORDS", setting.Skip)
}

// newNames returns the names that a missing field of a source may have now.
func newNames(s *catalog.Source, missing format.Missing) []string {
	return slices.DeleteFunc(missing.Candidates(), func(name string) bool { // an event's row repeats its key
		return len(missing.Path) == 1 && s.Schema.Index(strings.ToUpper(name)) >= 0
	})
}

func missingRemedy(column columnError, missing format.Missing) string {
	s, remedy := column.source, ""
	candidates, direction, otherwise := newNames(s, missing), "to ", "If it was dropped"
	if missing.EarlierName != "" {
		candidates, direction, otherwise = []string{missing.EarlierName}, "from ", "If that was another column"
	}
	for _, name := range candidates[:min(len(candidates), candidatesMax)] {
		alias := ast.QuoteName(strings.ToUpper(name))
		remedy += "If it was renamed " + direction + alias + ", run: " +
			alterColumn(s, missing.Path, "ADD ALIAS "+alias) + " "
	}
	if column.target.Key && s.Kind == catalog.Table {
		return remedy + otherKeyRemedy(s)
	}
	return remedy + otherwise + ", read it as NULL with: " + alterColumn(s, missing.Path, "SET DEFAULT NULL") +
		" The query then continues at that record."
}

// candidatesMax limits the new names of a column that a remedy suggests.
const candidatesMax = 5

func otherKeyRemedy(s *catalog.Source) string {
	remedy := "If the primary key has changed, drop " + ast.QuoteName(s.Name) +
		" and its queries, and create them again"
	if s.Value.Envelope {
		remedy += " with " + plan.IgnoreUntil + " set to the current time in milliseconds. Then take a snapshot"
	}
	return remedy + "."
}

func alterColumn(s *catalog.Source, path []string, action string) string {
	return fmt.Sprintf("ALTER %s %s ALTER COLUMN %s %s;", s.Kind, ast.QuoteName(s.Name), ast.QuotePath(path), action)
}

func setProperty(s *catalog.Source, name, value string) string {
	return fmt.Sprintf("ALTER %s %s SET (%s=%s);", s.Kind, ast.QuoteName(s.Name), name, ast.QuoteString(value))
}

// State is what a replacement does with the state of a query.
type State uint8

// The choices for the state.
const (
	SameState State = iota // it may continue with the state
	NewState               // it must compute the results again
)
