package engine

import (
	"context"
	"errors"
	"fmt"
	"maps"
	"slices"
	"strings"

	"github.com/moldau/moldau/internal/protocol/clusterlevel"
	"github.com/moldau/moldau/sql/internal/ast"
	"github.com/moldau/moldau/sql/internal/catalog"
	"github.com/moldau/moldau/sql/internal/command"
	"github.com/moldau/moldau/sql/internal/exec"
	"github.com/moldau/moldau/sql/internal/parser"
	"github.com/moldau/moldau/sql/internal/plan"
	"github.com/moldau/moldau/sql/internal/setting"
	"github.com/moldau/moldau/sql/internal/sqlerr"
	"github.com/moldau/moldau/streams"
)

// rulesOf returns the rules of a query for a value of command.Command.Rules.
func rulesOf(version int, settings setting.Values) exec.Rules {
	if version == command.Rules03 {
		return exec.Rules{}
	}
	watermarks := settings.Bool(setting.Watermarks) && !settings.Bool(setting.Strict)
	rules := exec.Rules{
		Watermarks: watermarks, Ordered: watermarks, IdleMs: max(1, settings.Number(setting.PartitionIdle)),
		Multisets: true, Origins: true, Tombstones: true, Batches: watermarks && version >= command.Rules05,
	}
	if watermarks && version >= command.Rules06 {
		rules.JoinGraceMs = max(1, settings.Number(setting.JoinGrace))
	}
	return rules
}

// revisionOf returns the revision of the planner for a value of command.Command.Rules.
func revisionOf(version int) plan.Revision {
	switch {
	case version >= command.Rules06:
		return plan.Revision06
	case version == command.Rules05:
		return plan.Revision05
	}
	return plan.Revision04
}

// newestRules returns the value of command.Command.Rules for a new query. Servers of version 0.5.0 can run the
// query until the upgrade of the cluster is finalized.
func (e *Engine) newestRules(ctx context.Context) (int, error) {
	level, err := clusterlevel.Read(ctx, e.client)
	if err != nil {
		return 0, errorf(Unavailable, "cannot %w", err)
	}
	if !level.Allows(clusterlevel.Version06) {
		return command.Rules05, nil
	}
	return command.NewestRules, nil
}

// checkQuery returns the warnings or the error for a statement that starts a persistent query. running is the
// query that it replaces, or nil.
func checkQuery(q *plan.Query, running *deployment, settings setting.Values) (warnings []string, err error) {
	err = checkHazard(q, q.Hazard)
	if err != nil {
		return nil, err
	}
	if running != nil {
		return caveats(q, running.rules), nil
	}
	rules := rulesOf(command.NewestRules, settings)
	return caveats(q, rules), checkHazard(q, historyHazard(q, rules))
}

// checkHazard rejects a new statement whose results could be wrong, given the reason or nil. ksqlDB accepts
// such statements, so the user can choose a warning instead. See caveats.
func checkHazard(q *plan.Query, hazard *sqlerr.Error) error {
	if hazard == nil || q.Inexact || q.Strict {
		return nil
	}
	return new(*hazard).Suggest("%s; to accept such results, set %s to false", hazard.Suggestion, setting.ExactResults)
}

// historyHazard returns the reason why watermarks cannot make the results of a query repeatable, or nil.
func historyHazard(q *plan.Query, r exec.Rules) *sqlerr.Error {
	if q.Mode == plan.Constant {
		return nil
	}
	operator, remedy := exec.WithoutHistory(q)
	if !r.Watermarks || operator == "" {
		return nil
	}
	return sqlerr.New(sqlerr.JoinKind, nil, "a stream joins a table that depends on %s, so the results can differ after a backlog", operator).
		Suggest("%s", remedy)
}

// usesTime reports whether watermarks can affect the results of a query.
func usesTime(q *plan.Query) (uses bool) {
	plan.Walk(q.Root, func(n plan.Node) {
		switch n := n.(type) {
		case *plan.Aggregate:
			uses = uses || n.Windows != nil
		case *plan.Join:
			uses = uses || !n.Table
		case *plan.Over:
			uses = uses || exec.Mixes(n.Input)
		}
	})
	return uses
}

// describeRules returns the last lines of a query's execution plan, or "".
func describeRules(q *plan.Query, r exec.Rules) (text string) {
	if r.Watermarks && usesTime(q) {
		text = fmt.Sprintf("Watermarks: a partition is idle after %d ms\n", r.IdleMs)
	}
	for _, caveat := range caveats(q, r) {
		text += "Warning: " + caveat + "\n"
	}
	return text
}

// withRepair adds the statements that repair a query to the error of a changed partition count.
func (r *runner) withRepair(err error) error {
	q := r.e.state.Load().catalog.Query(r.id)
	if !errors.Is(err, streams.ErrPartitions) || q == nil {
		return err
	}
	changes := setting.Values{
		setting.Repartition: "true", setting.OffsetReset: "earliest", setting.Rules: rulesName(r.settings),
	}
	if r.plan.Sink != nil && r.plan.Sink.Kind == catalog.Table { // the same query has written the rows of its topic
		changes[setting.CheckTables] = "false"
	}
	script := r.setStatements(changes)
	stop, start := "TERMINATE "+ast.QuoteName(q.ID)+";", strings.TrimSuffix(strings.TrimSpace(q.Statement), ";")+";"
	switch q.Kind {
	case catalog.SourceTable:
		stop = "DROP TABLE " + ast.QuoteName(q.Sources[0]) + ";"
	case catalog.CreateAs:
		start = replacing(start)
	}
	return fmt.Errorf("a source of the query gained partitions, so its keys no longer find their state. "+
		"To compute the results again from the start of the sources, run: %s", strings.Join(append(script, stop, start), " "))
}

// rulesName returns the value of setting.Rules that applies to the settings of a query.
func rulesName(settings setting.Values) string {
	if settings.Standard() {
		return setting.StandardRules
	}
	return setting.KsqlDBRules
}

// setStatements returns the SET statements for another query with the session's settings of d, apart from its
// start. changes take precedence.
func (d *deployment) setStatements(changes setting.Values) (script []string) {
	settings := setting.Values{}
	for _, name := range d.overrides {
		isStart := name == setting.StartGroup || name == setting.StreamStart || name == setting.OffsetReset
		if !isStart && !setting.IsFixed(name) {
			settings[name] = d.settings[name]
		}
	}
	maps.Copy(settings, changes)
	for _, name := range slices.Sorted(maps.Keys(settings)) {
		script = append(script, fmt.Sprintf("SET %s=%s;", ast.QuoteString(name), ast.QuoteString(settings[name])))
	}
	return script
}

// replacing returns a CREATE … AS SELECT statement with OR REPLACE, and without IF NOT EXISTS.
func replacing(statement string) string {
	stmt, _ := parser.Parse(statement, parser.Options{}) // the server has applied it
	create, ok := stmt.(*ast.CreateAs)
	if !ok {
		return statement
	}
	create.OrReplace, create.IfNotExists = true, false
	return terminated(create)
}
