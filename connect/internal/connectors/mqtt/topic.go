package mqtt

import (
	"errors"
	"fmt"
	"strings"
	"unicode"
	"unicode/utf8"
)

// sharePrefix starts the filter of a shared subscription: $share/GROUP/FILTER.
const sharePrefix = "$share/"

func isShared(filter string) bool { return strings.HasPrefix(filter, sharePrefix) }

// checkString rejects a string for which a broker may close the connection.
func checkString(s string) error {
	forbidden := func(r rune) bool { return unicode.IsControl(r) || unicode.Is(unicode.Noncharacter_Code_Point, r) }
	if len(s) > stringBytesMax || !utf8.ValidString(s) || strings.ContainsFunc(s, forbidden) {
		return fmt.Errorf("must be UTF-8 text of at most %d bytes, without control characters", stringBytesMax)
	}
	return nil
}

// checkTopic validates the topic of a message.
func checkTopic(topic string) error {
	if topic == "" || strings.ContainsAny(topic, "+#") {
		return errors.New("must not be empty or contain the wildcards + and #")
	}
	return checkString(topic)
}

// checkFilter validates a topic filter.
func checkFilter(filter string) error {
	levels := strings.Split(filter, "/")
	if isShared(filter) && (len(levels) < 3 || checkTopic(levels[1]) != nil || filter == sharePrefix+levels[1]+"/") {
		return errors.New("must have the form $share/GROUP/FILTER")
	}
	for i, level := range levels {
		if strings.ContainsAny(level, "+#") && level != "+" && (level != "#" || i < len(levels)-1) {
			return errors.New("must have + only as an entire level, and # only as the last level")
		}
	}
	return checkString(filter)
}
