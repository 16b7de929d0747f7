package sql

import (
	"context"
	"database/sql"
	"errors"
	"fmt"
	"slices"
	"strings"
	"time"

	"github.com/moldau/moldau/connect/sdk"
)

// toleratedInterval is how often inspect looks for NULL if the user tolerates it. The query may read
// the whole table.
const toleratedInterval = time.Hour

// exists reports whether a query of one integer returns a row.
func exists(ctx context.Context, db rowQuerier, query string, args ...any) (bool, error) {
	err := db.QueryRowContext(ctx, query+" LIMIT 1", args...).Scan(new(int))
	if errors.Is(err, sql.ErrNoRows) {
		return false, nil
	}
	return err == nil, err
}

// inspect looks for rows that the polling queries cannot find. It runs before the first query, and
// again after each table.poll.interval.ms.
func (t *table) inspect(ctx context.Context) error {
	if t.mode == "bulk" || t.Now().Before(t.inspectDue) {
		return nil
	}
	exists := func(condition string, args ...any) (bool, error) {
		return exists(ctx, t.db, "SELECT 1 FROM "+t.from+" WHERE "+condition, args...)
	}
	tolerated := !t.Config.Bool("validate.non.null")
	for _, key := range []string{"timestamp.column.name", "incrementing.column.name"} {
		if tolerated && t.Now().Before(t.nullsDue) || !strings.Contains(t.mode, key[:strings.IndexByte(key, '.')]) {
			continue
		}
		var conditions []string
		for _, name := range t.Config.List(key) { // MySQL's IS NULL also matches the zero date, but not within COALESCE
			conditions = append(conditions, fmt.Sprintf("%[1]s IS NULL AND COALESCE(%[1]s, NULL) IS NULL", t.identifier(name)))
		}
		if found, err := exists(strings.Join(conditions, " AND ")); err != nil {
			return err
		} else if found && tolerated {
			t.Logger.Warn("polling omits the rows in which a column is NULL, because validate.non.null is false", "table", t.label, "column", t.Config.Text(key))
		} else if found {
			return fmt.Errorf("polling would miss the rows in which %s (%s) is NULL: fill the column, or set validate.non.null=false to ignore those rows", t.Config.Text(key), key)
		}
	}
	if !t.Now().Before(t.nullsDue) {
		t.nullsDue = t.Now().Add(toleratedInterval)
	}
	if t.mode == "incrementing" && t.at != nil && !t.behind {
		id := t.identifier(t.Config.Text("incrementing.column.name"))
		var err error
		if t.behind, err = exists(fmt.Sprintf("(SELECT MAX(%s) FROM %s) < %s", id, t.from, t.parameter(1)), t.at.id); err != nil {
			return err
		} else if t.behind && len(t.evidence.Witnesses) > 0 && t.Config.Text("query") == "" { // rows leave the result of a query all the time
			t.suspect = true
		} else if t.behind {
			t.Logger.Warn("all rows are below the stored offset: if the table was recreated or its sequence was restarted, reset the connector's offsets", "table", t.label, "offset", t.at.id)
		}
	}
	t.refreshDue = true
	t.inspectDue = t.Now().Add(t.Config.Millis("table.poll.interval.ms"))
	return nil
}

// checkOrder returns an error if the type of a column cannot order the rows.
func (t *table) checkOrder(c *column) error {
	is := func(key string) bool {
		return slices.ContainsFunc(t.Config.List(key), func(name string) bool { return t.sameName(c.name, name) })
	}
	scale, _ := c.schema.Scale()
	text := strings.Contains(c.typeName, "CHAR") || strings.Contains(c.typeName, "TEXT")
	fraction := scale > 0 || c.schema.Type == sdk.Float32 || c.schema.Type == sdk.Float64 && c.typeName != "NUMERIC"
	switch {
	case t.byID() && is("incrementing.column.name") && (text || fraction || c.schema.Name != "" && c.schema.Name != sdk.DecimalName):
		return fmt.Errorf("column %s (incrementing.column.name) has the type %s: must be an integer", c.name, c.typeName)
	case t.byTime() && is("timestamp.column.name") && c.schema.Name == sdk.DateName && t.Config.Millis("timestamp.delay.interval.ms") < 24*time.Hour:
		return fmt.Errorf("column %s (timestamp.column.name) is a date, so polling would miss the later rows of a day: set timestamp.delay.interval.ms=86400000", c.name)
	}
	return nil
}

// checkListed reports the names of table.whitelist that match no table.
func (s *source) checkListed(ctx context.Context, unmatched []string) error {
	for _, name := range s.Config.List("table.whitelist") {
		if !slices.Contains(unmatched, name) {
			s.ClearProblem("missing " + name)
			delete(s.reported, name)
			continue
		}
		if s.reported[name] {
			continue
		}
		if columns, _ := s.columns(ctx, s.db, name); columns != nil {
			return fmt.Errorf("%s (table.whitelist) would not be read, because it is a view or is spelled differently in the database: correct the name, or use the property query", name)
		}
		s.reported[name] = true
		s.ReportProblem("missing "+name, "the table "+name+" of table.whitelist does not exist or is not visible to the user")
	}
	return nil
}

// checkShared reports the tables whose rows are mixed in one topic, because only their schemas differ.
// tables holds the qualified names of the tables for each name.
func (s *source) checkShared(tables map[string][]string) {
	listed := strings.NewReplacer(`"`, "", "`", "").Replace("," + strings.Join(s.Config.List("table.whitelist"), ",") + ",")
	for _, name := range sdk.SortedKeys(tables) {
		all, problem := tables[name], "shared "+name
		text := fmt.Sprintf("the tables %s share the topic %s%s", strings.Join(all, " and "), s.Config.Text("topic.prefix"), name)
		switch {
		case len(all) == 1:
			s.ClearProblem(problem)
		case slices.ContainsFunc(all, func(table string) bool { return !strings.Contains(listed, ","+table+",") }):
			s.ReportProblem(problem, text+": set schema.pattern, or list the wanted tables in table.whitelist in the form schema.name")
		case !s.reported[problem]: // the user has asked for each of them
			s.reported[problem] = true
			s.Logger.Warn(text)
		}
	}
}
