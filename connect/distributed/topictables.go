package distributed

import (
	"maps"
	"net/http"

	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/moldau/moldau/acl"
	"github.com/moldau/moldau/connect/internal/tablemanager"
	"github.com/moldau/moldau/connect/internal/tables"
	"github.com/moldau/moldau/connect/sdk"
	"github.com/moldau/moldau/connect/worker"
	"github.com/moldau/moldau/internal/protocol/topictable"
	"github.com/moldau/moldau/internal/service"
)

// Tables is the built-in catalog of a worker, and the connector that writes the tables of topics.
type Tables struct {
	Catalog *tables.Catalog // nil if the connector writes to an external catalog
	Sink    *sdk.Connector
}

// tablesUser returns the second user of a worker. It may read all topics, so users' connectors must not have it.
func tablesUser() *service.SecondUser {
	return &service.SecondUser{
		Name: topictable.User, UserSetting: tables.UserSetting, PasswordSetting: tables.PasswordSetting,
		Rights: func(set *service.Settings) []acl.Rule {
			if set.Text(tables.WarehouseSetting) == "" && set.Text(tables.CatalogSetting) == "" {
				return nil
			}
			groups := service.Right(acl.Read, acl.Group, "connect-"+topictable.ConnectorPrefix)
			groups.Pattern = acl.Prefixed
			return []acl.Rule{
				groups, service.Right(acl.DescribeConfigs, acl.Cluster, acl.ClusterName),
				service.Right(acl.Read, acl.Topic, acl.Everything),
				service.Right(acl.DescribeConfigs, acl.Topic, acl.Everything),
			}
		},
	}
}

// newTableWorker returns a copy of a worker that runs only the tasks of topic tables, with their own user. Without
// that user, it has the worker's identity.
func newTableWorker(h *service.Host, w *worker.Worker, sink *sdk.Connector) (_ *worker.Worker, err error) {
	config, edges := w.Config, w.Edges
	config.Connectors, config.Converters = worker.Connectors{sink}, maps.Clone(w.Converters)
	delete(config.Converters, "consumer.auto.offset.reset") // a table has all committed records, and no others
	delete(config.Converters, "consumer.isolation.level")
	config.HasAccessControl = h.Authenticates()
	user, password := h.Settings.Text(tables.UserSetting), h.Settings.Text(tables.PasswordSetting)
	if user != "" {
		config.User = user
		edges.Client = func(opts ...kgo.Opt) (*kgo.Client, error) {
			return h.ClientWithPassword(user, password, opts...)
		}
		if edges.Registry != nil {
			edges.Registry = &http.Client{Transport: withPassword{edges.Registry.Transport, user, password}}
		}
	}
	edges.LagClient, err = edges.Client()
	return worker.New(config, edges), err
}

// withTableRoutes adds the routes of the catalog and of moldau table to a worker's API. manager may be nil.
func withTableRoutes(h *service.Host, manager *tablemanager.Manager, next http.Handler) http.Handler {
	switch {
	case manager == nil:
		return tables.Handler(nil, next)
	case manager.Catalog == nil:
		access := service.ConnectorsOf(manager.Herder.Configs.Topic)
		return tables.ExternalHandler(h.Settings.Text(tables.CatalogSetting), access, manager, next)
	}
	return tables.Handler(manager.Catalog, next)
}

// withPassword signs in to the registry of the worker's node.
type withPassword struct {
	next           http.RoundTripper
	user, password string
}

func (t withPassword) RoundTrip(r *http.Request) (*http.Response, error) {
	r = r.Clone(r.Context())
	r.SetBasicAuth(t.user, t.password)
	return t.next.RoundTrip(r)
}
