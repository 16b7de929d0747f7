package schema

import (
	"crypto/md5"
	"encoding/binary"
	"hash"
	"maps"
	"slices"

	"github.com/google/uuid"
)

// Reference identifies a registered schema that another schema uses.
type Reference struct {
	Name    string `json:"name"`
	Subject string `json:"subject"`
	Version int    `json:"version"`
}

// NormalizeReferences returns the references of a normalized schema: sorted and without duplicates.
func NormalizeReferences(references []Reference) []Reference {
	sorted := slices.Clone(references)
	slices.SortStableFunc(sorted, func(a, b Reference) int {
		if a.Subject != b.Subject {
			if a.Subject < b.Subject {
				return -1
			}
			return 1
		}
		return a.Version - b.Version
	})
	kept := sorted[:0]
	for _, r := range sorted {
		if !slices.Contains(kept, r) {
			kept = append(kept, r)
		}
	}
	return kept
}

// Metadata is user-defined information that is attached to a schema.
type Metadata struct {
	Tags       map[string][]string `json:"tags,omitempty"`
	Properties map[string]string   `json:"properties,omitempty"`
	Sensitive  []string            `json:"sensitive,omitempty"`
}

// RuleSet holds the data contract rules that clients apply to the records of a schema.
type RuleSet struct {
	MigrationRules []Rule `json:"migrationRules,omitempty"`
	DomainRules    []Rule `json:"domainRules,omitempty"`
	EncodingRules  []Rule `json:"encodingRules,omitempty"`
	EnableAt       string `json:"enableAt,omitempty"`
}

// Rule is one rule of a RuleSet.
type Rule struct {
	Name      string            `json:"name,omitempty"`
	Doc       string            `json:"doc,omitempty"`
	Kind      string            `json:"kind,omitempty"`
	Mode      string            `json:"mode,omitempty"`
	Type      string            `json:"type,omitempty"`
	Tags      []string          `json:"tags,omitempty"`
	Params    map[string]string `json:"params,omitempty"`
	Expr      string            `json:"expr,omitempty"`
	OnSuccess string            `json:"onSuccess,omitempty"`
	OnFailure string            `json:"onFailure,omitempty"`
	Disabled  bool              `json:"disabled"`
}

// GUID is a hash of a schema's text, references, metadata and rules. A registry uses it to look up
// the schema. All registries compute the same GUID for the same schema.
type GUID [md5.Size]byte

// String returns the GUID in the format of the REST API.
func (g GUID) String() string {
	return uuid.UUID(g).String()
}

// Fingerprint returns the GUID of a schema. text is the result of Schema.String. metadata and rules
// may be nil.
func Fingerprint(text string, references []Reference, metadata *Metadata, rules *RuleSet) (guid GUID) {
	h := hasher{md5.New()}
	h.strings(text)
	for _, r := range references {
		h.strings(r.Name, r.Subject)
		h.Write(binary.BigEndian.AppendUint32(nil, uint32(r.Version)))
	}
	if metadata != nil {
		h.Write([]byte{1}) // distinguishes empty from nil
		h.metadata(metadata)
	}
	if rules != nil {
		h.Write([]byte{1})
		for _, list := range [...][]Rule{rules.MigrationRules, rules.DomainRules, rules.EncodingRules} {
			for i := range list {
				h.rule(&list[i])
			}
		}
		h.strings(rules.EnableAt)
	}
	h.Sum(guid[:0])
	return guid
}

type hasher struct{ hash.Hash }

func (h hasher) strings(list ...string) {
	for _, s := range list {
		h.Write([]byte(s))
	}
}

// set hashes a list of strings, ignoring order and duplicates.
func (h hasher) set(list []string) {
	h.strings(slices.Compact(slices.Sorted(slices.Values(list)))...)
}

func (h hasher) pairs(m map[string]string) {
	for _, key := range slices.Sorted(maps.Keys(m)) {
		h.strings(key, m[key])
	}
}

func (h hasher) metadata(m *Metadata) {
	for _, key := range slices.Sorted(maps.Keys(m.Tags)) {
		h.strings(key)
		h.set(m.Tags[key])
	}
	h.pairs(m.Properties)
	h.set(m.Sensitive)
}

func (h hasher) rule(r *Rule) {
	h.strings(r.Name, r.Doc, r.Kind, r.Mode, r.Type)
	h.set(r.Tags)
	h.pairs(r.Params)
	h.strings(r.Expr, r.OnSuccess, r.OnFailure)
	if r.Disabled {
		h.Write([]byte{1})
	}
}
