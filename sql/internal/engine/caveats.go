package engine

import (
	"fmt"

	"github.com/moldau/moldau/sql/internal/ast"
	"github.com/moldau/moldau/sql/internal/catalog"
	"github.com/moldau/moldau/sql/internal/entity"
	"github.com/moldau/moldau/sql/internal/exec"
	"github.com/moldau/moldau/sql/internal/plan"
	"github.com/moldau/moldau/sql/internal/sqlerr"
)

// createAgain is the remedy for the defects of plan.Revision04, which a query's stored state prevents fixing.
const createAgain = "drop or terminate the query, and create it again"

// caveats returns the reasons why a query can give wrong results or exhaust a server, each with its remedy. They
// follow from the plan, so they do not depend on the records that a server has seen.
func caveats(q *plan.Query, r exec.Rules) (list []string) {
	add := func(format string, args ...any) { list = append(list, fmt.Sprintf(format, args...)) }
	for _, hazard := range []*sqlerr.Error{q.Hazard, historyHazard(q, r)} {
		if hazard != nil {
			add("%v", hazard)
		}
	}
	if !r.Watermarks && exec.JoinsRepartitionedTable(q) {
		add("a stream joins a repartitioned table without watermarks, so it can overtake the updates of the table; %s",
			createAgain+", without strict mode")
	}
	source := exec.ScatteredSource(q)
	if source != "" {
		remedy := createAgain
		if q.Strict {
			remedy = remedyFor(q, "without strict mode")
		}
		add("equal keys of %s are treated as different keys if their bytes differ, as with another schema ID or other JSON text; %s", source, remedy)
	}
	if q.SplitsZeros {
		add("-0 and 0 are treated as different keys, and so are the forms of NaN; %s", createAgain)
	}
	if q.Revision < plan.Revision05 && exec.Retracts(q.Root) {
		add("the query aggregates or ranks a table, and later retracts an update that it has skipped as too large, and its sums of doubles keep the rounding errors of deleted rows; %s", createAgain)
	}
	if collectsWithoutLimit(q.Root) {
		add("COLLECT_LIST or COLLECT_SET has no limit, so the cost of a group can grow with the square of its size; %s", createAgain)
	}
	return list
}

// remedyFor returns the advice to start a query again with other settings.
func remedyFor(q *plan.Query, settings string) string {
	if q.Revision < plan.Revision05 {
		return createAgain + ", " + settings
	}
	return "start the query " + settings
}

func collectsWithoutLimit(root plan.Node) (does bool) {
	note := func(c plan.Call) { does = does || c.Unlimited || c.Inner != nil && c.Inner.Unlimited }
	plan.Walk(root, func(n plan.Node) {
		switch n := n.(type) {
		case *plan.Aggregate:
			for _, c := range n.Calls {
				note(c)
			}
		case *plan.Over:
			for _, c := range n.Calls {
				if c.Kind == plan.Running && c.Rows == ast.Unbounded {
					note(c.Call)
				}
			}
		}
	})
	return does
}

// warnings returns the caveats of persistent queries, each after the ID of its query.
func (s *state) warnings(queries []*catalog.Query) (list []entity.Warning) {
	for _, q := range queries {
		d := s.queries[q.ID]
		for _, caveat := range caveats(d.plan, d.rules) {
			list = append(list, entity.Warning{Message: q.ID + ": " + caveat})
		}
		disorder := plan.Disorder(s.catalog, d.plan)
		if disorder != nil {
			list = append(list, entity.Warning{Message: fmt.Sprintf("%s: %v", q.ID, disorder)})
		}
	}
	return list
}
