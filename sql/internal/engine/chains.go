package engine

import (
	"fmt"

	"github.com/moldau/moldau/sql/internal/plan"
	"github.com/moldau/moldau/sql/internal/setting"
)

// checkChains returns the warnings or the error for a statement that starts a persistent query, if that creates
// a chain in which records can become late. The query can be either end of the chain.
func (s *state) checkChains(c change, settings setting.Values) (warnings []string, err error) {
	if c.Query == nil {
		return nil, nil
	}
	accepts := !settings.Bool(setting.CheckChains) || c.Query.Inexact || !c.Query.FollowsDatabase()
	for _, q := range c.Catalog.Queries() {
		disorder := plan.Disorder(c.Catalog, plan.Of(q))
		running := s.queries[q.ID]
		if disorder == nil || (running != nil && plan.Disorder(s.catalog, running.plan) != nil) {
			continue
		}
		if q.ID != c.Query.ID { // the caller may not be allowed to describe that query or its sources
			disorder.Message = "this query would write the input records of a running query, " +
				"so its backlog can make them late for a window or a join"
		}
		if !accepts {
			return nil, disorder.Suggest("%s; to accept that, SET '%s'='false', "+
				"and choose a grace period that covers the longest backlog", disorder.Suggestion, setting.CheckChains)
		}
		warnings = append(warnings, fmt.Sprint(disorder))
	}
	return warnings, nil
}
