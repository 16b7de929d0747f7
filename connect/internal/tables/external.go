package tables

import (
	"net/http"

	"github.com/moldau/moldau/internal/httpclient/connectclient"
	"github.com/moldau/moldau/internal/security/redact"
	"github.com/moldau/moldau/internal/service"
)

// ExternalHandler is like Handler, for a worker whose topics have their tables in the catalog at uri. It only lists
// their tasks, because that catalog has its own users and tools.
func ExternalHandler(uri string, access service.Connectors, tasks Tasks, next http.Handler) http.Handler {
	uri = redact.URLs(uri)
	mux, cluster := http.NewServeMux(), Cluster{Access: access, Tasks: tasks}
	addAdminRoute(mux, "GET "+adminPath, func(r *http.Request) (any, error) {
		out, err := cluster.withTasks(r.Context(), []connectclient.Table{})
		for i := range out {
			out[i].Catalog = uri
		}
		return out, err
	})
	addAdminRoute(mux, "/", func(*http.Request) (any, error) {
		return nil, invalid("the tables are in the external catalog that %s names: read or drop them there",
			CatalogSetting)
	})
	return routing(mux, next)
}
