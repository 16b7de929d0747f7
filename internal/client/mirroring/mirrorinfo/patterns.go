package mirrorinfo

import (
	"fmt"
	"strings"
	"unicode"
)

// JoinPatterns turns a comma-separated list of regular expressions into one expression. The comma of a
// repetition such as {1,3} does not separate.
func JoinPatterns(list string) string {
	var joined string
	for part := range strings.SplitSeq(list, ",") {
		switch part = strings.TrimSpace(part); {
		case strings.HasSuffix(strings.TrimRight(joined, "0123456789"), "{"):
			joined += "," + part
		case joined != "" && part != "":
			joined += "|" + part
		default:
			joined += part
		}
	}
	return joined
}

// CheckTopicPatterns returns an error if a list of regular expressions has quotes, spaces or a trailing
// comment. Such a list is valid, but it neither selects nor excludes the topics that it names.
func CheckTopicPatterns(list string) error {
	if strings.Contains(list, "(?x") { // this flag allows spaces and comments
		return nil
	}
	inClass := false
	for _, c := range JoinPatterns(list) {
		inClass = c == '[' || inClass && c != ']'
		if !inClass && (c > unicode.MaxASCII || strings.ContainsRune(" \t\"';#", c)) {
			return fmt.Errorf("no topic name contains %q", c)
		}
	}
	return nil
}
