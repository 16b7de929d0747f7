package mirroring

import (
	"fmt"
	"regexp"

	"github.com/moldau/moldau/internal/client/mirroring/mirrorinfo"
	"github.com/moldau/moldau/internal/java/regex"
)

// Matcher returns a function that reports whether a whole name matches the value of a setting,
// which is a comma-separated list of regular expressions.
func Matcher(setting, pattern string) (regex.Matcher, error) {
	re, err := regex.CompileWhole(mirrorinfo.JoinPatterns(pattern))
	if err != nil {
		return nil, fmt.Errorf("invalid value %q for %s: must be a regular expression, such as orders.*|payments", pattern, setting)
	}
	return re.Match, nil
}

// TopicMatcher is like Matcher for a setting that selects topics.
func TopicMatcher(setting, pattern string) (regex.Matcher, error) {
	if err := mirrorinfo.CheckTopicPatterns(pattern); err != nil {
		return nil, fmt.Errorf("invalid value %q for %s: %w", pattern, setting, err)
	}
	return Matcher(setting, pattern)
}

// CheckName returns an error if name is not a valid name of a mirror.
func CheckName(name string) error {
	if ok, _ := regexp.MatchString(`^[A-Za-z0-9._-]{1,100}$`, name); !ok {
		return fmt.Errorf("invalid mirror name %q: must have 1 to 100 letters, digits, periods, underscores or hyphens", name)
	}
	return nil
}
