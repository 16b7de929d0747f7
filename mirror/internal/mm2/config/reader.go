package config

import (
	"fmt"
	"math"
	"slices"
	"strconv"
	"strings"

	"github.com/moldau/moldau/internal/client/mirroring/mirrorinfo"
	"github.com/moldau/moldau/internal/java/properties"
)

// reader looks up properties, collects errors, and records which properties have been read. Its
// methods take a default value and the names of a property by precedence.
type reader struct {
	given  []properties.Property
	byName map[string]properties.Property
	read   map[string]bool
	failed map[string]bool // several flows may read the same invalid property
	errs   []error
}

func newReader(given []properties.Property) *reader {
	r := &reader{given: given, byName: map[string]properties.Property{}, read: map[string]bool{}, failed: map[string]bool{}}
	for _, p := range given {
		p.Value = strings.TrimSpace(p.Value)
		r.byName[p.Name] = p
	}
	return r
}

func (r *reader) find(names []string) (first properties.Property, found bool) {
	for _, name := range slices.Backward(names) {
		if p, ok := r.byName[name]; ok {
			first, found, r.read[name] = p, true, true
		}
	}
	return first, found
}

// place returns the location of a property for a message.
func place(p properties.Property) string {
	if p.File == "" {
		return ""
	}
	return " (" + p.Place() + ")"
}

func (r *reader) invalid(want string, names ...string) {
	if p, _ := r.find(names); !r.failed[p.Name] {
		r.failed[p.Name] = true
		r.errs = append(r.errs, fmt.Errorf("invalid value %q for %s%s: must be %s", p.Value, p.Name, place(p), want))
	}
}

func (r *reader) text(standard string, names ...string) string {
	if p, ok := r.find(names); ok {
		return p.Value
	}
	return standard
}

// oneOf returns one of the values. The first value is the default.
func (r *reader) oneOf(values []string, names ...string) string {
	text := r.text(values[0], names...)
	i := slices.IndexFunc(values, func(v string) bool { return strings.EqualFold(v, text) })
	if i < 0 {
		r.invalid(strings.Join(values, " or "), names...)
	}
	return values[max(i, 0)]
}

func (r *reader) truth(standard bool, names ...string) bool {
	return r.oneOf([]string{strconv.FormatBool(standard), strconv.FormatBool(!standard)}, names...) == "true"
}

func (r *reader) number(standard, least, most int64, names ...string) int64 {
	n, err := strconv.ParseInt(r.text(strconv.FormatInt(standard, 10), names...), 10, 64)
	if err != nil || n < least || n > most {
		r.invalid(fmt.Sprintf("a whole number from %d to %d", least, most), names...)
		return standard
	}
	return n
}

func (r *reader) replicas(standard int64, names ...string) Replicas {
	_, given := r.find(names)
	n := r.number(standard, -1, math.MaxInt16, names...)
	if n == 0 {
		r.invalid("positive, or -1 for the broker's default", names...)
	}
	return Replicas{int16(n), given}
}

func (r *reader) patterns(standard string, names ...string) Patterns {
	p, err := compilePatterns(r.text(standard, names...))
	if err != nil {
		r.invalid("a comma-separated list of regular expressions: "+err.Error(), names...)
	}
	return p
}

func (r *reader) topicPatterns(standard string, names ...string) Patterns {
	if err := mirrorinfo.CheckTopicPatterns(r.text(standard, names...)); err != nil {
		r.invalid("a comma-separated list of regular expressions: "+err.Error(), names...)
	}
	return r.patterns(standard, names...)
}
