package store

import (
	"errors"
	"maps"
	"slices"
	"strings"

	"github.com/moldau/moldau/serde/schema"
)

// versionProperty is the metadata property in which Confluent Schema Registry records a version, so
// that the same text can be registered as several versions.
const versionProperty = "confluent:version"

// Candidate is a schema to be registered, looked up or checked.
type Candidate struct {
	Subject    string
	Version    int32 // 0 if unspecified, Latest for the next version
	ID         int32 // -1 if unspecified
	Type       schema.Type
	Text       string
	References []schema.Reference
	Metadata   *schema.Metadata
	Rules      *schema.RuleSet
	Normalize  bool

	passed passed // nil without a rehearsal
}

// prepared is a parsed candidate.
type prepared struct {
	*Content
	parsed   schema.Schema
	passed   passed
	identity identity // set only with passed
}

// prepare parses a candidate. It returns nil for an empty text. If strict is set, it rejects
// mistakes that older registries accepted. If plain is set, it leaves the text as given.
func (s *Store) prepare(c *Candidate, strict, plain bool) (*prepared, error) {
	if strings.TrimSpace(c.Text) == "" {
		return nil, nil
	}
	references, err := s.latestReferences(c.Subject, c.References, !strict)
	if err != nil {
		return nil, s.unreadable(c.Type, err)
	}
	parsed, err := s.parse(c.Subject, c.Type, c.Text, references, strict)
	if err != nil {
		return nil, s.unreadable(c.Type, err)
	}
	if c.Normalize && !plain {
		if parsed, err = parsed.Normalize(); err != nil {
			return nil, s.unreadable(c.Type, err)
		}
		references = schema.NormalizeReferences(references)
	}
	content := &Content{Type: parsed.Type(), Text: parsed.String(), References: references, Metadata: c.Metadata, Rules: c.Rules}
	content.GUID = schema.Fingerprint(content.Text, references, c.Metadata, c.Rules)
	p := &prepared{Content: content, parsed: parsed, passed: c.passed}
	if p.passed != nil {
		p.identity = s.identityOf(c.Subject, content)
	}
	return p, nil
}

// unreadable returns Confluent's error for a text that is not a valid schema.
func (s *Store) unreadable(kind schema.Type, err error) *Error {
	var why *schema.Error
	if kind == "" {
		kind = schema.Avro
	}
	switch {
	case errors.As(err, &why) && why.TooLarge:
		return newError(42209, "Register operation failed because schema is too large: %v", err)
	case kind != schema.Avro && kind != schema.JSON && kind != schema.Protobuf:
		return invalidSchema("Invalid schema type %s", kind)
	}
	return invalidSchema("Invalid schema of type %s, details: %v", kind, err)
}

// latestReferences replaces version -1 in references with the latest version.
func (s *Store) latestReferences(subject string, references []schema.Reference, deleted bool) ([]schema.Reference, error) {
	if !slices.ContainsFunc(references, func(r schema.Reference) bool { return r.Version == Latest }) {
		return references, nil
	}
	out := slices.Clone(references)
	for i, r := range out {
		if r.Version == Latest {
			found, err := s.reference(subject, r, deleted)
			if err != nil {
				return nil, err
			}
			out[i].Version = int(found.Version)
		}
	}
	return out, nil
}

// reference resolves a reference of a subject's schema.
func (s *Store) reference(subject string, r schema.Reference, deleted bool) (*Schema, error) {
	target := relativeTo(subject, r.Subject)
	one := s.Version(target, int32(r.Version), deleted)
	if one == nil {
		return nil, &schema.Error{Reason: "No schema reference found for subject \"" + target + "\" and version " + itoa(int32(r.Version))}
	}
	return one, nil
}

// sources returns the texts of the direct and transitive references of a subject's schema.
func (s *Store) sources(subject string, references []schema.Reference, deleted bool) ([]schema.Source, error) {
	return schema.Resolve(qualified(subject, references), func(r schema.Reference) (string, []schema.Reference, error) {
		one, err := s.reference(subject, r, deleted)
		if err != nil {
			return "", nil, err
		}
		return one.Text, qualified(one.Subject, one.References), nil
	})
}

