package serde_test

import (
	"errors"
	"testing"

	"github.com/moldau/moldau/serde"
	"github.com/moldau/moldau/serde/schema"
)

// Every way to obtain a codec or a text reports the rules that a writer would skip. Reading still works.
func TestRulesPreventWriting(t *testing.T) {
	for name, c := range map[string]struct {
		rules           schema.RuleSet
		ignore, rejects bool
	}{
		"a condition":      {rules: schema.RuleSet{DomainRules: []schema.Rule{{Mode: "WRITE"}}}, rejects: true},
		"the default mode": {rules: schema.RuleSet{DomainRules: []schema.Rule{{}}}, rejects: true},
		"an encoding":      {rules: schema.RuleSet{EncodingRules: []schema.Rule{{Mode: "WRITEREAD"}}}, rejects: true},
		"the permission":   {rules: schema.RuleSet{DomainRules: []schema.Rule{{}}}, ignore: true},
		"a disabled rule":  {rules: schema.RuleSet{DomainRules: []schema.Rule{{Disabled: true}}}},
		"a disabled set":   {rules: schema.RuleSet{DomainRules: []schema.Rule{{}}, EnableAt: "NONE"}},
		"rules of readers": {rules: schema.RuleSet{DomainRules: []schema.Rule{{Mode: "READ"}}, MigrationRules: []schema.Rule{{Mode: "UPGRADE"}}}},
	} {
		t.Run(name, func(t *testing.T) {
			fake := newRegistry()
			defer fake.Close()
			fake.schemas = []map[string]any{{"subject": "s", "version": 1, "id": 1, "schema": `"string"`, "ruleSet": c.rules}}
			registry, err := serde.NewRegistry(serde.Config{URL: fake.URL, HTTP: fake.Client(), IgnoreRules: c.ignore})
			if err != nil {
				t.Fatal(err)
			}
			byID, idErr := registry.Codec(t.Context(), serde.ID{Number: 1})
			latest, latestErr := registry.Version(t.Context(), "s", -1)
			stored, storedErr := registry.StoredLatest(t.Context(), "s")
			err = errors.Join(idErr, latestErr, storedErr)
			if err != nil {
				t.Fatal(err)
			}
			_, fromJSON := byID.FromJSON([]byte(`"a"`))
			_, marshal := latest.Codec.MarshalWithDefaults("a")
			for _, err := range []error{fromJSON, marshal, stored.Unwritable} {
				if errors.Is(err, serde.ErrRules) != c.rejects || (err != nil) != c.rejects {
					t.Errorf("got %v", err)
				}
			}
			_, err = byID.ToJSON([]byte("\x02a"))
			if err != nil {
				t.Error(err)
			}
		})
	}
}
