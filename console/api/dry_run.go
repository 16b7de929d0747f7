package api

import (
	"net/http"
	"path"
	"slices"
)

// dryRunRoutes holds the last path segments of the POST routes that support the query parameter dry.
var dryRunRoutes = [...]string{"import", "offsets", "preset", "redrive", "replicas", "settings"}

// checkDryRun rejects the dry run of a route that would apply its change.
func checkDryRun(r *http.Request) error {
	supported := r.Method == http.MethodGet || r.Method == http.MethodPost && slices.Contains(dryRunRoutes[:], path.Base(r.Pattern))
	if r.URL.Query().Get("dry") != "" && !supported {
		return badRequest("this operation does not support a dry run")
	}
	return nil
}
