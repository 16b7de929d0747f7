package tables

import (
	"encoding/json"
	"errors"
	"net/http"
	"slices"
	"strings"

	"github.com/moldau/moldau/internal/security/redact"
	"github.com/moldau/moldau/internal/service"
)

const (
	// Path is the path of the catalog's URI.
	Path = "/iceberg"
	// levelSeparator separates the levels of a namespace in a URL.
	levelSeparator = "\x1f"

	namespacesRoute = "/v1/namespaces"
	namespaceRoute  = namespacesRoute + "/{namespace}"
	tablesRoute     = namespaceRoute + "/tables"
	tableRoute      = tablesRoute + "/{table}"
)

type object = map[string]any

// handler returns the body of a response.
type handler func(r *http.Request) (any, error)

// ServeHTTP responds as Iceberg's REST API specifies.
func (h handler) ServeHTTP(w http.ResponseWriter, r *http.Request) {
	body, err := h(r)
	status := http.StatusOK
	if err != nil {
		e := classify(err)
		status = e.status
		body = object{"error": object{"code": status, "type": e.kind, "message": redact.URLs(e.message)}}
	} else if r.Method == http.MethodHead {
		w.WriteHeader(http.StatusNoContent)
		return
	}
	respond(w, status, body)
}

func classify(err error) *statusError {
	if e, ok := errors.AsType[*statusError](err); ok {
		return e
	}
	if _, ok := errors.AsType[*service.DeniedError](err); ok {
		return &statusError{http.StatusForbidden, "ForbiddenException", err.Error()}
	}
	return &statusError{http.StatusServiceUnavailable, "ServiceUnavailableException", err.Error()}
}

func respond(w http.ResponseWriter, status int, body any) {
	w.Header().Set("Content-Type", "application/json")
	w.WriteHeader(status)
	_ = json.NewEncoder(w).Encode(body) // fails only if the client has disconnected
}

// Handler returns a handler that serves the catalog's routes, and passes other requests to next. If the
// catalog is nil, its routes report that it is not enabled.
func Handler(c *Catalog, next http.Handler) http.Handler {
	if c == nil {
		return routing(http.HandlerFunc(func(w http.ResponseWriter, _ *http.Request) {
			message := "the built-in catalog is not enabled: set " + WarehouseSetting + " on each worker"
			service.Refuse(w, http.StatusNotFound, http.StatusNotFound, message)
		}), next)
	}
	mux := http.NewServeMux()
	c.addReaderRoutes(mux)
	c.addAdminRoutes(mux)
	return routing(mux, next)
}

// routing passes the requests for the catalog's paths to own, and all others to next.
func routing(own, next http.Handler) http.Handler {
	return http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		first, _, _ := strings.Cut(strings.TrimPrefix(r.URL.Path, "/"), "/")
		if "/"+first == Path || "/"+first == adminPath {
			own.ServeHTTP(w, r)
		} else {
			next.ServeHTTP(w, r)
		}
	})
}

func (c *Catalog) addReaderRoutes(mux *http.ServeMux) {
	var endpoints []string
	for _, route := range []struct {
		path   string
		handle handler
	}{
		{namespacesRoute, c.listNamespaces}, {namespaceRoute, c.loadNamespace},
		{tablesRoute, c.listTables}, {tableRoute, c.loadTable},
	} {
		mux.Handle("GET "+Path+route.path, route.handle)
		endpoint := strings.Replace(route.path, "/v1/", "/v1/{prefix}/", 1)
		if endpoints = append(endpoints, "GET "+endpoint); strings.HasSuffix(endpoint, "}") {
			endpoints = append(endpoints, "HEAD "+endpoint)
		}
	}
	mux.Handle("GET "+Path+"/v1/config", handler(func(*http.Request) (any, error) {
		return object{"defaults": c.ClientDefaults, "overrides": object{}, "endpoints": endpoints}, nil
	}))
	mux.Handle(Path+"/", handler(func(r *http.Request) (any, error) {
		if r.Method == http.MethodGet || r.Method == http.MethodHead {
			return nil, &statusError{http.StatusNotFound, "NotFoundException", "the catalog does not have this route"}
		}
		return nil, forbidden("the catalog is read-only: only the Iceberg sinks of this cluster write to it")
	}))
}

func dotted(namespace string) string { return strings.ReplaceAll(namespace, levelSeparator, ".") }

func namespaceOf(r *http.Request) string { return dotted(r.PathValue("namespace")) }

func nameOf(r *http.Request) string { return namespaceOf(r) + "." + r.PathValue("table") }

// within returns the caller's tables at any depth in a namespace. A namespace exists only if it has one.
func (c *Catalog) within(r *http.Request, namespace string) ([]*table, error) {
	tables, err := c.readable(r.Context(), func(t *table) bool {
		return namespace == "" || strings.HasPrefix(t.Name, namespace+".")
	})
	if err == nil && len(tables) == 0 && namespace != "" {
		err = noNamespace(namespace)
	}
	return tables, err
}

func (c *Catalog) listNamespaces(r *http.Request) (any, error) {
	parent, depth := dotted(r.URL.Query().Get("parent")), 0
	if parent != "" {
		depth = 1 + strings.Count(parent, ".")
	}
	tables, err := c.within(r, parent)
	namespaces := [][]string{}
	for _, t := range tables {
		if levels := strings.Split(t.namespace(), "."); len(levels) > depth {
			namespaces = append(namespaces, levels[:depth+1])
		}
	}
	return object{"namespaces": slices.CompactFunc(namespaces, slices.Equal)}, err
}

func (c *Catalog) loadNamespace(r *http.Request) (any, error) {
	_, err := c.within(r, namespaceOf(r))
	return object{"namespace": strings.Split(namespaceOf(r), "."), "properties": object{}}, err
}

func (c *Catalog) listTables(r *http.Request) (any, error) {
	namespace := namespaceOf(r)
	tables, err := c.within(r, namespace)
	identifiers := []object{}
	for _, t := range tables {
		if t.namespace() == namespace {
			name := strings.TrimPrefix(t.Name, namespace+".")
			identifiers = append(identifiers, object{"namespace": strings.Split(namespace, "."), "name": name})
		}
	}
	return object{"identifiers": identifiers}, err
}

func (c *Catalog) loadTable(r *http.Request) (any, error) {
	name := nameOf(r)
	tables, err := c.readable(r.Context(), func(t *table) bool { return t.Name == name })
	switch {
	case err != nil:
		return nil, err
	case len(tables) == 0:
		return nil, noTable(name)
	case r.Method == http.MethodHead:
		return nil, nil
	}
	return c.load(r.Context(), tables[0])
}
