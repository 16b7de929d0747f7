package tables

import (
	"net/http"

	"github.com/moldau/moldau/internal/service"
)

// adminPath starts the routes of the command moldau table.
const adminPath = "/tables"

func addAdminRoute(mux *http.ServeMux, pattern string, h handler) {
	mux.HandleFunc(pattern, func(w http.ResponseWriter, r *http.Request) {
		body, err := h(r)
		if err != nil {
			e := classify(err)
			service.Refuse(w, e.status, e.status, e.message)
			return
		}
		respond(w, http.StatusOK, body)
	})
}

func (c *Catalog) addAdminRoutes(mux *http.ServeMux) {
	addAdminRoute(mux, "GET "+adminPath, c.describeTables)
	addAdminRoute(mux, "DELETE "+adminPath+"/{name}", c.administering(func(r *http.Request) (any, error) {
		return object{}, c.drop(r.Context(), r.PathValue("name"))
	}))
	addAdminRoute(mux, "POST "+adminPath+"/recover", c.administering(func(r *http.Request) (any, error) {
		return c.recoverTables(r.Context(), r.URL.Query().Get("rebind") == "true")
	}))
}

// administering admits the administrators of the Connect cluster, and audits the request.
func (c *Catalog) administering(h handler) handler {
	return func(r *http.Request) (any, error) {
		service.Audit(r.Context(), "Table", r.PathValue("name"))
		if err := c.cluster.Access.RequireAdministrator(r.Context()); err != nil {
			return nil, err
		}
		return h(r)
	}
}
