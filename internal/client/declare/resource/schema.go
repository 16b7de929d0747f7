package resource

import (
	"cmp"
	"encoding/json"
	"fmt"
	"math"
	"strings"
)

// SchemaSpec is the spec of a KafkaSchema, which is a subject of a Schema Registry.
type SchemaSpec struct {
	// Subject is the name of the subject. The default is the name of the resource.
	Subject       string `json:"subject,omitempty"`
	Compatibility string `json:"compatibility,omitempty"`
	Mode          string `json:"mode,omitempty"`
	// Config holds the other settings of the subject, with the names of the REST API. An object is written as JSON text.
	Config Config `json:"config,omitempty"`
	// Versions lists schemas from the oldest to the newest.
	Versions []SchemaVersion `json:"versions"`
}

// SchemaVersion is one version of a subject.
type SchemaVersion struct {
	// ID and Version are either both absent, in which case the registry assigns them, or both present.
	ID      *int32 `json:"id,omitempty"`
	Version *int32 `json:"version,omitempty"`
	Type    string `json:"type,omitempty"` // AVRO, the default, JSON or PROTOBUF
	// File names a file with the schema. The reader of the resource moves its contents into Schema.
	File       string            `json:"file,omitempty"`
	Schema     string            `json:"schema,omitempty"`
	References []SchemaReference `json:"references,omitempty"`
	// Metadata and RuleSet are the JSON texts of the objects in the REST API.
	Metadata string `json:"metadata,omitempty"`
	RuleSet  string `json:"ruleSet,omitempty"`
}

// SchemaReference is a reference to a version of another subject.
type SchemaReference struct {
	Name    string `json:"name"`
	Subject string `json:"subject"`
	Version int32  `json:"version"`
}

// RegistrySettingIsText reports whether a setting of a subject is a JSON string, and whether the setting exists.
func RegistrySettingIsText(name string) (text, known bool) {
	switch name {
	case "alias", "aliasForDeks", "compatibilityPolicy", "compatibilityGroup":
		return true, true
	case "normalize", "validateFields", "validateNewSchemas", "validateRules", "defaultMetadata", "overrideMetadata", "defaultRuleSet", "overrideRuleSet":
		return false, true
	}
	return false, false
}

// Kind implements Spec.
func (*SchemaSpec) Kind() string { return KindSchema }

func (s *SchemaSpec) target(name string) string { return cmp.Or(s.Subject, name) }

func (s *SchemaSpec) check(c *checker) {
	c.claim("subject " + c.r.Target())
	s.Config.check(c, "spec.config", false)
	checkRegistrySettings(c, "spec", s.Compatibility, s.Mode, s.Config, false)
	if len(s.Versions) == 0 {
		c.failf("spec.versions", "spec.versions must list at least one schema")
	}
	for i, v := range s.Versions {
		path := fmt.Sprintf("spec.versions[%d]", i)
		c.oneOf(path+".type", v.Type, "", "AVRO", "JSON", "PROTOBUF")
		c.within(path+".id", v.ID, 0, math.MaxInt32)
		c.within(path+".version", v.Version, 1, math.MaxInt32)
		if (v.ID == nil) != (v.Version == nil) {
			c.failf(path, "%s must have both id and version, or neither", path)
		}
		if before := s.Versions[max(i-1, 0)].Version; i > 0 && v.Version != nil && (before == nil || *before >= *v.Version) {
			c.failf(path+".version", "versions with numbers must come first, in ascending order")
		}
		if strings.TrimSpace(v.Schema) == "" {
			c.failf(path, "%s needs a schema, or a file that contains one", path)
		}
		checkJSON(c, path+".metadata", v.Metadata)
		checkJSON(c, path+".ruleSet", v.RuleSet)
		for j, ref := range v.References {
			if ref.Name == "" || ref.Subject == "" || ref.Version < 1 {
				c.failf(fmt.Sprintf("%s.references[%d]", path, j), "a reference needs a name, a subject and a positive version")
			}
		}
	}
}

func checkJSON(c *checker, path, text string) {
	if text != "" && !json.Valid([]byte(text)) {
		c.failf(path, "invalid value for %s: must be JSON", path)
	}
}

// checkRegistrySettings checks the settings of a subject, or the global settings, whose config also holds the level and the mode.
func checkRegistrySettings(c *checker, path, compatibility, mode string, config Config, global bool) {
	c.oneOf(path+".compatibility", compatibility, "", "NONE", "BACKWARD", "BACKWARD_TRANSITIVE", "FORWARD", "FORWARD_TRANSITIVE", "FULL", "FULL_TRANSITIVE")
	c.oneOf(path+".mode", mode, "", "READWRITE", "READONLY", "READONLY_OVERRIDE", "IMPORT")
	for _, name := range config.Names() {
		switch text, known := RegistrySettingIsText(name); {
		case global && (name == "compatibility" || name == "mode"):
		case !known:
			c.failf("spec.config."+name, "unknown registry setting %q", name)
		case !text:
			checkJSON(c, "spec.config."+name, cmp.Or(config[name].Text, " "))
		}
	}
}
