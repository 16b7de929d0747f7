package command

import (
	"fmt"
	"slices"
	"strings"

	"github.com/moldau/moldau/sql/internal/ast"
	"github.com/moldau/moldau/sql/internal/catalog"
	"github.com/moldau/moldau/sql/internal/parser"
	"github.com/moldau/moldau/sql/internal/plan"
	"github.com/moldau/moldau/sql/internal/setting"
)

// anyTopics is a plan.World in which each topic exists, and has no schema.
type anyTopics struct{}

func (anyTopics) Topic(string) (plan.TopicInfo, error) {
	return plan.TopicInfo{Exists: true, Partitions: 1}, nil
}

func (anyTopics) Schema(string, int) (plan.SchemaInfo, error) { return plan.SchemaInfo{}, nil }

// noteDifferences plans the steps with ksqlDB's rules, and sets their differences. It needs no registry, because
// ksqlDB stores each source with its columns.
func noteDifferences(steps []*step) {
	env := plan.Env{Catalog: catalog.New(), World: anyTopics{}, Revision: plan.Newest}
	for _, s := range steps {
		env.Sequence++
		env.Settings = setting.Values{"ksql.persistence.default.format.value": "JSON"}.With(s.settings())
		stmt, _ := parser.Parse(s.Statement, parser.Options{}) // a copy of s.stmt
		removeTopicProperties(stmt)
		c, err := plan.Statement(env, stmt, s.Statement)
		if err != nil {
			s.differences = []string{fmt.Sprintf("it cannot be checked: %v", err)}
			continue
		}
		env.Catalog = c.Catalog
		if c.Query != nil {
			for _, d := range c.Query.Differences {
				s.differences = append(s.differences, string(d))
			}
		}
	}
}

// removeTopicProperties removes the properties that the planner would compare with the cluster or the registry.
func removeTopicProperties(stmt ast.Statement) {
	names := []string{"PARTITIONS", "REPLICAS", "RETENTION_MS", "KEY_SCHEMA_ID", "VALUE_SCHEMA_ID"}
	removed := func(p ast.Property) bool { return slices.Contains(names, strings.ToUpper(p.Name)) }
	switch stmt := stmt.(type) {
	case *ast.CreateSource:
		stmt.With = slices.DeleteFunc(stmt.With, removed)
	case *ast.CreateAs:
		stmt.With = slices.DeleteFunc(stmt.With, removed)
	}
}

// summary returns the comment at the start of a script, which lists the queries whose results can differ.
func summary(steps []*step) string {
	var list strings.Builder
	for _, s := range steps {
		if s.query == "" {
			continue
		}
		for _, d := range s.differences {
			fmt.Fprintf(&list, "--   %s\n", strings.Join(strings.Fields(s.query+": "+d), " ")) // on one line
		}
	}
	const start = "-- The queries keep ksqlDB's rules, and skip bad records.\n"
	if list.Len() == 0 {
		return start + "-- The standard rules would give the same results.\n\n"
	}
	const heading = "-- The results of these queries can differ from those of the standard rules:\n"
	return start + heading + list.String() + "\n"
}
