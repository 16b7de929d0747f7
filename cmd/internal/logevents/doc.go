// Package logevents is the catalog of the named events that a node writes to its log. Its tests
// generate docs/reference/log-events.md from the catalog, and compare the catalog with the
// implementations of event.Event in the source code. The binary does not import this package.
//
// To add an event, describe it in catalog.go and run "go generate ./cmd/internal/logevents".
package logevents

// Section is a group of related events under one heading.
type Section struct {
	Title  string
	Events []Event
}

// Event describes one log event. Its texts are Markdown.
type Event struct {
	// Name is the result of the event's Kind method.
	Name string
	// Level contains the name of each level that the event can have: DEBUG, INFO, WARN or ERROR.
	// If there are several, it also explains when each applies.
	Level string
	// Meaning describes what happened.
	Meaning string
	// Attrs lists every attribute that the event can have.
	Attrs []Attr
	// Action describes what the operator should do.
	Action string
}

// Attr describes one attribute of an event. Meaning is empty if the key explains itself.
type Attr struct {
	Key, Meaning string
}
