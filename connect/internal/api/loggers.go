package api

import (
	"net/http"
	"strings"

	"github.com/moldau/moldau/connect/internal/loglevel"
)

func (a *api) loggers(*http.Request) (int, any, error) { return http.StatusOK, a.Levels.All(), nil }

func (a *api) logger(r *http.Request) (int, any, error) {
	level, ok := a.Levels.All()[r.PathValue("logger")]
	if !ok {
		return 0, nil, statusError(http.StatusNotFound, "Logger %s not found.", r.PathValue("logger"))
	}
	return http.StatusOK, level, nil
}

// isClusterScope reports whether a request changes the log level of all workers.
func isClusterScope(r *http.Request) bool {
	return strings.EqualFold(r.URL.Query().Get("scope"), "cluster")
}

// setLevel sets a log level on this worker, or on all workers with scope=cluster. The level lasts
// until the worker restarts.
func (a *api) setLevel(r *http.Request) (int, any, error) {
	var body struct{ Level *string }
	if err := read(r, &body); err != nil {
		return 0, nil, err
	}
	if body.Level == nil {
		return 0, nil, statusError(http.StatusBadRequest, "Desired 'level' parameter was not specified in request.")
	}
	level, ok := loglevel.Parse(*body.Level)
	if !ok {
		return 0, nil, statusError(http.StatusNotFound, "invalid log level '%s'.", *body.Level)
	}
	if isClusterScope(r) {
		return http.StatusNoContent, nil, a.Herder.AskLogLevel(r.Context(), r.PathValue("logger"), level.Name)
	}
	affected, err := a.Levels.Set(r.PathValue("logger"), level, a.Herder.Clock.Wall())
	if err != nil {
		return 0, nil, statusError(http.StatusBadRequest, "%v", err)
	}
	return http.StatusOK, affected, nil
}
