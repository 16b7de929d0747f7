package store

import (
	"maps"
	"slices"
	"strconv"

	"github.com/moldau/moldau/serde/schema"
)

func itoa(n int32) string { return strconv.Itoa(int(n)) }

// mergeMetadata merges two sets of metadata. newer takes precedence.
func mergeMetadata(older, newer *schema.Metadata) *schema.Metadata {
	if older == nil || newer == nil {
		if newer != nil {
			return newer
		}
		return older
	}
	sensitive := slices.Concat(older.Sensitive, newer.Sensitive)
	slices.Sort(sensitive)
	return &schema.Metadata{
		Tags: mergeMaps(older.Tags, newer.Tags), Properties: mergeMaps(older.Properties, newer.Properties), Sensitive: slices.Compact(sensitive),
	}
}

func mergeMaps[V any](older, newer map[string]V) map[string]V {
	if len(older) == 0 {
		return newer
	}
	out := maps.Clone(older)
	maps.Copy(out, newer)
	return out
}

// mergeRules merges two rule sets by rule name. newer takes precedence.
func mergeRules(older, newer *schema.RuleSet) *schema.RuleSet {
	if older == nil || newer == nil {
		if newer != nil {
			return newer
		}
		return older
	}
	merge := func(older, newer []schema.Rule) []schema.Rule {
		kept := slices.DeleteFunc(slices.Clone(older), func(r schema.Rule) bool {
			return slices.ContainsFunc(newer, func(n schema.Rule) bool { return n.Name == r.Name })
		})
		return append(kept, newer...)
	}
	out := &schema.RuleSet{
		MigrationRules: merge(older.MigrationRules, newer.MigrationRules), DomainRules: merge(older.DomainRules, newer.DomainRules),
		EncodingRules: merge(older.EncodingRules, newer.EncodingRules), EnableAt: newer.EnableAt,
	}
	if out.EnableAt == "" {
		out.EnableAt = older.EnableAt
	}
	return out
}

// withDefaults fills in the metadata and rules that a candidate omits, from the previous version
// and from the configuration. next is the version that the candidate would get, or 0 for a lookup.
func withDefaults(c *Candidate, config *Config, previous *Schema, next int32) {
	metadata, rules := c.Metadata, c.Rules
	if previous != nil {
		if metadata == nil {
			metadata = previous.Metadata
		}
		if rules == nil {
			rules = previous.Rules
		}
	}
	metadata = mergeMetadata(mergeMetadata(config.DefaultMetadata, metadata), config.OverrideMetadata)
	c.Rules = mergeRules(mergeRules(config.DefaultRuleSet, rules), config.OverrideRuleSet)
	if next > 0 && (c.Version != 0 || metadata != nil && metadata.Properties[versionProperty] != "") {
		metadata = withVersion(metadata, next)
	}
	c.Metadata = metadata
}

// ChangeRules merges rules into a rule set and removes the rules named in without.
func ChangeRules(old, merged *schema.RuleSet, without []string) *schema.RuleSet {
	rules := mergeRules(old, merged)
	if rules == nil || len(without) == 0 {
		return rules
	}
	rest := func(rules []schema.Rule) []schema.Rule {
		return slices.DeleteFunc(slices.Clone(rules), func(r schema.Rule) bool { return slices.Contains(without, r.Name) })
	}
	return &schema.RuleSet{
		MigrationRules: rest(rules.MigrationRules), DomainRules: rest(rules.DomainRules), EncodingRules: rest(rules.EncodingRules), EnableAt: rules.EnableAt,
	}
}
