package config

import (
	"fmt"
	"slices"
	"strings"

	"github.com/moldau/moldau/internal/java/properties"
)

// A node must never be insecure while its configuration looks secure. The following prevent
// startup:
//
//   - an unsupported (Refused) property, set globally or as listener.name.<listener>.<property>,
//     even if this node does not have that listener;
//   - a former name of such a property;
//   - an unknown name that looks like a misspelled security property.
//
// A property is accepted if it only tunes or relaxes security, or restates the default.

// rejectUnsupported rejects the unsupported properties in the table.
func (l *loader) rejectUnsupported() {
	for _, e := range table.brokers {
		text, set := l.static[e.Name]
		if !set {
			continue
		}
		if v, err := e.Parse(text); err == nil && e.needsUnsupported(v) {
			l.fail("%s", e.unsupportedMessage())
		}
	}
	for _, p := range l.prefixed {
		l.rejectUnsupportedPrefixed(p)
	}
}

// rejectUnsupportedPrefixed rejects an unsupported per-listener property.
func (l *loader) rejectUnsupportedPrefixed(p Property) {
	e, rest := prefixedEntry(p.Name)
	if e == nil {
		if resemblesSecurity(rest) {
			l.fail("unknown property %q resembles a security property and cannot be ignored%s", p.Name, didYouMean(rest))
		}
		return
	}
	v, err := e.Parse(p.Value)
	switch {
	case err != nil:
		l.failErr(fmt.Errorf("%s: %w", p.Name, err))
	case e.needsUnsupported(v):
		l.fail("%s: %s", p.Name, e.unsupportedMessage())
	}
}

// prefixedEntry returns the entry for listener.name.<listener>.<property>, or nil if the property
// is unknown. A SASL mechanism may precede the property. rest is the part of the name that follows
// the listener.
func prefixedEntry(name string) (e *Entry, rest string) {
	_, rest, _ = strings.Cut(strings.TrimPrefix(name, "listener.name."), ".")
	if e = table.byBroker[rest]; e != nil {
		return e, rest
	}
	if _, after, ok := strings.Cut(rest, "."); ok {
		e = table.byBroker[after]
		if e != nil || resemblesSecurity(after) {
			rest = after
		}
	}
	return e, rest
}

// renamed returns the current name of a security property that Kafka has renamed, or "".
func renamed(name string) string {
	if name == "delegation.token.master.key" {
		return "delegation.token.secret.key"
	}
	return ""
}

// resemblesSecurity reports whether an unknown name looks like a misspelled security property or
// like a property of a third-party authorizer. Such a name prevents startup instead of causing a
// warning.
func resemblesSecurity(name string) bool {
	if isRemoved(name) {
		return false
	}
	for _, prefix := range []string{"sasl.", "ssl.", "authorizer.", "security.", "super.", "delegation.token."} {
		if strings.HasPrefix(name, prefix) {
			return true
		}
	}
	for part := range strings.SplitSeq(name, ".") {
		if slices.Contains([]string{"authorizer", "acl", "acls"}, part) {
			return true
		}
	}
	if strings.Contains(name, "protocol.map") || strings.Contains(name, "security.protocol") {
		return true // these determine which listeners are secured
	}
	if hasMisspelledListenerPrefix(name) {
		return true
	}
	near := suggest(ScopeBroker, name)
	return near != "" && (table.byBroker[near].Support == Refused || table.byBroker[near].Protects)
}

// hasMisspelledListenerPrefix reports whether name is a listener's security property whose prefix
// resembles "listener.name.".
func hasMisspelledListenerPrefix(name string) bool {
	name = strings.ToLower(name)
	for i, r := range name {
		if r != '.' {
			continue
		}
		e := table.byBroker[name[i+1:]]
		if e != nil && e.Protects {
			return properties.Near(name[:min(i, len("listener"))], []string{"listener"}) != ""
		}
	}
	return false
}
