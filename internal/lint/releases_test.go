package lint_test

import (
	"regexp"
	"strings"
	"testing"
)

// releaseOrdinal matches an ordinal before the word "release", also across a line break in a comment.
var releaseOrdinal = regexp.MustCompile(`\b([Ff]irst|[Ss]econd|[Tt]hird|[Ff]ourth|[Ff]ifth)( |\s*\n\s*(//|#|\*|>)?\s*)releases?\b`)

// Users know a release by the number that `moldau version` prints.
func TestReleasesHaveNumbers(t *testing.T) {
	for name, text := range trackedText(t) {
		if !strings.Contains(text, "release") {
			continue
		}
		for _, found := range releaseOrdinal.FindAllString(text, -1) {
			t.Errorf("%s has %q: write the version, such as 0.4.0", name, found)
		}
	}
}
