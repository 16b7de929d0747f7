package registryclient

import (
	"cmp"
	"encoding/json"
	"strings"
)

// Latest selects the latest version of a subject.
const Latest = -1

// Error codes of the registry.
const (
	NoSubject = 40401
	NoSchema  = 40403
	NoConfig  = 40408 // the subject has no compatibility level of its own
	NoMode    = 40409 // the subject has no mode of its own
)

// Schema is a schema in a request or a response. The CLI prints it as JSON.
type Schema struct {
	Subject    string      `json:"subject,omitempty"`
	Version    int         `json:"version,omitempty"`
	ID         int         `json:"id,omitempty"`
	GUID       string      `json:"guid,omitempty"`
	Type       string      `json:"schemaType,omitempty"` // empty means AVRO
	References []Reference `json:"references,omitempty"`
	Metadata   Object      `json:"metadata,omitempty"`
	RuleSet    Object      `json:"ruleSet,omitempty"`
	Schema     string      `json:"schema,omitempty"`
}

// Reference names a schema that another schema uses.
type Reference struct {
	Name    string `json:"name"`
	Subject string `json:"subject"`
	Version int    `json:"version"`
}

// Object is the text of a JSON object. It is empty for null.
type Object string

// MarshalJSON implements json.Marshaler.
func (o Object) MarshalJSON() ([]byte, error) { return []byte(cmp.Or(o, "null")), nil }

// UnmarshalJSON implements json.Unmarshaler.
func (o *Object) UnmarshalJSON(text []byte) error {
	*o = Object(strings.TrimPrefix(string(text), "null"))
	return nil
}

// Compatibility is the result of a compatibility check.
type Compatibility struct {
	Compatible bool     `json:"is_compatible"`
	Messages   []string `json:"messages"`
}

// Section is a group of settings. Each subject has both sections, and so does the registry.
type Section string

// The sections.
const (
	Config Section = "config"
	Mode   Section = "mode"
)

// Settings holds the JSON values of a section by name.
type Settings map[string]json.RawMessage

// Text returns the value of a setting. A value that is not a string stays JSON text.
func (s Settings) Text(name string) (text string) {
	if json.Unmarshal(s[name], &text) != nil {
		return string(s[name])
	}
	return text
}
