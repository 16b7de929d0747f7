package config

import (
	"strings"

	"github.com/moldau/moldau/internal/client/mirroring/mirrorinfo"
	"github.com/moldau/moldau/internal/java/regex"
)

// Patterns is a list of Java regular expressions that match whole names. The zero value matches
// nothing.
type Patterns struct{ re *regex.Regexp }

// compilePatterns compiles a comma-separated list.
func compilePatterns(list string) (Patterns, error) {
	text := mirrorinfo.JoinPatterns(list)
	if text == "" {
		return Patterns{}, nil
	}
	re, err := regex.CompileWhole(text)
	return Patterns{re}, err
}

// Match reports whether any pattern matches the whole name.
func (p Patterns) Match(name string) (bool, error) {
	if p.re == nil {
		return false, nil
	}
	return p.re.Match(name)
}

// Filter selects names.
type Filter struct{ Include, Exclude Patterns }

// Match reports whether a name is included and not excluded.
func (f Filter) Match(name string) (bool, error) {
	return regex.Matcher(f.Include.Match).Except(f.Exclude.Match)(name)
}

// split returns the non-empty elements of a comma-separated list.
func split(list string) (parts []string) {
	for part := range strings.SplitSeq(list, ",") {
		if part = strings.TrimSpace(part); part != "" {
			parts = append(parts, part)
		}
	}
	return parts
}

// Selects reports whether the flow copies a topic of its source.
func (f *Flow) Selects(topic string) (bool, error) {
	switch {
	case f.Policy.IsInternal(topic) || topic == f.OffsetsTopic || f.Policy.CameFrom(f.Target, topic):
		return false, nil
	case f.CopyHeartbeats && f.Policy.IsHeartbeats(topic):
		return true, nil
	}
	return f.Topics.Match(topic)
}

// Loops reports whether the flows would copy the records of a topic back to the source of f under
// the same name, and thus endlessly. Only IdentityReplicationPolicy allows that.
func (c *Config) Loops(f *Flow, topic string) (bool, error) {
	if !f.Policy.keepsName(topic) {
		return false, nil
	}
	reached := map[string]bool{f.Target: true}
	for grown := true; grown; {
		grown = false
		for _, next := range c.all {
			if reached[next.Source] && !reached[next.Target] && next.Policy.keepsName(topic) {
				selects, err := next.Selects(topic)
				if err != nil {
					return false, err
				}
				reached[next.Target], grown = selects, grown || selects
			}
		}
	}
	return reached[f.Source], nil
}
