// Package topic names the pages of the manual, for programs that refer to pages without embedding them.
package topic

import "strings"

// Index is the topic of the table of contents.
const Index = "manual"

// Of returns the topic of a file, whose name is relative to the directory docs.
func Of(file string) string {
	if file == "README.md" {
		return Index
	}
	return strings.TrimSuffix(strings.TrimPrefix(file, "how-to/"), ".md")
}

// Command returns the command line that prints a page, or its section with an anchor that is not empty.
func Command(topic, anchor string) string {
	return strings.TrimSpace("moldau help " + topic + " " + anchor)
}