// TextBytes returns the size of a schema's text together with its references.
func (s *Store) TextBytes(subject, text string, references []schema.Reference) int {
	bytes := len(text)
	if len(references) == 0 {
		return bytes
	}
	sources, _ := s.sources(subject, references, true) // parsing reports the error
	for _, source := range sources {
		bytes += len(source.Text)
	}
	return bytes
}

// CheckBytes returns the largest amount of text that a check of a candidate holds in parsed form: the candidate
// and one older version.
func (s *Store) CheckBytes(c *Candidate, olders []*Schema) int {
	largest := 0
	for _, old := range olders {
		largest = max(largest, s.TextBytes(old.Subject, old.Text, old.References))
	}
	return s.TextBytes(c.Subject, c.Text, c.References) + largest
}

// parse parses a schema text together with its references.
func (s *Store) parse(subject string, kind schema.Type, text string, references []schema.Reference, strict bool) (schema.Schema, error) {
	sources, err := s.sources(subject, references, !strict)
	if err != nil {
		return nil, err
	}
	if strict {
		return schema.Parse(kind, text, sources...)
	}
	return schema.ParseStored(kind, text, sources...)
}

// qualified qualifies references with the context of the referencing schema.
func qualified(parent string, references []schema.Reference) []schema.Reference {
	if ContextOf(parent) == DefaultContext {
		return references
	}
	out := slices.Clone(references)
	for i := range out {
		if out[i].Subject != "" {
			out[i].Subject = relativeTo(parent, out[i].Subject)
		}
	}
	return out
}

// Qualified returns the references of a schema, qualified with their contexts.
func (s *Schema) Qualified() []schema.Reference { return qualified(s.Subject, s.References) }

// Parsed parses a stored schema.
func (s *Store) Parsed(one *Schema) (schema.Schema, error) {
	parsed, err := s.parse(one.Subject, one.Type, one.Text, one.References, false)
	if err != nil {
		return nil, s.unreadable(one.Type, err)
	}
	return parsed, nil
}

// equivalent reports whether a candidate denotes an existing version even though they differ. They
// may differ in the version recorded in the metadata, or because the candidate inlines the
// references.
func (s *Store) equivalent(p *prepared, old *Schema) bool {
	if p.Type != old.Type || !sameRules(p.Rules, old.Rules) || !sameMetadata(p.Metadata, old.Metadata) {
		return false
	}
	if p.Text == old.Text && slices.Equal(p.References, old.References) {
		return true
	}
	if p.Type != schema.Avro || len(p.References) > 0 || len(old.References) == 0 {
		return false
	}
	parsed, err := s.Parsed(old)
	return err == nil && parsed.Format("resolved") == p.Text
}

func sameRules(a, b *schema.RuleSet) bool {
	return schema.Fingerprint("", nil, nil, a) == schema.Fingerprint("", nil, nil, b)
}

func sameMetadata(a, b *schema.Metadata) bool {
	return schema.Fingerprint("", nil, withoutVersion(a), nil) == schema.Fingerprint("", nil, withoutVersion(b), nil)
}

// withoutVersion returns metadata without the version property, or nil if nothing else remains.
func withoutVersion(m *schema.Metadata) *schema.Metadata {
	if m == nil || m.Properties[versionProperty] == "" {
		return m
	}
	out := *m
	out.Properties = maps.Clone(m.Properties)
	delete(out.Properties, versionProperty)
	if len(out.Properties) == 0 && len(out.Tags) == 0 && len(out.Sensitive) == 0 {
		return nil
	}
	return &out
}

func withVersion(m *schema.Metadata, version int32) *schema.Metadata {
	out := schema.Metadata{}
	if m != nil {
		out = *m
	}
	out.Properties = maps.Clone(out.Properties)
	if out.Properties == nil {
		out.Properties = map[string]string{}
	}
	out.Properties[versionProperty] = itoa(version)
	return &out
}

// Asked reports whether a schema was registered as requested: the candidate supplied a text, and
// the metadata and rules are the same.
func (s *Schema) Asked(c *Candidate) bool {
	return c.Text != "" && sameRules(c.Rules, s.Rules) && sameMetadata(c.Metadata, s.Metadata)
}
