package resource

import (
	"bytes"
	"encoding/json"
	"errors"
	"maps"
	"slices"
	"strings"

	"github.com/moldau/moldau/internal/base/units"
)

// Config maps the names of properties to their values.
type Config map[string]Value

// Value is the value of a property. It is written as a string, a number, a boolean, a list of
// those, or an object with the field valueFrom. The elements of a list are joined with commas.
type Value struct {
	Text      string
	ValueFrom *SecretSource
}

// Secret is a value that is stored outside the resource.
type Secret struct {
	ValueFrom *SecretSource `json:"valueFrom"`
}

// SecretSource locates a secret. Exactly one of Env, File and SecretKeyRef is set.
type SecretSource struct {
	Env          string        `json:"env,omitempty"`
	File         string        `json:"file,omitempty"`
	SecretKeyRef *SecretKeyRef `json:"secretKeyRef,omitempty"`
	// Optional keeps the value in the cluster if the source does not exist.
	Optional bool `json:"optional,omitempty"`
}

// SecretKeyRef selects a key of a Kubernetes Secret.
type SecretKeyRef struct {
	Name     string `json:"name"`
	Key      string `json:"key"`
	Optional bool   `json:"optional,omitempty"`
}

// IsOptional reports whether the source may be missing.
func (s SecretSource) IsOptional() bool {
	return s.Optional || s.SecretKeyRef != nil && s.SecretKeyRef.Optional
}

// MarshalJSON implements json.Marshaler.
func (v Value) MarshalJSON() ([]byte, error) {
	if v.ValueFrom != nil {
		return json.Marshal(Secret{v.ValueFrom})
	}
	return json.Marshal(v.Text)
}

// UnmarshalJSON implements json.Unmarshaler. Numbers keep their text.
func (v *Value) UnmarshalJSON(text []byte) error {
	invalid := errors.New("the value of a property must be a string, a number, a boolean, a list of those, or an object with valueFrom")
	d := json.NewDecoder(bytes.NewReader(text))
	d.UseNumber()
	d.DisallowUnknownFields()
	if bytes.HasPrefix(bytes.TrimSpace(text), []byte("{")) {
		var secret Secret
		if d.Decode(&secret) != nil || secret.ValueFrom == nil {
			return invalid
		}
		*v = Value{ValueFrom: secret.ValueFrom}
		return nil
	}
	var decoded any
	if err := d.Decode(&decoded); err != nil {
		return err
	}
	list, ok := decoded.([]any)
	if !ok {
		list = []any{decoded}
	}
	parts := make([]string, len(list))
	for i, element := range list {
		switch e := element.(type) {
		case string:
			parts[i] = e
		case json.Number:
			parts[i] = e.String()
		case bool:
			if parts[i] = "false"; e {
				parts[i] = "true"
			}
		default:
			return invalid
		}
	}
	*v = Value{Text: strings.Join(parts, ",")}
	return nil
}

// Names returns the sorted names of the properties.
func (c Config) Names() []string { return slices.Sorted(maps.Keys(c)) }

func (c Config) check(k *checker, path string, secrets bool) {
	for _, name := range c.Names() {
		switch from := c[name].ValueFrom; {
		case name == "" || name != strings.TrimSpace(name):
			k.failf(path+"."+name, "invalid property name %q: must not be empty, or start or end with a space", name)
		case from != nil && !secrets:
			k.failf(path+"."+name, "%s cannot have valueFrom: this kind has no secret properties", name)
		case from != nil:
			from.check(k, path+"."+name+".valueFrom")
		}
	}
}

// removeUnits replaces values such as 7d with the numbers that the cluster reports, so that a plan finds no difference.
func (c Config) removeUnits(k *checker) {
	for _, name := range c.Names() {
		if plain, err := units.Plain(name, c[name].Text); err != nil {
			k.failf("spec.config."+name, "%v", err)
		} else if plain != c[name].Text {
			c[name] = Value{Text: plain}
		}
	}
}

func (s *SecretSource) check(c *checker, path string) {
	if count(s.Env != "", s.File != "", s.SecretKeyRef != nil) != 1 {
		c.failf(path, "valueFrom must have exactly one of env, file and secretKeyRef")
	}
	if ref := s.SecretKeyRef; ref != nil {
		for _, name := range []string{ref.Name, ref.Key} {
			if !isPlainName(name) {
				c.failf(path+".secretKeyRef", "secretKeyRef needs a name and a key that consist of ASCII letters, digits, '.', '_' and '-'")
			}
		}
	}
}
