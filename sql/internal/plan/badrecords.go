package plan

import (
	"slices"
	"strings"

	"github.com/moldau/moldau/sql/internal/ast"
	"github.com/moldau/moldau/sql/internal/catalog"
	"github.com/moldau/moldau/sql/internal/sqlerr"
)

// BadRecords is what a query does with a record that it cannot decode, evaluate or write.
type BadRecords uint8

// The choices for bad records.
const (
	// StopUnlessExpression applies to the stored queries of earlier releases. They keep the results of their
	// functions, so an expression that fails is NULL.
	StopUnlessExpression BadRecords = iota
	Stop
	Skip // an expression that fails is NULL
)

const resumeProperties = "BAD_RECORDS DEAD_LETTER_TOPIC MISPLACED_KEYS"

// StopsOnFailure reports whether an expression that fails stops the query. Under ksqlDB's rules, a NULL operand is a
// failure, so a failure must be NULL.
func (q *Query) StopsOnFailure() bool {
	if q.Mode != Persistent {
		return q.Standard
	}
	return q.Standard && q.StopsOnBadRecords() && q.BadRecords != StopUnlessExpression
}

// StopsOnBadRecords reports whether a record that cannot be decoded or written stops the query.
func (q *Query) StopsOnBadRecords() bool { return q.BadRecords != Skip && q.DeadLetters == "" }

// badRecords returns the choice for a query whose sources have been planned.
func (p *planner) badRecords() BadRecords {
	switch chosen := p.Settings[settingBadRecords]; {
	case strings.EqualFold(chosen, "skip"):
		return Skip
	case chosen != "":
		return Stop
	case p.Strict:
		return Skip
	case p.mode == Persistent: // the command of each new query has the setting
		return StopUnlessExpression
	case slices.ContainsFunc(p.sources, func(s *catalog.Source) bool { return s.DeadLetters == "" }):
		return Stop
	}
	return Skip // the user expects bad records in all sources, and the caller gets a warning
}

// resumeWith resumes a query with other choices for its bad records. The query keeps its operators.
func (p *planner) resumeWith(c *Change, stmt *ast.ControlQuery, entry *catalog.Query) {
	w := p.properties(stmt, stmt.With, resumeProperties)
	q := *Of(entry)
	if w.has("BAD_RECORDS") {
		q.BadRecords = Skip
		if w.stops("BAD_RECORDS", "skip") {
			q.BadRecords = Stop
		}
	}
	if w.has("MISPLACED_KEYS") {
		q.IgnoresMisplaced = !w.stops("MISPLACED_KEYS", "ignore")
	}
	if w.has("DEAD_LETTER_TOPIC") {
		if stmt.All { // the readers of the topic may not be authorized to read the sources of all queries
			rejectf(sqlerr.Property, w.at("DEAD_LETTER_TOPIC"), "DEAD_LETTER_TOPIC needs the ID of one query")
		}
		q.DeadLetters = w.topicName("DEAD_LETTER_TOPIC", "")
		c.SetsDeadLetters = true
		c.touches(&q)
		p.provideDeadLetters(c, w, &q)
	}
	next := *entry
	next.Plan = &q
	next.Paused = false
	c.Catalog = c.Catalog.WithQuery(&next)
}

// stops reports whether a property has the value stop. It must have that value or the alternative.
func (w properties) stops(name, alternative string) bool {
	text := strings.ToLower(w.text(name))
	if text != "stop" && text != alternative {
		w.invalid(name, "must be stop or "+alternative)
	}
	return text == "stop"
}
