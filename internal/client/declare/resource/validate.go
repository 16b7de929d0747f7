package resource

import (
	"fmt"
	"slices"
	"strings"
)

// Validate checks each resource, and that no two resources manage the same object. The error is of type Problems.
// It also converts the durations and sizes in properties to plain numbers, except in those of brokers.
func Validate(resources []Resource) error {
	var c checker
	c.owners = map[string]*Resource{}
	for i := range resources {
		c.r = &resources[i]
		if c.r.Name == "" {
			c.failf("metadata.name", "metadata.name is required")
			continue
		}
		c.r.Spec.check(&c)
	}
	return c.problems.Err()
}

// checker collects the problems of resources.
type checker struct {
	r        *Resource            // the current resource
	owners   map[string]*Resource // by the description of the managed object
	problems Problems
}

func (c *checker) failf(path, format string, args ...any) {
	c.problems = append(c.problems, c.r.Problemf(path, format, args...))
}

// claim records that the current resource manages an object, and reports whether it is the first.
func (c *checker) claim(object string) bool {
	if first := c.owners[object]; first != nil {
		c.failf("metadata.name", "%s is already declared by %s", object, describe(first))
		return false
	}
	c.owners[object] = c.r
	return true
}

func describe(r *Resource) string {
	if r.Source.File == "" {
		return r.Spec.Kind() + " " + r.Name
	}
	return fmt.Sprintf("%s %s at %s:%d", r.Spec.Kind(), r.Name, r.Source.File, r.Source.Line("metadata.name"))
}

// oneOf checks that a field has one of the allowed values. An empty allowed value makes the field optional.
func (c *checker) oneOf(path, value string, allowed ...string) {
	if slices.Contains(allowed, value) {
		return
	}
	list := strings.Join(slices.DeleteFunc(slices.Clone(allowed), func(s string) bool { return s == "" }), ", ")
	if value == "" {
		c.failf(path, "%s is required: must be one of %s", path, list)
	} else {
		c.failf(path, "invalid value %q for %s: must be one of %s", value, path, list)
	}
}

// within checks the range of an optional number.
func (c *checker) within(path string, n *int32, low, high int32) {
	if n != nil && (*n < low || *n > high) {
		c.failf(path, "invalid value %d for %s: must be between %d and %d", *n, path, low, high)
	}
}

func count(conditions ...bool) (n int) {
	for _, c := range conditions {
		if c {
			n++
		}
	}
	return n
}

// isPlainName reports whether a name is valid for a topic, or for the name or key of a Secret, apart from its length.
func isPlainName(name string) bool {
	return name != "" && name != "." && name != ".." && !strings.ContainsFunc(name, func(r rune) bool {
		return (r < 'a' || r > 'z') && (r < 'A' || r > 'Z') && (r < '0' || r > '9') && r != '.' && r != '_' && r != '-'
	})
}
