package engine

import (
	"context"
	"regexp"
	"slices"
	"strings"

	"github.com/moldau/moldau/sql/internal/ast"
	"github.com/moldau/moldau/sql/internal/catalog"
	"github.com/moldau/moldau/sql/internal/sqlerr"
)

// DropAll terminates all queries and drops all streams and tables. It also deletes the topics of
// derived sources that match one of the patterns. The caller needs Delete on the server, and the
// permissions for each of the statements.
func (s *Session) DropAll(ctx context.Context, topicPatterns []string) error {
	pattern, err := regexp.Compile("^(?:" + strings.Join(topicPatterns, "|") + ")$")
	if err != nil {
		return sqlerr.New(sqlerr.Property, nil, "invalid pattern in deleteTopicList: %v", err)
	}
	if err := s.e.requireServer(ctx, opDelete); err != nil {
		return err
	}
	run := func(text string) error {
		stmts, err := s.ParseScript(text)
		if err == nil {
			_, err = s.Execute(ctx, stmts[0])
		}
		return err
	}
	if err := run("TERMINATE ALL;"); err != nil {
		return err
	}
	for {
		sources := s.e.state.Load().catalog.Sources()
		i := slices.IndexFunc(sources, func(candidate *catalog.Source) bool {
			return !slices.ContainsFunc(sources, func(other *catalog.Source) bool { return slices.Contains(other.DerivedFrom, candidate.Name) })
		})
		if i < 0 {
			return nil
		}
		text := "DROP " + sources[i].Kind.String() + " " + ast.QuoteName(sources[i].Name)
		if sources[i].Derived() && pattern.MatchString(sources[i].Topic) {
			text += " DELETE TOPIC"
		}
		if err := run(text + ";"); err != nil {
			return err
		}
	}
}
