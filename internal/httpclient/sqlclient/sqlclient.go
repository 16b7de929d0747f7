// Package sqlclient lists and changes the owners of the persistent queries on a SQL server.
package sqlclient

import (
	"context"
	"fmt"
	"net/http"
	"strings"

	"github.com/moldau/moldau/internal/httpclient/jsonapi"
)

// CatalogPath is the path of a server's Catalog.
const CatalogPath = "/moldau/catalog"

// Catalog holds the queries whose topics the caller may describe.
type Catalog struct {
	Queries []struct{ ID, Owner string }
}

// OwnedBy returns the IDs of a user's queries.
func (c Catalog) OwnedBy(user string) (ids []string) {
	for _, q := range c.Queries {
		if q.Owner == user {
			ids = append(ids, q.ID)
		}
	}
	return ids
}

// ReassignStatement returns the statement that gives all queries of one user to another.
func ReassignStatement(from, to string) string {
	return fmt.Sprintf("REASSIGN OWNED BY %s TO %s;", literal(from), literal(to))
}

func literal(text string) string { return "'" + strings.ReplaceAll(text, "'", "''") + "'" }

// Reassign gives all queries of one user to another.
func Reassign(ctx context.Context, server jsonapi.Endpoint, from, to string) error {
	return server.Call(ctx, http.MethodPost, "/ksql", map[string]any{
		"ksql":              ReassignStatement(from, to),
		"streamsProperties": map[string]string{"ksql.variable.substitution.enable": "false"}, // a name can hold ${…}
	}, nil)
}
