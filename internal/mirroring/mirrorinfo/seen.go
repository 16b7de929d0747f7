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
}

// SeenIn returns the entries for a source among the values of Topic.
func SeenIn(values map[string][]byte, source string) *Seen {
	s := &Seen{Source: source, Groups: map[string]bool{}, ACLs: map[ACL]bool{}}
	groups, acls := s.GroupKey(""), s.aclPrefix()
	for key := range values { //det:ok builds sets
		var rule ACL
		if name, ok := strings.CutPrefix(key, groups); ok {
			s.Groups[name] = true
		} else if text, ok := strings.CutPrefix(key, acls); ok && json.Unmarshal([]byte(text), &rule) == nil {
			s.ACLs[rule] = true
		}
	}
	return s
}

// GroupKey returns the key of a group's entry.
func (s *Seen) GroupKey(group string) string { return "seen/" + s.Source + "/group/" + group }

// ACLKey returns the key of an ACL's entry.
func (s *Seen) ACLKey(rule ACL) string {
	text, _ := json.Marshal(rule) // a plain struct
	return s.aclPrefix() + string(text)
}

func (s *Seen) aclPrefix() string { return "seen/" + s.Source + "/acl/" }
