package format

import (
	"context"
	"errors"
	"fmt"
	"math"
	"net/http"
	"reflect"
	"slices"
	"sync"

	"github.com/moldau/moldau/serde"
	"github.com/moldau/moldau/serde/schema"
)

// Schema is a registry schema together with the texts of its references.
type Schema struct {
	ID         int    // 0 if the schema is not registered
	Type       string // AVRO, JSON or PROTOBUF
	Text       string
	References []Reference `json:",omitempty"` // direct and transitive, deepest first
	// Unwritable is the error for a schema whose rules a writer would have to run.
	Unwritable error `json:"-"`
}

// Reference is a schema that another schema refers to. Subject is empty for a transitive reference.
type Reference struct {
	Name    string
	Subject string `json:",omitempty"`
	Version int    `json:",omitempty"`
	Text    string
}

// Parse parses the schema with its references.
func (s Schema) Parse() (schema.Schema, error) {
	sources := make([]schema.Source, len(s.References))
	for i, r := range s.References {
		sources[i] = schema.Source{Name: r.Name, Text: r.Text}
	}
	return schema.ParseStored(schema.Type(s.Type), s.Text, sources...)
}

// Registry is the part of a schema registry that the formats use.
type Registry interface {
	// ByID returns the schema with an id, or ErrNotFound.
	ByID(id int) (Schema, error)
	// Latest returns the latest version of a subject, or ErrNotFound.
	Latest(subject string) (Schema, error)
	// Register adds a version to a subject, unless the subject has it, and returns the schema's id.
	// It returns ErrIncompatible if the registry rejects the schema.
	Register(subject string, s Schema) (id int, err error)
}

// The errors of a Registry. Test for them with errors.Is.
var (
	ErrNotFound     = errors.New("the schema does not exist")
	ErrIncompatible = errors.New("the schema registry rejected the schema")
	// ErrUnavailable means that the registry did not respond or denied access. A record that fails
	// with this error is not malformed, so the caller must retry or stop instead of skipping it.
	ErrUnavailable = errors.New("the schema registry is unavailable")
	// ErrNoRegistry is the error for a format that needs a registry if there is none.
	ErrNoRegistry = fmt.Errorf("%w: none is configured; set ksql.schema.registry.url", ErrUnavailable)
)

// Subject returns the subject for the keys or the values of a topic.
func Subject(topic string, key bool) string {
	if key {
		return topic + "-key"
	}
	return topic + "-value"
}

// Remote returns a Registry that sends requests with a client. It returns nil if the client is nil.
func Remote(ctx context.Context, client *serde.Registry) Registry {
	if client == nil {
		return nil
	}
	return remote{ctx, client}
}

type remote struct {
	ctx    context.Context
	client *serde.Registry
}

func (r remote) ByID(id int) (Schema, error) {
	if id < 0 || id > math.MaxInt32 {
		return Schema{}, ErrNotFound
	}
	return fromStored(r.client.StoredByID(r.ctx, int32(id)))
}

func (r remote) Latest(subject string) (Schema, error) {
	return fromStored(r.client.StoredLatest(r.ctx, subject))
}

func (r remote) Register(subject string, s Schema) (int, error) {
	var direct []schema.Reference
	for _, ref := range s.References {
		if ref.Subject != "" {
			direct = append(direct, schema.Reference{Name: ref.Name, Subject: ref.Subject, Version: ref.Version})
		}
	}
	id, err := r.client.Register(r.ctx, subject, schema.Type(s.Type), s.Text, direct...)
	if err != nil {
		return 0, classify(err)
	}
	return int(id.Number), nil
}

func fromStored(stored *serde.Stored, err error) (Schema, error) {
	if err != nil {
		return Schema{}, classify(err)
	}
	s := Schema{ID: int(stored.ID.Number), Type: string(stored.Type), Text: stored.Text, Unwritable: stored.Unwritable}
	for _, source := range stored.Sources {
		ref := Reference{Name: source.Name, Text: source.Text}
		if i := slices.IndexFunc(stored.References, func(r schema.Reference) bool { return r.Name == ref.Name }); i >= 0 {
			ref.Subject, ref.Version = stored.References[i].Subject, stored.References[i].Version
		}
		s.References = append(s.References, ref)
	}
	return s, nil
}

func classify(err error) error {
	class := ErrUnavailable
	if e, ok := errors.AsType[*serde.Error](err); ok {
		switch {
		case e.Status == http.StatusNotFound && e.Code != e.Status: // a plain 404 is not from a registry
			class = ErrNotFound
		case e.Status == http.StatusConflict, e.Status == http.StatusUnprocessableEntity:
			class = ErrIncompatible
		}
	}
	return fmt.Errorf("%w: %w", class, err)
}

// MemoryRegistry is a Registry for tests. It does not check compatibility. It is safe for
// concurrent use.
type MemoryRegistry struct {
	mu       sync.Mutex
	schemas  []Schema
	subjects map[string][]int // the ids of the versions
}

// NewMemoryRegistry returns an empty registry.
func NewMemoryRegistry() *MemoryRegistry { return &MemoryRegistry{subjects: map[string][]int{}} }

// ByID implements Registry.
func (m *MemoryRegistry) ByID(id int) (Schema, error) {
	m.mu.Lock()
	defer m.mu.Unlock()
	return m.byID(id)
}

func (m *MemoryRegistry) byID(id int) (Schema, error) {
	if i := slices.IndexFunc(m.schemas, func(s Schema) bool { return s.ID == id }); i >= 0 {
		return m.schemas[i], nil
	}
	return Schema{}, ErrNotFound
}

// Latest implements Registry.
func (m *MemoryRegistry) Latest(subject string) (Schema, error) {
	m.mu.Lock()
	defer m.mu.Unlock()
	ids := m.subjects[subject]
	if len(ids) == 0 {
		return Schema{}, ErrNotFound
	}
	return m.byID(ids[len(ids)-1])
}

// Register implements Registry. A schema that has an ID keeps it, so that a test can choose ids.
func (m *MemoryRegistry) Register(subject string, s Schema) (int, error) {
	parsed, err := s.Parse()
	if err != nil {
		return 0, fmt.Errorf("%w: %w", ErrIncompatible, err)
	}
	s.Text = parsed.String()
	m.mu.Lock()
	defer m.mu.Unlock()
	highest := 0
	for _, known := range m.schemas {
		highest = max(highest, known.ID)
		if s.ID == 0 && known.Type == s.Type && known.Text == s.Text && reflect.DeepEqual(known.References, s.References) {
			s.ID = known.ID
		}
	}
	if s.ID == 0 {
		s.ID = highest + 1
	}
	if _, err := m.byID(s.ID); err != nil {
		m.schemas = append(m.schemas, s)
	}
	if !slices.Contains(m.subjects[subject], s.ID) {
		m.subjects[subject] = append(m.subjects[subject], s.ID)
	}
	return s.ID, nil
}
