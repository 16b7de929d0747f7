package serde

import (
	"errors"
	"fmt"
	"slices"

	"github.com/moldau/moldau/serde/schema"
)

// IgnoreRulesProperty is the property with which services, converters and tools set Config.IgnoreRules.
const IgnoreRulesProperty = "moldau.schema.rules.ignore"

// ErrRules is wrapped by the error for an attempt to write with a schema that has rules for writers.
// This package runs no rules, so it would skip a condition, or write a field that a rule encrypts in
// plaintext.
var ErrRules = errors.New("the schema has a rule that Moldau cannot run")

// CheckRules returns an error that wraps ErrRules if a writer must run one of the rules, unless
// Config.IgnoreRules is set. rules may be nil.
func (r *Registry) CheckRules(rules *schema.RuleSet) error {
	if rules == nil || rules.EnableAt == "NONE" || r.config.IgnoreRules {
		return nil
	}
	for _, rule := range slices.Concat(rules.DomainRules, rules.EncodingRules) { // only readers run migration rules
		if !rule.Disabled && rule.Mode != "READ" {
			return fmt.Errorf("%w: %q of type %q; to write without it, disable the rule or set %s=true", ErrRules, rule.Name, rule.Type, IgnoreRulesProperty)
		}
	}
	return nil
}

// CheckWritable returns the result of CheckRules for the schema of a codec that a Registry has
// returned. The methods that encode return the same error.
func (c *Codec) CheckWritable() error { return c.unwritable }
