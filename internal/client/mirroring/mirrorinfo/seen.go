package mirrorinfo

import (
	"encoding/json"
	"strings"

	"github.com/moldau/moldau/acl"
)

// ACL is an ACL as Topic stores it: in JSON, with the numbers of Kafka's protocol.
type ACL struct {
	Resource   acl.ResourceType `json:"resource"`
	Name       string           `json:"name"`
	Pattern    acl.Pattern      `json:"pattern"`
	Principal  string           `json:"principal"`
	Host       string           `json:"host"`
	Operation  acl.Operation    `json:"operation"`
	Permission acl.Permission   `json:"permission"`
}

// Seen holds the groups and ACLs that a source is known to have had. It distinguishes what the source has
// deleted from what only the target ever had. Each entry is a key in Topic, so writers never overwrite
// each other. See docs/adr/0086-final-state-of-a-cutover.md.
type Seen struct {
	Source string // the ID of the cluster
	Groups map[string]bool
	ACLs   map[ACL]bool
	// Held has the ACLs that a reversal has left as they were in the target, although the source differs.
	Held map[ACL]bool
	// GroupConfigs has the source's properties of each group at the last copy.
	GroupConfigs map[string]map[string]string
}

// SeenIn returns the entries for a source among the values of Topic.
func SeenIn(values map[string][]byte, source string) *Seen {
	s := &Seen{Source: source, Groups: map[string]bool{}, ACLs: map[ACL]bool{}, Held: map[ACL]bool{}, GroupConfigs: map[string]map[string]string{}}
	groups, configs, acls, held := s.GroupKey(""), s.GroupConfigKey(""), s.prefix("acl"), s.prefix("held")
	for key, value := range values { //det:ok builds sets
		var rule ACL
		var properties map[string]string
		if name, ok := strings.CutPrefix(key, groups); ok {
			s.Groups[name] = true
		} else if text, ok := strings.CutPrefix(key, acls); ok && json.Unmarshal([]byte(text), &rule) == nil {
			s.ACLs[rule] = true
		} else if text, ok := strings.CutPrefix(key, held); ok && json.Unmarshal([]byte(text), &rule) == nil {
			s.Held[rule] = true
		} else if name, ok := strings.CutPrefix(key, configs); ok && json.Unmarshal(value, &properties) == nil {
			s.GroupConfigs[name] = properties
		}
	}
	return s
}

// GroupKey returns the key of a group's entry.
func (s *Seen) GroupKey(group string) string { return s.prefix("group") + group }

// GroupConfigKey returns the key of a group's properties.
func (s *Seen) GroupConfigKey(group string) string { return s.prefix("group-config") + group }

// ACLKey returns the key of an ACL's entry.
func (s *Seen) ACLKey(rule ACL) string { return s.prefix("acl") + rule.text() }

// HeldKey returns the key of a held ACL's entry.
func (s *Seen) HeldKey(rule ACL) string { return s.prefix("held") + rule.text() }

func (s *Seen) prefix(kind string) string { return "seen/" + s.Source + "/" + kind + "/" }

func (a ACL) text() string {
	text, _ := json.Marshal(a) // a plain struct
	return string(text)
}
