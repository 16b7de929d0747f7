package regex

import (
	"errors"
	"fmt"
	"strconv"
	"strings"
	"unicode"
	"unicode/utf16"
	"unicode/utf8"
)

// maxClassDepth is the maximum nesting of character classes.
const maxClassDepth = 50

func bracket(members string, negated bool) string {
	if negated {
		return "[^" + members + "]"
	}
	return "[" + members + "]"
}

// class converts a character class after its opening bracket. Nested classes become alternatives,
// and intersections become lookaheads.
func (t *translator) class(depth int) (string, error) {
	negated := t.skip("^")
	var members, required string
	var others []string
	t.skipComments()
	for start := true; start || !t.skip("]"); start = false {
		var text string
		var err error
		switch {
		case t.rest == "" || depth > maxClassDepth:
			return "", errors.New("a character class is not closed")
		case t.skip("&&"):
			t.combinesClasses = true
			required += "(?=" + union(members, others) + ")"
			members, others = "", nil
		case t.skip("["):
			t.combinesClasses = true
			text, err = t.class(depth + 1)
			others = append(others, text)
		case t.skip(`\`):
			var isSet, complement bool
			if text, isSet, complement, err = t.member(); complement {
				others = append(others, bracket(text, true))
			} else {
				members += text
			}
			if isSet && t.skip("-") {
				members += literal('-') // a set cannot start a range
			}
		case !start && !strings.HasPrefix(t.rest, "-]") && t.skip("-"):
			members += "-"
		default:
			members += literal(t.next())
		}
		if err != nil {
			return "", err
		}
		t.skipComments()
	}
	switch {
	case required == "" && others == nil:
		return bracket(members, negated), nil
	case negated:
		return "(?:(?!" + required + union(members, others) + ")(?s:.))", nil
	}
	return "(?:" + required + union(members, others) + ")", nil
}

func union(members string, others []string) string {
	if members != "" {
		others = append(others, bracket(members, false))
	}
	return "(?:" + strings.Join(others, "|") + ")"
}

// literal returns a character in a form that is valid inside and outside of a class.
func literal(r rune) string {
	if r < utf8.RuneSelf && !unicode.IsLetter(r) && !unicode.IsDigit(r) {
		return fmt.Sprintf(`\x%02x`, r)
	}
	return string(r)
}

const verticalSpace = "\\n-\\r\u0085\u2028\u2029"

// member converts an escape that stands for characters, or for the members of a set.
func (t *translator) member() (text string, isSet, negated bool, err error) {
	r := t.next()
	if i := strings.IndexRune("dDwWsShHvV", r); i >= 0 {
		sets := [...]string{"0-9", t.wordCharacters(), `\t-\r\x20`, "\\t\\x20\u00a0\u1680\u180e\u2000-\u200a\u202f\u205f\u3000", verticalSpace}
		if t.has('U') {
			sets[0], sets[2] = `\p{Nd}`, `\t-\r\x85\p{Z}`
		}
		return sets[i/2], true, i%2 == 1, nil
	}
	if i := strings.IndexRune("tnrfae", r); i >= 0 {
		return literal(rune("\t\n\r\f\a\x1b"[i])), false, false, nil
	}
	switch {
	case r == 'p' || r == 'P':
		name := string(t.next())
		if name == "{" {
			name, _ = t.until("}")
		}
		return property(name), true, r == 'P', nil
	case r == 'c':
		r = t.next() ^ 64
	case r == 'u':
		r, err = t.number(4, 16)
		if 0xd800 <= r && r < 0xdc00 && t.skip(`\u`) {
			high := r
			r, err = t.number(4, 16)
			r = utf16.DecodeRune(high, r)
		}
	case r == 'x' && t.skip("{"):
		r, err = t.number(strings.IndexByte(t.rest, '}'), 16)
		t.skip("}")
	case r == 'x':
		r, err = t.number(2, 16)
	case r == '0':
		digits := min(len(t.rest)-len(strings.TrimLeft(t.rest, "01234567")), 3)
		if digits == 3 && t.rest[0] > '3' {
			digits = 2
		}
		r, err = t.number(digits, 8)
	case r < utf8.RuneSelf && unicode.IsLetter(r):
		err = fmt.Errorf(`unknown escape \%c`, r)
	}
	return literal(r), false, false, err
}

func (t *translator) number(digits, base int) (rune, error) {
	if digits > 0 && digits <= len(t.rest) {
		if n, err := strconv.ParseUint(t.rest[:digits], base, 21); err == nil {
			t.rest = t.rest[digits:]
			return rune(n), nil
		}
	}
	return 0, errors.New("invalid character code")
}

// property returns the members of a POSIX class, a Unicode category or a script.
func property(name string) string {
	switch name {
	case "Lower":
		return "a-z"
	case "Upper":
		return "A-Z"
	case "Alpha":
		return "A-Za-z"
	case "Digit":
		return "0-9"
	case "Alnum":
		return "0-9A-Za-z"
	case "XDigit":
		return "0-9A-Fa-f"
	case "Punct":
		return `\x21-\x2f\x3a-\x40\x5b-\x60\x7b-\x7e`
	case "Graph":
		return `\x21-\x7e`
	case "Print":
		return `\x20-\x7e`
	case "Blank":
		return `\t\x20`
	case "Space":
		return `\t-\r\x20`
	case "Cntrl":
		return `\x00-\x1f\x7f`
	case "ASCII":
		return `\x00-\x7f`
	case "IsAlphabetic", "IsLetter":
		name = "L"
	case "IsLowercase", "javaLowerCase":
		name = "Ll"
	case "IsUppercase", "javaUpperCase":
		name = "Lu"
	case "IsDigit":
		name = "Nd"
	case "IsPunctuation":
		name = "P"
	}
	return `\p{` + strings.TrimPrefix(name[strings.IndexByte(name, '=')+1:], "Is") + "}"
}
