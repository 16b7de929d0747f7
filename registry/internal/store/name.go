package store

import (
	"strings"
	"unicode"
	"unicode/utf8"
)

// The parts of a qualified subject, ":.context:subject".
const (
	DefaultContext = "."
	// AllContexts is the prefix that lists the subjects of every context.
	AllContexts = ":*:"
	// globalContext holds the settings that apply when no others do.
	globalContext = ":.__GLOBAL:"
)

// splitName splits a qualified subject. The context starts with a dot, or is * for all contexts.
func splitName(qualified string) (context, subject string) {
	rest, ok := strings.CutPrefix(qualified, ":.")
	if !ok {
		if subject, ok := strings.CutPrefix(qualified, AllContexts); ok {
			return "*", subject
		}
		return DefaultContext, qualified
	}
	context, subject, _ = strings.Cut(rest, ":")
	return "." + context, subject
}

// joinName qualifies a subject with a context.
func joinName(context, subject string) string {
	if context == DefaultContext {
		return subject
	}
	return ":" + context + ":" + subject
}

// CleanName returns the stored form of a qualified subject, which omits the default context.
func CleanName(qualified string) string { return joinName(splitName(qualified)) }

// ContextOf returns the context of a qualified subject.
func ContextOf(qualified string) string {
	context, _ := splitName(qualified)
	return context
}

// contextName returns the context of a subject as Confluent's messages show it. It is empty for the
// default context.
func contextName(qualified string) string {
	context, _ := splitName(qualified)
	return joinName(context, "")
}

// relativeTo qualifies the subject of a reference or alias with the context of parent, unless the
// subject has its own context.
func relativeTo(parent, subject string) string {
	if context, _ := splitName(subject); context != DefaultContext {
		return CleanName(subject)
	}
	_, plain := splitName(subject)
	return joinName(ContextOf(parent), plain)
}

// isContext reports whether a name has a context and no subject.
func isContext(qualified string) bool { _, subject := splitName(qualified); return subject == "" }

// ValidName reports whether a subject may be registered or, if forSettings is set, configured. A
// name must be valid UTF-8, because encoding its record would otherwise change it.
func ValidName(qualified string, forSettings bool) bool {
	context, subject := splitName(qualified)
	switch {
	case !utf8.ValidString(qualified), strings.ContainsFunc(qualified, unicode.IsControl), subject == "__GLOBAL", subject == "__EMPTY":
		return false
	}
	return forSettings || joinName(context, "") != globalContext
}

// matches returns a predicate for the subjects that name refers to: the subject itself, or all
// subjects of a context.
func matches(name string) func(subject string) bool {
	if name = CleanName(name); !isContext(name) {
		return func(subject string) bool { return subject == name }
	}
	context := ContextOf(name)
	return func(subject string) bool { return name == globalContext || ContextOf(subject) == context }
}
