package api

import (
	"errors"
	"net/http"
	"strconv"
	"time"

	"github.com/moldau/moldau/console/internal/outline"
	"github.com/moldau/moldau/serde"
	"github.com/moldau/moldau/serde/schema"
)

// latestVersion selects the latest version of a subject.
const latestVersion = -1

// requestedSchema loads the schema that the parameters subject and version name, with the caller's
// credentials. The default version is the latest.
func (r *request) requestedSchema() (s schema.Schema, err error) {
	if r.cluster.SchemaOf == nil {
		return nil, httpError{http.StatusNotImplemented, "Schema Registry is not configured: set schema.registry.url"}
	}
	params, version := r.URL.Query(), latestVersion
	if params.Has("version") {
		version, err = strconv.Atoi(params.Get("version"))
	}
	if err != nil || params.Get("subject") == "" {
		return nil, badRequest("the request requires a subject, and its version must be a number")
	}
	s, err = r.cluster.SchemaOf(r.Context(), params.Get("subject"), version)
	var rejected *serde.Error
	if errors.As(err, &rejected) && (rejected.Status == http.StatusForbidden || rejected.Status == http.StatusNotFound) {
		return nil, httpError{rejected.Status, err.Error()}
	}
	return s, err
}

// schemaFields returns the table of a schema's fields.
func schemaFields(r *request) (any, error) {
	s, err := r.requestedSchema()
	if err != nil {
		return nil, err
	}
	fields, truncated, err := outline.Fields(s)
	return map[string]any{"fields": fields, "truncated": truncated}, err
}

// schemaSample returns a value of a schema. The value is JSON in a string, because JavaScript would round
// its numbers.
func schemaSample(r *request) (any, error) {
	s, err := r.requestedSchema()
	if err != nil {
		return nil, err
	}
	sample, err := outline.Sample(s, time.UnixMilli(r.api.Clock.Wall()))
	if err != nil {
		return nil, httpError{http.StatusUnprocessableEntity, err.Error()}
	}
	return map[string]string{"sample": sample}, nil
}
