package user

import (
	"context"
	"errors"
	"fmt"
	"net/http"
	"slices"
	"strings"

	"github.com/spf13/cobra"

	"github.com/moldau/moldau/internal/client/admin"
	"github.com/moldau/moldau/internal/client/clikit"
	"github.com/moldau/moldau/internal/httpclient/jsonapi"
	"github.com/moldau/moldau/internal/httpclient/sqlclient"
)

// sqlServer finds and moves the persistent queries of users.
type sqlServer struct {
	app     *clikit.App
	address string
}

func sqlFlag(a *clikit.App, c *cobra.Command) *sqlServer {
	s := &sqlServer{app: a}
	clikit.SQLFlag().Register(a, c, &s.address, "the SQL server")
	return s
}

// endpoint returns nil if the cluster has no SQL server.
func (s *sqlServer) endpoint(ctx context.Context, client *admin.Client) (*jsonapi.Endpoint, error) {
	address := clikit.SQLFlag().FindWith(ctx, s.app, client, s.address)
	if address != "" {
		at, httpClient, err := clikit.SQLFlag().Client(s.app, address, s.app.Timeout)
		if err != nil {
			return nil, err
		}
		return &jsonapi.Endpoint{Name: "the SQL server at " + at.String(), URL: at.String(), HTTP: httpClient}, nil
	}
	topics, err := client.ListTopics(ctx, true)
	if slices.ContainsFunc(topics, func(t admin.Topic) bool { return strings.HasPrefix(t.Topic, "_moldau-sql-") }) {
		return nil, errors.New("the cluster has a SQL server: pass its address with --sql")
	}
	return nil, err
}

// queriesOf returns the IDs of a user's queries.
func (s *sqlServer) queriesOf(ctx context.Context, client *admin.Client, name string) ([]string, error) {
	server, err := s.endpoint(ctx, client)
	if server == nil {
		return nil, err
	}
	var catalog sqlclient.Catalog
	err = server.Call(ctx, http.MethodGet, sqlclient.CatalogPath, nil, &catalog)
	return catalog.OwnedBy(name), err
}

// checkUnowned returns an error if a new user would own the queries of an earlier one, unless that is accepted.
func (s *sqlServer) checkUnowned(ctx context.Context, client *admin.Client, name string, accepted bool) error {
	ctx, cancel := context.WithTimeout(ctx, s.app.Timeout/4) // a SQL server that hangs must not prevent the creation
	defer cancel()
	queries, err := s.queriesOf(ctx, client, name)
	if err != nil {
		fmt.Fprintln(s.app.Err, "warning: cannot check whether the name owns persistent queries:",
			clikit.Printable(err.Error()))
	}
	if len(queries) == 0 {
		return nil
	}
	printList(s.app, "The name "+name+" already owns these persistent queries:", queries)
	if accepted {
		return nil
	}
	return fmt.Errorf("they would continue with the new user's access: accept that with --keep-acls, "+
		"or first terminate them, or run %s", sqlclient.ReassignStatement(name, "USER"))
}

// reassign gives all queries of one user to another.
func (s *sqlServer) reassign(ctx context.Context, client *admin.Client, from, to string) error {
	server, err := s.endpoint(ctx, client)
	if server != nil {
		err = sqlclient.Reassign(ctx, *server, from, to)
	}
	if err != nil {
		return fmt.Errorf("cannot give the persistent queries of %s to %s: %w", from, to, err)
	}
	return nil
}
