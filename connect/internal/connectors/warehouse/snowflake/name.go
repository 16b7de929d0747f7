package snowflake

import (
	"fmt"
	"regexp"
	"strconv"
	"strings"
	"unicode/utf8"

	"github.com/moldau/moldau/connect/sdk"
	"github.com/moldau/moldau/internal/java/lang"
)

// nameMax is the maximum length of an identifier, in characters.
const nameMax = 255

func quote(name string) string { return `"` + strings.ReplaceAll(name, `"`, `""`) + `"` }

// resolve returns the name that an identifier means in SQL.
func resolve(identifier string) string {
	if len(identifier) > 2 && identifier[0] == '"' && identifier[len(identifier)-1] == '"' {
		return strings.ReplaceAll(identifier[1:len(identifier)-1], `""`, `"`)
	}
	return strings.ToUpper(identifier)
}

func checkName(name string) error {
	if name == "" || !utf8.ValidString(name) || utf8.RuneCountInString(name) > nameMax || strings.ContainsFunc(name, func(r rune) bool { return r < ' ' }) {
		return fmt.Errorf("%.100q is not a valid name: it must have 1 to %d printable characters", name, nameMax)
	}
	return nil
}

// sanitize derives an identifier from a topic or a connector name. The result must equal that of
// Snowflake's connector, whose tables and channels this connector takes over.
func sanitize(name string) string {
	var out []byte
	if name == "" || name[0] >= '0' && name[0] <= '9' || !isIdentifierByte(name[0]) || name[0] == '$' {
		out = append(out, '_')
	}
	for _, r := range strings.ReplaceAll(name, ".*", "") {
		if r >= utf8.RuneSelf || !isIdentifierByte(byte(r)) {
			r = '_'
		}
		out = append(out, byte(r))
	}
	if string(out) == name && len(name) > 1 {
		return strings.ToUpper(name)
	}
	hash := lang.Hash(name)
	return strings.ToUpper(string(out)) + "_" + strconv.Itoa(int(max(hash, -hash)))
}

func isIdentifierByte(b byte) bool {
	return b >= 'a' && b <= 'z' || b >= 'A' && b <= 'Z' || b >= '0' && b <= '9' || b == '_' || b == '$'
}

// tableRule is an entry of snowflake.topic2table.map.
type tableRule struct {
	topic   string
	pattern *regexp.Regexp
	table   string
}

func parseTableMap(text string) (rules []tableRule, err error) {
	entry := regexp.MustCompile(`^\s*("[^"]+"|[^\s:,"]+)\s*:\s*("[^"]+"|[^\s:,"]+)\s*(?:,|$)`)
	for strings.TrimSpace(text) != "" {
		m := entry.FindStringSubmatch(text)
		if m == nil {
			return nil, fmt.Errorf("%.100q must have the form topic:table", text)
		}
		rule := tableRule{topic: strings.Trim(m[1], `"`), table: resolve(m[2])}
		if rule.pattern, err = sdk.ParseRegex(rule.topic); err != nil {
			return nil, err
		}
		rules, text = append(rules, rule), text[len(m[0]):]
	}
	return rules, nil
}

// tableFor returns the table for a topic. An exact rule takes precedence over a pattern.
func tableFor(topic string, rules []tableRule, sanitizes bool) string {
	for _, rule := range rules {
		if rule.topic == topic {
			return rule.table
		}
	}
	for _, rule := range rules {
		if rule.pattern.MatchString(topic) {
			return rule.table
		}
	}
	if sanitizes {
		return sanitize(topic)
	}
	return topic
}
