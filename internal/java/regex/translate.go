package regex

import (
	"errors"
	"fmt"
	"strconv"
	"strings"
	"unicode"
	"unicode/utf8"
)

// maxClassDepth is the maximum nesting of character classes.
const maxClassDepth = 50

// translator converts Java's syntax to the syntax that both engines share, where there is one, and
// otherwise to the syntax of the backtracking engine.
type translator struct {
	rest   string
	out    []byte
	atom   int   // the start in out of the operand of a quantifier
	open   []int // the starts in out of the open groups
	groups int
	names  map[string]int
}

func (t *translator) skip(prefix string) (ok bool) {
	t.rest, ok = strings.CutPrefix(t.rest, prefix)
	return ok
}

func (t *translator) next() rune {
	r, size := utf8.DecodeRuneInString(t.rest)
	t.rest = t.rest[size:]
	return r
}

func (t *translator) until(end string) (text string, ok bool) {
	text, t.rest, ok = strings.Cut(t.rest, end)
	return text, ok
}

func (t *translator) emitAtom(text string) {
	t.atom = len(t.out)
	t.out = append(t.out, text...)
}

func (t *translator) translate() (string, error) {
	for t.rest != "" {
		var text string
		var err error
		switch r := t.next(); r {
		case '\\':
			text, err = t.escape()
			t.emitAtom(text)
		case '[':
			text, err = t.class(0)
			t.emitAtom(text)
		case '(':
			t.openGroup()
		case ')':
			if len(t.open) == 0 {
				return "", errors.New("unmatched )")
			}
			t.atom, t.open = t.open[len(t.open)-1], t.open[:len(t.open)-1]
			t.out = append(t.out, ')')
		case '{':
			bounds, ok := t.until("}")
			if !ok || bounds == "" || !isDigit(bounds[0]) {
				return "", errors.New("invalid repetition")
			}
			t.quantify("{" + bounds + "}")
		case '*', '+', '?':
			t.quantify(string(r))
		default:
			t.emitAtom(string(r))
		}
		if err != nil {
			return "", err
		}
	}
	return string(t.out), nil
}

// openGroup converts a named group to a plain group, because the engines number names differently.
func (t *translator) openGroup() {
	t.open = append(t.open, len(t.out))
	t.out = append(t.out, '(')
	switch {
	case strings.HasPrefix(t.rest, "?<=") || strings.HasPrefix(t.rest, "?<!"):
	case t.skip("?<"):
		name, _ := t.until(">")
		t.groups++
		t.names[name] = t.groups
		return
	case !strings.HasPrefix(t.rest, "?"):
		t.groups++
		return
	}
	t.skip("?")
	// Both engines always fold case by Unicode's rules and end lines at \n only.
	end := len(t.rest) - len(strings.TrimLeft(t.rest, "idmsuxU"))
	flags := strings.NewReplacer("u", "", "U", "", "d", "").Replace(t.rest[:end])
	if t.rest = t.rest[end:]; flags == "" && strings.HasPrefix(t.rest, ")") {
		flags = ":"
	}
	t.out = append(append(t.out, '?'), flags...)
}

// quantify converts a possessive quantifier to an atomic group.
func (t *translator) quantify(quantifier string) {
	if t.skip("+") {
		t.out = append(t.out[:t.atom], "(?>"+string(t.out[t.atom:])+quantifier+")"...)
		return
	}
	t.out = append(t.out, quantifier...)
}

// escape converts an escape outside of a character class.
func (t *translator) escape() (string, error) {
	switch {
	case t.rest == "":
		return "", errors.New("the pattern ends with a backslash")
	case t.skip("R"):
		return "(?:\r\n|[" + verticalSpace + "])", nil
	case t.skip("k<"):
		name, _ := t.until(">")
		if t.names[name] == 0 {
			return "", fmt.Errorf("there is no group %q", name)
		}
		return `(?:\` + strconv.Itoa(t.names[name]) + ")", nil
	case strings.IndexByte("123456789bBAzZG", t.rest[0]) >= 0:
		reference := `\` + string(t.next())
		if isDigit(reference[1]) {
			reference = `\k<` + reference[1:] + ">"
		}
		return reference, nil
	}
	members, isSet, negated, err := t.member()
	if !isSet {
		return members, err
	}
	return bracket(members, negated), err
}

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
	for start := true; start || !t.skip("]"); start = false {
		var text string
		var err error
		switch {
		case t.rest == "" || depth > maxClassDepth:
			return "", errors.New("a character class is not closed")
		case t.skip("&&"):
			required += "(?=" + union(members, others) + ")"
			members, others = "", nil
		case t.skip("["):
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
		sets := [...]string{"0-9", "0-9A-Za-z_", `\t-\r\x20`, "\\t\\x20\u00a0\u1680\u180e\u2000-\u200a\u202f\u205f\u3000", verticalSpace}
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
	case r == 'Q':
		quoted, _ := t.until(`\E`)
		var b strings.Builder
		for _, r := range quoted {
			b.WriteString(literal(r))
		}
		return b.String(), false, false, nil
	case r == 'c':
		r = t.next() ^ 64
	case r == 'u':
		r, err = t.number(4, 16)
	case r == 'x' && t.skip("{"):
		r, err = t.number(strings.IndexByte(t.rest, '}'), 16)
		t.skip("}")
	case r == 'x':
		r, err = t.number(2, 16)
	case r == '0':
		r, err = t.number(min(len(t.rest)-len(strings.TrimLeft(t.rest, "01234567")), 3), 8)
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
