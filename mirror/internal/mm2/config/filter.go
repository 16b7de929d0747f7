package config

import (
	"strings"

	"github.com/dlclark/regexp2"

	"github.com/moldau/moldau/internal/mirroring/mirrorinfo"
)

// Patterns is a list of Java regular expressions that match whole names. The zero value matches
// nothing.
type Patterns struct{ re *regexp2.Regexp }

// compilePatterns compiles a comma-separated list. The engine backtracks, because MirrorMaker's
// users rely on lookahead.
func compilePatterns(list string) (Patterns, error) {
	text := mirrorinfo.JoinPatterns(list)
	if text == "" {
		return Patterns{}, nil
	}
	if _, err := regexp2.Compile(text, regexp2.None); err != nil { // the anchors would balance "a)(b"
		return Patterns{}, err
	}
	re, err := regexp2.Compile(`\A(?:`+text+`)\z`, regexp2.None)
	return Patterns{re}, err
}

// Match reports whether any pattern matches the whole name.
func (p Patterns) Match(name string) bool {
	if p.re == nil {
		return false
	}
	matches, _ := p.re.MatchString(name) // only a timeout fails, and there is none
	return matches
}

// Filter selects names.
type Filter struct{ Include, Exclude Patterns }

// Match reports whether a name is included and not excluded.
func (f Filter) Match(name string) bool { return f.Include.Match(name) && !f.Exclude.Match(name) }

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
func (f *Flow) Selects(topic string) bool {
	wanted := f.Topics.Match(topic) || f.CopyHeartbeats && f.Policy.IsHeartbeats(topic)
	return wanted && !f.Policy.IsInternal(topic) && topic != f.OffsetsTopic && !f.Policy.CameFrom(f.Target, topic)
}

// Loops reports whether the flows would copy the records of a topic back to the source of f under
// the same name, and thus endlessly. Only IdentityReplicationPolicy allows that.
func (c *Config) Loops(f *Flow, topic string) bool {
	if !f.Policy.keepsName(topic) {
		return false
	}
	reached := map[string]bool{f.Target: true}
	for grown := true; grown; {
		grown = false
		for _, next := range c.all {
			if reached[next.Source] && !reached[next.Target] && next.Policy.keepsName(topic) && next.Selects(topic) {
				reached[next.Target], grown = true, true
			}
		}
	}
	return reached[f.Source]
}
