// Package resource defines the declarative resources of a Kafka cluster, and validates them.
//
// The spec types are plain structs with JSON tags, so that YAML files and Kubernetes custom resources
// share them. TopicSpec, UserSpec and ConnectorSpec are supersets of the specs of Strimzi's resources
// with the same kinds. This package performs no I/O.
package resource

import (
	"cmp"
	"fmt"
	"slices"
	"strings"
)

// The API group and version of the resources.
const (
	Group      = "kafka.moldau.io"
	Version    = "v1"
	APIVersion = Group + "/" + Version
)

// The kinds of resources.
const (
	KindTopic     = "KafkaTopic"
	KindUser      = "KafkaUser"
	KindConnector = "KafkaConnector"
	KindACL       = "KafkaACL"
	KindQuota     = "KafkaQuota"
	KindConfig    = "KafkaConfig"
	KindTenant    = "KafkaTenant"
	KindSchema    = "KafkaSchema"
)

// Kinds returns the names of all kinds.
func Kinds() []string {
	return []string{KindTopic, KindUser, KindConnector, KindACL, KindQuota, KindConfig, KindTenant, KindSchema}
}

// Spec is a pointer to one of the spec types of this package.
type Spec interface {
	// Kind returns the kind of the resource.
	Kind() string
	// target returns the name of the object that a resource with the given name manages.
	target(name string) string
	check(c *checker)
}

// NewSpec returns an empty spec of a kind, or nil if the kind is unknown.
func NewSpec(kind string) Spec {
	for _, spec := range []Spec{new(TopicSpec), new(UserSpec), new(ConnectorSpec), new(ACLSpec), new(QuotaSpec), new(ConfigSpec), new(TenantSpec), new(SchemaSpec)} {
		if spec.Kind() == kind {
			return spec
		}
	}
	return nil
}

// Resource is the desired state of one object.
type Resource struct {
	Name        string // metadata.name
	Labels      map[string]string
	Annotations map[string]string
	Spec        Spec
	Source      Source // the zero value if the resource is not from a file
}

// Target returns the name of the managed object, such as the name of the topic in the cluster.
func (r *Resource) Target() string { return r.Spec.target(r.Name) }

// Unmanaged reports whether an annotation excludes the resource. Its object is neither changed nor pruned.
func (r *Resource) Unmanaged() bool {
	return slices.ContainsFunc([]string{"strimzi.io", Group}, func(group string) bool {
		return r.Annotations[group+"/managed"] == "false" || r.Annotations[group+"/pause-reconciliation"] == "true"
	})
}

// Problemf returns a problem with the field at path, such as "spec.partitions".
func (r *Resource) Problemf(path, format string, args ...any) Problem {
	return Problem{
		File: r.Source.File, Line: r.Source.Line(path),
		Resource: strings.TrimSpace(r.Spec.Kind() + " " + r.Name), Message: fmt.Sprintf(format, args...),
	}
}

// Source is the position of a resource in a file.
type Source struct {
	File string
	// Lines maps paths, such as "spec.acls[2].host", to line numbers. The empty path is the resource.
	Lines map[string]int
}

// Line returns the line of a field, or of its closest ancestor in the file.
func (s Source) Line(path string) int {
	for s.Lines[path] == 0 && path != "" {
		path = path[:max(strings.LastIndexAny(path, ".["), 0)]
	}
	return s.Lines[path]
}

// Problem is an error or a warning about a resource or a file.
type Problem struct {
	File     string `json:"file,omitempty"`
	Line     int    `json:"line,omitempty"`
	Resource string `json:"resource,omitempty"` // the kind and the name
	Message  string `json:"message"`
}

// String returns the problem in the form "FILE:LINE: KIND NAME: MESSAGE", without the unknown parts.
func (p Problem) String() string {
	at := p.File
	if p.Line > 0 {
		at = fmt.Sprintf("%s:%d", p.File, p.Line)
	}
	return strings.Join(slices.DeleteFunc([]string{at, p.Resource, p.Message}, func(s string) bool { return s == "" }), ": ")
}

// Problems is an error that lists everything that is wrong with a set of resources.
type Problems []Problem

func (p Problems) Error() string {
	lines := make([]string, len(p))
	for i := range p {
		lines[i] = p[i].String()
	}
	return strings.Join(lines, "; ")
}

// Err returns the problems sorted by position, or nil if there are none.
func (p Problems) Err() error {
	if len(p) == 0 {
		return nil
	}
	slices.SortStableFunc(p, func(a, b Problem) int { return cmp.Or(cmp.Compare(a.File, b.File), cmp.Compare(a.Line, b.Line)) })
	return slices.Compact(p)
}
