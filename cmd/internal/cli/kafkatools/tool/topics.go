package tool

import (
	"fmt"
	"strings"

	"github.com/moldau/moldau/internal/client/admin/adminclient"
	"github.com/moldau/moldau/internal/java/regex"
)

// TopicPattern compiles the value of an option such as --topic, and returns a function that reports
// whether the pattern matches a whole name. Commas separate alternatives. Spaces and surrounding
// quotes are ignored.
func TopicPattern(text string) (regex.Matcher, error) {
	text = strings.Trim(strings.NewReplacer(",", "|", " ", "").Replace(strings.TrimSpace(text)), `"'`)
	re, err := regex.CompileWhole(text)
	if err != nil {
		return nil, Failf("%s is an invalid regex.", text)
	}
	return re.Match, nil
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
