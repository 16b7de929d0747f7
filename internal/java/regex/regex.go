// Package regex matches regular expressions in Java's syntax.
//
// A pattern runs on Go's regexp package, in linear time, wherever that gives Java's result. Other
// patterns, such as those with lookaround or back references, run on a backtracking engine with a
// time limit.
package regex

import (
	"errors"
	"fmt"
	"regexp"
	"strings"
	"time"

	"github.com/dlclark/regexp2"
)

// Limits on a pattern, and on the search of one text by the backtracking engine.
const (
	maxPattern = 64 << 10
	timeout    = 2 * time.Second
)

// Regexp is a compiled pattern.
type Regexp struct {
	linear       *regexp.Regexp // nil if the pattern needs backtracking
	backtracking *regexp2.Regexp
	hasDollar    bool // in Java, $ also matches before a final newline
	matchesEmpty bool
	groups       int
	names        map[string]int
}

// Compile compiles a pattern.
func Compile(pattern string) (*Regexp, error) {
	if len(pattern) > maxPattern {
		return nil, fmt.Errorf("the regular expression is longer than %d bytes", maxPattern)
	}
	t := translator{rest: pattern, names: map[string]int{}}
	text, err := t.translate()
	if err != nil {
		return nil, fmt.Errorf("invalid regular expression %.100q: %w", pattern, err)
	}
	re := &Regexp{hasDollar: strings.Contains(text, "$"), groups: t.groups, names: t.names}
	if re.backtracking, err = regexp2.Compile(text, regexp2.None); err != nil {
		return nil, fmt.Errorf("invalid regular expression %.100q", pattern)
	}
	re.backtracking.MatchTimeout = timeout
	if linear, err := regexp.Compile(text); err == nil {
		re.linear, re.matchesEmpty = linear, linear.MatchString("")
	} else if re.matchesEmpty, err = re.backtracking.MatchString(""); err != nil {
		return nil, errTimeout
	}
	return re, nil
}

var errTimeout = errors.New("the regular expression took too long")

// Groups returns the number of capturing groups.
func (re *Regexp) Groups() int { return re.groups }

// Find returns up to limit matches, or all matches if limit is negative. A match has the start and
// the end of each group, which are -1 if the group did not match.
func (re *Regexp) Find(text string, limit int) ([][]int, error) {
	// Go omits an empty match directly after another match, and Java does not.
	if re.linear != nil && (limit == 1 || !re.matchesEmpty) && !(re.hasDollar && strings.HasSuffix(text, "\n")) {
		return re.linear.FindAllStringSubmatchIndex(text, limit), nil
	}
	var offsets []int // of each rune, and of the end
	for i := range text {
		offsets = append(offsets, i)
	}
	offsets = append(offsets, len(text))
	var matches [][]int
	deadline := time.Now().Add(timeout)
	m, err := re.backtracking.FindStringMatch(text)
	for ; m != nil; m, err = re.backtracking.FindNextMatch(m) {
		var match []int
		for _, g := range m.Groups() {
			if len(g.Captures) == 0 {
				match = append(match, -1, -1)
			} else {
				match = append(match, offsets[g.Index], offsets[g.Index+g.Length])
			}
		}
		if matches = append(matches, match); len(matches) == limit {
			break
		}
		if time.Now().After(deadline) {
			return nil, errTimeout
		}
	}
	if err != nil {
		return nil, errTimeout
	}
	return matches, nil
}

// Split returns the parts of text between the matches. If the pattern matches the empty string,
// Split omits the empty parts at the end.
func (re *Regexp) Split(text string) ([]string, error) {
	matches, err := re.Find(text, -1)
	var parts []string
	start := 0
	for _, m := range matches {
		if m[1] > 0 && m[0] < len(text) {
			parts, start = append(parts, text[start:m[0]]), m[1]
		}
	}
	parts = append(parts, text[start:])
	for re.matchesEmpty && text != "" && len(parts) > 0 && parts[len(parts)-1] == "" {
		parts = parts[:len(parts)-1]
	}
	return parts, err
}

// ReplaceAll replaces all matches. In the replacement, $1 and ${name} are groups, and a backslash
// escapes the next character. A result of more than limit bytes is an error.
func (re *Regexp) ReplaceAll(text, replacement string, limit int) (string, error) {
	matches, err := re.Find(text, -1)
	if len(matches) == 0 {
		return text, err
	}
	var b strings.Builder
	start := 0
	for _, m := range matches {
		b.WriteString(text[start:m[0]])
		start = m[1]
		for rest := replacement; rest != ""; {
			var piece string
			if piece, rest, err = re.nextPiece(rest, text, m); err != nil {
				return "", fmt.Errorf("invalid replacement %.100q: %w", replacement, err)
			}
			if b.WriteString(piece); b.Len() > limit {
				return "", fmt.Errorf("the result exceeds the limit of %d bytes", limit)
			}
		}
	}
	b.WriteString(text[start:])
	return b.String(), nil
}

// nextPiece returns the text for the first character, escape or group of a replacement.
func (re *Regexp) nextPiece(replacement, text string, m []int) (piece, rest string, err error) {
	c, rest := replacement[0], replacement[1:]
	switch {
	case c != '\\' && c != '$':
		return replacement[:1], rest, nil
	case rest == "":
		return "", "", fmt.Errorf("a character must follow %c", c)
	case c == '\\':
		return rest[:1], rest[1:], nil
	}
	group := -1
	if rest[0] == '{' {
		if name, after, ok := strings.Cut(rest[1:], "}"); ok && re.names[name] > 0 {
			group, rest = re.names[name], after
		}
	} else if isDigit(rest[0]) {
		group, rest = int(rest[0]-'0'), rest[1:]
		for rest != "" && isDigit(rest[0]) && group*10+int(rest[0]-'0') <= re.groups {
			group, rest = group*10+int(rest[0]-'0'), rest[1:]
		}
	}
	if group < 0 || group > re.groups {
		return "", "", errors.New(`$ must name a group of the pattern; write \$ for a dollar sign`)
	}
	if m[2*group] < 0 {
		return "", rest, nil
	}
	return text[m[2*group]:m[2*group+1]], rest, nil
}

func isDigit(c byte) bool { return '0' <= c && c <= '9' }
