package store

import (
	"cmp"
	"slices"
	"strings"

	"github.com/moldau/moldau/serde/schema"
)

// Mode determines which operations are allowed on a subject.
type Mode string

// The modes. ReadOnlyOverride applies to every subject, regardless of the subject's own mode.
const (
	ReadWrite        Mode = "READWRITE"
	ReadOnly         Mode = "READONLY"
	ReadOnlyOverride Mode = "READONLY_OVERRIDE"
	Import           Mode = "IMPORT"
	Forward          Mode = "FORWARD"
)

func (m Mode) valid() bool {
	return slices.Contains([]Mode{ReadWrite, ReadOnly, ReadOnlyOverride, Import, Forward}, m)
}

func (m Mode) readOnly() bool  { return m == ReadOnly || m == ReadOnlyOverride }
func (m Mode) importing() bool { return m == Import || m == Forward }

// Config is the configuration of a subject, a context or the whole registry. A stored Config is
// never modified.
type Config struct {
	Alias               string           `json:"alias,omitempty"`
	AliasForDeks        string           `json:"aliasForDeks,omitempty"`
	Normalize           *bool            `json:"normalize,omitempty"`
	ValidateFields      *bool            `json:"validateFields,omitempty"`
	ValidateNewSchemas  *bool            `json:"validateNewSchemas,omitempty"`
	ValidateRules       *bool            `json:"validateRules,omitempty"`
	CompatibilityLevel  string           `json:"compatibilityLevel,omitempty"`
	CompatibilityPolicy string           `json:"compatibilityPolicy,omitempty"`
	CompatibilityGroup  string           `json:"compatibilityGroup,omitempty"`
	DefaultMetadata     *schema.Metadata `json:"defaultMetadata,omitempty"`
	OverrideMetadata    *schema.Metadata `json:"overrideMetadata,omitempty"`
	DefaultRuleSet      *schema.RuleSet  `json:"defaultRuleSet,omitempty"`
	OverrideRuleSet     *schema.RuleSet  `json:"overrideRuleSet,omitempty"`
}

// configValue is the record value for a Config.
type configValue struct {
	Subject string `json:"subject,omitempty"`
	Config
}

// on reports whether a setting is enabled. An unset setting is disabled.
func on(setting *bool) bool { return setting != nil && *setting }

func (s *Store) validatesNew(c *Config) bool {
	if c.ValidateNewSchemas == nil {
		return !s.defaults.Lenient
	}
	return *c.ValidateNewSchemas
}

// withLevel fills in the default compatibility level.
func (s *Store) withLevel(c *Config) *Config {
	if c == nil || c.CompatibilityLevel != "" {
		return c
	}
	filled := *c
	filled.CompatibilityLevel = s.defaults.Compatibility
	return &filled
}

// Config returns the configuration set directly on a subject or context, or nil. The global
// configuration always has a compatibility level.
func (s *Store) Config(name string) *Config {
	s.mu.RLock()
	defer s.mu.RUnlock()
	return s.config(name)
}

func (s *Store) config(name string) *Config {
	if c := s.configs[name]; c != nil {
		return s.withLevel(c)
	}
	if name == "" || name == globalContext {
		return s.withLevel(&Config{})
	}
	return nil
}

// ConfigInScope returns the effective configuration of a name: its own, otherwise its context's,
// otherwise the global configuration. Unset fields of its own configuration, except the
// compatibility level, come from the global configuration.
func (s *Store) ConfigInScope(name string) *Config {
	s.mu.RLock()
	defer s.mu.RUnlock()
	own := s.configs[name]
	if own == nil || name == "" {
		for _, wider := range scopes(name) {
			if c := s.configs[wider]; c != nil {
				return s.withLevel(c)
			}
		}
		return s.withLevel(&Config{})
	}
	merged, global := *s.withLevel(own), s.config("")
	merged.Normalize = cmp.Or(own.Normalize, global.Normalize)
	merged.ValidateFields = cmp.Or(own.ValidateFields, global.ValidateFields)
	merged.ValidateNewSchemas = cmp.Or(own.ValidateNewSchemas, global.ValidateNewSchemas)
	merged.ValidateRules = cmp.Or(own.ValidateRules, global.ValidateRules)
	merged.CompatibilityPolicy = cmp.Or(own.CompatibilityPolicy, global.CompatibilityPolicy)
	merged.CompatibilityGroup = cmp.Or(own.CompatibilityGroup, global.CompatibilityGroup)
	return &merged
}

// scopes returns the names from which a name inherits its settings, in order of precedence.
func scopes(name string) []string {
	return []string{contextName(name), globalContext}
}

// Mode returns the mode set directly on a subject or context, or "". The global mode is never
// empty.
func (s *Store) Mode(name string) Mode {
	s.mu.RLock()
	defer s.mu.RUnlock()
	if m := s.modes[name]; m != "" || name != "" && name != globalContext {
		return m
	}
	return ReadWrite
}

// ModeInScope returns the effective mode of a name.
func (s *Store) ModeInScope(name string) Mode {
	s.mu.RLock()
	defer s.mu.RUnlock()
	return s.modeInScope(name)
}

func (s *Store) modeInScope(name string) Mode {
	if s.modes[""] == ReadOnlyOverride || s.modes[globalContext] == ReadOnlyOverride {
		return ReadOnlyOverride
	}
	for _, one := range append([]string{name}, scopes(name)...) {
		if m := s.modes[one]; m != "" {
			return m
		}
	}
	return ReadWrite
}

// Resolve returns the target if a subject is an alias, and the name itself otherwise. A context
// cannot be an alias.
func (s *Store) Resolve(name string) string {
	s.mu.RLock()
	defer s.mu.RUnlock()
	if c := s.configs[name]; c != nil && c.Alias != "" && !isContext(name) {
		return relativeTo(name, c.Alias)
	}
	return name
}

// aliases returns the sorted aliases of each subject.
func (s *Store) aliases() map[string][]string {
	out := map[string][]string{}
	for name, c := range s.configs { //det:ok sorted below
		if c.Alias != "" {
			target := relativeTo(name, c.Alias)
			out[target] = append(out[target], name)
		}
	}
	for _, names := range out { //det:ok the entries are independent
		slices.SortFunc(names, strings.Compare)
	}
	return out
}
