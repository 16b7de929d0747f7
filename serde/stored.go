package serde

import (
	"context"
	"fmt"
	"net/http"
	"net/url"
	"strconv"

	"github.com/moldau/moldau/serde/schema"
)

// Stored is the text of a registered schema, with everything that is needed to parse it or to
// register it under another subject.
type Stored struct {
	ID         ID
	Type       schema.Type
	Text       string
	References []schema.Reference // the direct references
	Sources    []schema.Source    // the texts of the direct and transitive references, deepest first
	Unwritable error              // the result of Registry.CheckRules
}

// StoredByID fetches the schema with a numeric id. The result is not cached.
func (r *Registry) StoredByID(ctx context.Context, id int32) (*Stored, error) {
	s, err := r.stored(ctx, "/schemas/ids/"+strconv.Itoa(int(id)))
	if err != nil {
		return nil, fmt.Errorf("schema %d: %w", id, err)
	}
	s.ID.Number = id
	return s, nil
}

// StoredLatest fetches the latest version of a subject. The result is not cached.
func (r *Registry) StoredLatest(ctx context.Context, subject string) (*Stored, error) {
	s, err := r.stored(ctx, "/subjects/"+url.PathEscape(subject)+"/versions/latest")
	if err != nil {
		return nil, fmt.Errorf("subject %s: %w", subject, err)
	}
	return s, nil
}

func (r *Registry) stored(ctx context.Context, path string) (*Stored, error) {
	var a schemaResponse
	if err := r.do(ctx, http.MethodGet, path, nil, &a); err != nil {
		return nil, err
	}
	if a.Type == "" {
		a.Type = schema.Avro
	}
	sources, err := r.sources(ctx, a.References)
	return &Stored{ID: ID{Number: a.ID}, Type: a.Type, Text: a.Schema, References: a.References, Sources: sources, Unwritable: r.CheckRules(a.Rules)}, err
}
