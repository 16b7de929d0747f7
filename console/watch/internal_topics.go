package watch

import (
	"fmt"
	"path"
	"slices"
)

// MarkInternal makes the topics that match one of the patterns count as internal, in addition to
// those of the brokers and the services. In a pattern, * matches any text. Call it before Run.
func (w *Watcher) MarkInternal(patterns []string) error {
	for _, p := range patterns {
		if _, err := path.Match(p, ""); err != nil {
			return fmt.Errorf("invalid pattern %q: %w", p, err)
		}
	}
	w.internal = patterns
	return nil
}

func (w *Watcher) markedInternal(topic string) bool { return w.own.Has(topic) || w.Marked(topic) }

// Marked reports whether a topic matches a pattern of MarkInternal.
func (w *Watcher) Marked(topic string) bool {
	return slices.ContainsFunc(w.internal, func(pattern string) bool {
		matches, _ := path.Match(pattern, topic) // MarkInternal has validated the pattern
		return matches
	})
}
