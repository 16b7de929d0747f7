package regex

import (
	"errors"
	"fmt"
	"slices"
	"strings"
	"unicode/utf8"
)

// translator converts Java's syntax to the syntax that both engines share, where there is one, and
// otherwise to the syntax of the backtracking engine.
type translator struct {
	rest   string
	linear bool // use the anchors of the linear engine

	out             []byte
	atom            int    // the start in out of the operand of a quantifier
	flags           string // the letters of the flags that are set
	open            []group
	groups          int
	names           map[string]int
	anchors         anchors
	combinesClasses bool // a class has a nested class or an intersection
}

// group is a group that is not closed yet.
type group struct {
	start int    // in out
	flags string // outside of the group
}

// span consumes the longest prefix that consists of the given characters.
func (t *translator) span(characters string) string {
	before := t.rest
	t.rest = strings.TrimLeft(t.rest, characters)
	return before[:len(before)-len(t.rest)]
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
	t.rest, t.names = expandQuotes(t.rest), map[string]int{}
	for t.skipComments(); t.rest != ""; t.skipComments() {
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
			err = t.openGroup()
		case '.':
			t.emitAtom(t.dot())
		case '^':
			t.emitAtom(t.caret())
		case '$':
			t.emitAtom(t.dollar(t.has('m')))
		case ')':
			if len(t.open) == 0 {
				return "", errors.New("unmatched )")
			}
			closed := t.open[len(t.open)-1]
			t.atom, t.flags, t.open = closed.start, closed.flags, t.open[:len(t.open)-1]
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
	if len(t.open) > 0 {
		return "", errors.New("missing closing )")
	}
	return string(t.out), nil
}

// expandQuotes replaces each \Q...\E with escaped characters.
func expandQuotes(pattern string) string {
	t := translator{rest: pattern}
	for t.rest != "" {
		switch {
		case t.skip(`\\`):
			t.out = append(t.out, `\\`...)
		case t.skip(`\Q`):
			quoted, _ := t.until(`\E`)
			for _, r := range quoted {
				t.out = fmt.Appendf(t.out, `\x{%x}`, r)
			}
		default:
			t.out = utf8.AppendRune(t.out, t.next())
		}
	}
	return string(t.out)
}

// openGroup converts a named group to a plain group, because the engines number names differently.
func (t *translator) openGroup() error {
	opened, text := group{len(t.out), t.flags}, "("
	kinds := []string{"?:", "?=", "?!", "?>", "?<=", "?<!"}
	switch kind := slices.IndexFunc(kinds, t.skip); {
	case kind >= 0:
		text += kinds[kind]
	case t.skip("?<"):
		name, _ := t.until(">")
		t.groups++
		t.names[name] = t.groups
	case t.skip("?#"): // Java has no such comments, but released queries may
		if _, ok := t.until(")"); ok {
			return nil
		}
	case t.skip("?"):
		text = "(?" + t.readFlags()
		if t.skip(")") { // the flags apply to the rest of the enclosing group
			t.emitAtom(text + ")")
			return nil
		}
		if !t.skip(":") {
			return errors.New("unknown flag or kind of group")
		}
		text += ":"
	default:
		t.groups++
	}
	t.open = append(t.open, opened)
	t.emitAtom(text)
	return nil
}

// quantify converts a possessive quantifier to an atomic group.
func (t *translator) quantify(quantifier string) {
	t.skipComments()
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
		return fmt.Sprintf(`\k<%d>`, t.names[name]), nil
	case t.skip("Z"):
		return t.dollar(false), nil
	case t.rest[0] == 'b' || t.rest[0] == 'B':
		return t.boundary(t.next()), nil
	case strings.IndexByte("AzG", t.rest[0]) >= 0:
		return `\` + string(t.next()), nil
	case isDigit(t.rest[0]) && t.rest[0] != '0':
		var number int
		number, t.rest = cutGroupNumber(t.rest, t.groups)
		return fmt.Sprintf(`\k<%d>`, number), nil
	}
	members, isSet, negated, err := t.member()
	if !isSet {
		return members, err
	}
	return bracket(members, negated), err
}
