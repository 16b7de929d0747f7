package rest

import (
	"net/http"

	"github.com/moldau/moldau/sql/internal/ast"
	"github.com/moldau/moldau/sql/internal/engine"
	"github.com/moldau/moldau/sql/internal/entity"
	"github.com/moldau/moldau/sql/internal/parser"
	"github.com/moldau/moldau/sql/internal/types"
)

// catalog returns the names for completion, and the graph of sources and queries. The parameter masked
// is as in entity.Script; the errors of queries can quote records.
func (a *api) catalog(w http.ResponseWriter, r *http.Request) error {
	ctx := engine.WithMasked(a.engine.CatchUpOnce(r.Context()), r.URL.Query()["masked"])
	sources, err := a.engine.Sources(ctx)
	if err != nil {
		return err
	}
	out := entity.Catalog{Keywords: parser.Keywords(), Postgres: a.postgres}
	for _, s := range sources {
		source := entity.CatalogSource{Name: s.Name, Kind: s.Kind.String(), Topic: s.Topic}
		for _, c := range s.Schema {
			source.Columns = append(source.Columns, entity.CatalogColumn{Name: c.Name, Type: c.Type.Format(ast.QuoteName), Key: c.Role == types.RoleKey})
		}
		if s.Windowed() {
			source.Window = &entity.CatalogWindow{Type: s.Window.Type.String(), SizeMs: s.Window.SizeMs, KeyFormat: string(s.Key.Name)}
		}
		out.Sources = append(out.Sources, source)
	}
	for _, show := range []*ast.Show{{Kind: ast.ShowQueries, Extended: true}, {Kind: ast.ShowFunctions}} {
		result, err := a.engine.NewSession().Execute(ctx, engine.Statement{AST: show})
		if err != nil {
			return err
		}
		switch result := result.(type) {
		case *entity.Functions:
			for _, f := range result.Functions {
				out.Functions = append(out.Functions, f.Name)
			}
		case *entity.QueryDescriptions:
			for _, q := range result.Queries {
				if q.Type == "PERSISTENT" {
					out.Queries = append(out.Queries, entity.CatalogQuery{
						ID: q.ID, State: q.State, Sources: q.Sources, Sinks: q.Sinks, Stats: q.Stats, Errors: q.Errors,
						Group: q.Group, DeadLetters: q.DeadLetters, Owner: q.Owner, Rebuild: q.Rebuild,
					})
				}
			}
		}
	}
	reply(w, http.StatusOK, out)
	return nil
}
