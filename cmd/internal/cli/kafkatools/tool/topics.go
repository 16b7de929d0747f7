package tool

import (
	"fmt"
	"regexp"
	"slices"
	"strings"

	"github.com/dlclark/regexp2"

	"github.com/moldau/moldau/internal/admin/adminclient"
)

// TopicPattern compiles the value of an option such as --topic, and returns a function that reports
// whether the pattern matches a whole name. Commas separate alternatives. Spaces and surrounding
// quotes are ignored.
func TopicPattern(text string) (func(string) bool, error) {
	text = strings.Trim(strings.NewReplacer(",", "|", " ", "").Replace(strings.TrimSpace(text)), `"'`)
	if re, err := regexp.Compile(text); err == nil {
		re.Longest()
		return func(name string) bool { return slices.Equal(re.FindStringIndex(name), []int{0, len(name)}) }, nil
	}
	// Java also has lookahead, as in (?!_).*, which needs a backtracking engine.
	_, unanchoredErr := regexp2.Compile(text, regexp2.None)
	re, err := regexp2.Compile(`\A(?:`+text+`)\z`, regexp2.None)
	if err != nil || unanchoredErr != nil {
		return nil, Failf("%s is an invalid regex.", text)
	}
	return func(name string) bool {
		matches, _ := re.MatchString(name) // only a timeout fails, and there is none
		return matches
	}, nil
}

// Partition returns the partition that the fields "topic" and "partition" of an object name.
func (j JSON) Partition() adminclient.Partition {
	return adminclient.Partition{Topic: j.Field("topic").Text(), Index: j.Field("partition").Int()}
}

// ParsePrincipal splits a principal such as User:alice.
func ParsePrincipal(text string) (kind, name string, err error) {
	kind, name, ok := strings.Cut(strings.TrimSpace(text), ":")
	if !ok {
		return "", "", fmt.Errorf("expected a string in format principalType:principalName but got %s", strings.TrimSpace(text))
	}
	return kind, name, nil
}
