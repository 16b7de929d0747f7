package regex

import (
	"errors"
	"fmt"
	"regexp"
	"strings"
	"time"

	"github.com/dlclark/regexp2/v2"
	"github.com/dlclark/regexp2/v2/syntax"
)

// Limits on a pattern, and on the search of one text by the backtracking engine.
const (
	maxPattern = 64 << 10
	timeout    = 2 * time.Second
)

// ErrTimeout reports that a search has no result, because it exceeded the time limit.
var ErrTimeout = errors.New("the regular expression took too long")

// Regexp is a compiled pattern. It is safe for concurrent use.
type Regexp struct {
	pattern      string
	linear       *regexp.Regexp  // nil if the pattern needs backtracking
	backtracking *regexp2.Regexp // nil if the pattern is in RE2 syntax
	landmark     landmark        // of linear
	anchors      anchors
	matchesEmpty bool // the pattern matches the empty string
	findsEmpty   bool // a match in some text may be empty
	groups       int
	names        map[string]int
}

// Compile compiles a pattern.
func Compile(pattern string) (*Regexp, error) { return compile(pattern, "", "") }

// compile compiles a pattern, and encloses its translation in a prefix and a suffix.
func compile(pattern, prefix, suffix string) (*Regexp, error) {
	if len(pattern) > maxPattern {
		return nil, fmt.Errorf("the regular expression is longer than %d bytes", maxPattern)
	}
	t := translator{rest: pattern}
	text, err := t.translate()
	if err != nil {
		return nil, fmt.Errorf("invalid regular expression %.100q: %w", pattern, err)
	}
	re := &Regexp{pattern: pattern, anchors: t.anchors, groups: t.groups, names: t.names}
	if re.backtracking, err = compileBacktracking(prefix + text + suffix); err != nil {
		return nil, fmt.Errorf("invalid regular expression %.100q: %w", pattern, err)
	}
	t = translator{rest: pattern, linear: true}
	text, _ = t.translate() // the errors do not depend on the engine
	if re.linear, err = regexp.Compile(prefix + text + suffix); err == nil {
		// A word boundary is the only assertion that fails in the empty string.
		empty, err := regexp.MatchString(strings.ReplaceAll(text, `\b`, `\B`), "")
		re.findsEmpty, re.landmark = empty || err != nil, landmarkOf(re.linear.String())
	}
	re.matchesEmpty, err = re.Match("")
	return re, err
}

func compileBacktracking(text string) (*regexp2.Regexp, error) {
	re, err := regexp2.Compile(text, regexp2.OptionMaxBacktrackingStackSize(-1)) // the timeout limits it
	if invalid, ok := errors.AsType[*syntax.Error](err); ok {
		err = fmt.Errorf(string(invalid.Code), invalid.Args...) // without the translated text
	}
	if err != nil {
		return nil, err
	}
	re.MatchTimeout = timeout
	return re, nil
}

// isLinear reports whether the linear engine gives Java's result for a text.
func (re *Regexp) isLinear(text string) bool { return re.linear != nil && re.anchors.agreeOn(text) }

// Match reports whether a text contains a match.
func (re *Regexp) Match(text string) (bool, error) {
	if re.isLinear(text) {
		return re.linear.MatchString(text), nil
	}
	matches, err := re.backtracking.MatchString(text)
	if err != nil {
		return false, re.timedOut()
	}
	return matches, nil
}

// timedOut replaces the engine's error, which quotes the searched text.
func (re *Regexp) timedOut() error { return fmt.Errorf("%w: %.100q", ErrTimeout, re.pattern) }

// String returns the pattern.
func (re *Regexp) String() string { return re.pattern }

// Groups returns the number of capturing groups.
func (re *Regexp) Groups() int { return re.groups }

// Find returns up to limit matches, or all matches if limit is negative. A match has the start and
// the end of each group, which are -1 if the group did not match.
func (re *Regexp) Find(text string, limit int) ([][]int, error) {
	// Go omits an empty match directly after another match, and Java does not.
	if re.isLinear(text) && (limit == 1 || !re.findsEmpty) {
		return re.findLinear(text, limit), nil
	}
	var matches [][]int
	deadline := time.Now().Add(timeout)
	m, err := re.backtracking.FindStringMatch(text)
	for ; m != nil; m, err = re.backtracking.FindNextMatch(m) {
		var match []int
		for _, g := range m.Groups() {
			if len(g.Captures) == 0 {
				match = append(match, -1, -1)
			} else {
				start, length := g.ByteRange()
				match = append(match, start, start+length)
			}
		}
		if matches = append(matches, match); len(matches) == limit {
			break
		}
		if time.Now().After(deadline) {
			return nil, re.timedOut()
		}
	}
	if err != nil {
		return nil, re.timedOut()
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
	return re.replace(text, replacement, matches, limit)
}

func (re *Regexp) replace(text, replacement string, matches [][]int, limit int) (_ string, err error) {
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
		group, rest = cutGroupNumber(rest, re.groups)
	}
	if group < 0 || group > re.groups {
		return "", "", errors.New(`$ must name a group of the pattern; write \$ for a dollar sign`)
	}
	if m[2*group] < 0 {
		return "", rest, nil
	}
	return text[m[2*group]:m[2*group+1]], rest, nil
}

// cutGroupNumber parses the first digit of s, and further digits while they name one of the groups.
func cutGroupNumber(s string, groups int) (number int, rest string) {
	number, rest = int(s[0]-'0'), s[1:]
	for rest != "" && isDigit(rest[0]) && number*10+int(rest[0]-'0') <= groups {
		number, rest = number*10+int(rest[0]-'0'), rest[1:]
	}
	return number, rest
}

func isDigit(c byte) bool { return '0' <= c && c <= '9' }
