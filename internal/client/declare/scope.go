package declare

import (
	"slices"
	"strings"

	"github.com/moldau/moldau/internal/client/declare/resource"
)

// Kind is a kind of object in a cluster. One resource can declare objects of several kinds.
type Kind string

// The kinds of objects.
const (
	Config    Kind = "config"
	Tenant    Kind = "tenant"
	Topic     Kind = "topic"
	Schema    Kind = "schema"
	User      Kind = "user" // the SCRAM credentials
	ACL       Kind = "acl"  // the ACLs of one principal
	Quota     Kind = "quota"
	Connector Kind = "connector"
)

// Kinds returns all kinds of objects.
func Kinds() []Kind { return []Kind{Config, Tenant, Topic, Schema, User, ACL, Quota, Connector} }

// ID identifies an object. The name of a config has the form "group billing", that of ACLs the form
// "User:alice", and that of a quota the form "user=alice client-id=<default>".
type ID struct {
	Kind Kind   `json:"kind"`
	Name string `json:"name"`
}

func (id ID) String() string {
	if id.Kind == ACL {
		return "ACLs of " + id.Name
	}
	return string(id.Kind) + " " + id.Name
}

// Scope is a set of objects. The zero value is empty.
type Scope struct {
	Kinds []Kind
	// Match restricts the objects of those kinds. Nil matches all objects.
	Match func(ID) bool
}

func (s Scope) has(kind Kind) bool { return slices.Contains(s.Kinds, kind) }

// Contains reports whether an object is in the scope.
func (s Scope) Contains(id ID) bool { return s.has(id.Kind) && (s.Match == nil || s.Match(id)) }

// objectsOf returns the objects that a resource can declare.
func objectsOf(r *resource.Resource) []ID {
	name := r.Target()
	if r.Spec.Kind() == resource.KindUser {
		return []ID{{User, name}, {ACL, "User:" + name}, {Quota, (&resource.QuotaSpec{User: &name}).Entity()}}
	}
	return []ID{{Kind(strings.ToLower(strings.TrimPrefix(r.Spec.Kind(), "Kafka"))), name}}
}

// ScopeOf returns the objects of one resource. For a user, these are the credentials, the ACLs and the quota.
func ScopeOf(r *resource.Resource) Scope {
	ids := objectsOf(r)
	s := Scope{Match: func(id ID) bool { return slices.Contains(ids, id) }}
	for _, id := range ids {
		s.Kinds = append(s.Kinds, id.Kind)
	}
	return s
}

// ScopeLike returns all objects that resources of the same kinds and config types could declare.
// Files that contain only topics therefore never prune users.
func ScopeLike(resources []resource.Resource) (s Scope) {
	var configTypes []string
	allQuotas := false
	for i := range resources {
		for _, id := range objectsOf(&resources[i]) {
			if !s.has(id.Kind) {
				s.Kinds = append(s.Kinds, id.Kind)
			}
		}
		switch spec := resources[i].Spec.(type) {
		case *resource.ConfigSpec:
			configTypes = append(configTypes, spec.Type)
		case *resource.QuotaSpec:
			allQuotas = true
		}
	}
	s.Match = func(id ID) bool {
		switch id.Kind {
		case Config:
			configType, _ := splitConfigName(id.Name)
			return slices.Contains(configTypes, configType)
		case Quota:
			return allQuotas || strings.HasPrefix(id.Name, "user=") && id.Name != "user=<default>" && !strings.Contains(id.Name, " client-id=")
		}
		return true
	}
	return s
}

// splitConfigName splits the name in the ID of a config into the type and the name of a ConfigSpec.
func splitConfigName(name string) (configType, rest string) {
	configType, rest, _ = strings.Cut(name, " ")
	return configType, rest
}
