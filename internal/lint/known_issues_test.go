package lint_test

import (
	"regexp"
	"slices"
	"strings"
	"testing"
)

// severities are the effects on a user, from the worst to the mildest.
var severities = []string{"loss", "wrong data", "access", "outage", "inconvenience"}

// knownIssue matches an entry with an ID, a severity, the affected versions, a defect and a workaround.
var knownIssue = regexp.MustCompile(`^\| (KI-\d+) \| ([a-z ]+) \| \d+\.\d+\.\d+[^|]* \| [^|]+\. \| [^|]+\. \|$`)

// Users refer to a defect by its ID, and need to know whether it affects them and what to do.
func TestKnownIssuesAreComplete(t *testing.T) {
	legend, sections, _ := strings.Cut(trackedText(t)["docs/known-issues.md"], "\n## ")
	for _, severity := range severities {
		if !strings.Contains(legend, "\n| "+severity+" | ") {
			t.Errorf("the page does not define the severity %q", severity)
		}
	}
	ids := map[string]bool{}
	for section := range strings.SplitSeq(sections, "\n## ") {
		previous := 0
		for _, line := range strings.Split(section, "\n")[1:] {
			if line == "" || strings.HasPrefix(line, "| ID ") || strings.HasPrefix(line, "|---") {
				continue
			}
			entry := knownIssue.FindStringSubmatch(line)
			if entry == nil {
				t.Errorf("this is not a row with an ID, a severity, versions, a defect and a workaround: %s", line)
				continue
			}
			id := entry[1]
			rank := slices.Index(severities, entry[2])
			switch {
			case ids[id]:
				t.Errorf("two entries have the ID %s", id)
			case rank < 0:
				t.Errorf("the severity of %s must be one of %q", id, severities)
			case rank < previous:
				t.Errorf("%s is more severe than the entry before it: move it up", id)
			}
			ids[id] = true
			previous = rank
		}
	}
}
