package timefmt

import (
	"errors"
	"fmt"
	"strings"
	"sync"
)

// Parts is a set of the parts of a time.
type Parts uint8

// The parts.
const (
	Date Parts = 1 << iota
	Time
	zonePart
	All = Date | Time | zonePart
)

// maxPattern is the maximum length of a pattern.
const maxPattern = 1000

// Layout is a compiled pattern. It is safe for concurrent use.
type Layout struct {
	pattern string
	items   []item
	zones   *sync.Map // the zones that parsed texts have named
	exact   bool      // see CompileExact
}

func newLayout(pattern string, items []item) Layout {
	return Layout{pattern: pattern, items: items, zones: new(sync.Map)}
}

// The letters of the fields that only SimpleDateFormat has. It calls them u and S.
const (
	isoWeekday  = 'i' // 1 is Monday
	millisecond = 'f'
)

// item is a field, literal text, or an optional section.
type item struct {
	letter   byte // 0 for text, and [ for a section
	count    int  // the repetitions of the letter
	pad      int  // the width to which spaces pad the field
	reserved int  // the digits of the fixed-width fields that directly follow a number
	simple   bool // the item is from a SimpleDateFormat pattern
	fraction bool // a fraction may follow these seconds or this separator; see CompileConnect
	text     string
	section  []item
}

// part returns the part of a time that the item needs.
func (it item) part() Parts {
	switch {
	case strings.IndexByte("GuyDMLdQqYwWEecFi", it.letter) >= 0:
		return Date
	case strings.IndexByte("ahKkHmsSAnNf", it.letter) >= 0:
		return Time
	case strings.IndexByte("VvzOXxZ", it.letter) >= 0:
		return zonePart
	}
	return 0
}

// isNumber reports whether the item is a field that consists of digits.
func (it item) isNumber() bool {
	if strings.IndexByte("MLQqec", it.letter) >= 0 {
		return it.count <= 2
	}
	return strings.IndexByte("uyDdYwWFhKkHmsSAnNif", it.letter) >= 0
}

func (it item) isYear() bool { return it.letter == 'u' || it.letter == 'y' || it.letter == 'Y' }

// maxDigits returns the maximum number of digits of a number. The minimum is it.count.
func (it item) maxDigits() int {
	switch {
	case it.letter == 'S' || it.isYear() && it.count == 2:
		return it.count
	case it.letter == 'D' && it.count > 1:
		return 3
	case it.count == 1 || it.isYear() || strings.IndexByte("AnN", it.letter) >= 0:
		return 18
	}
	return it.count
}

// maxCount returns how often a pattern letter may be repeated, or 0 for an unknown letter.
func maxCount(letter byte) int {
	for _, class := range [...]struct {
		letters string
		count   int
	}{{"aWF", 1}, {"dhKkHmswV", 2}, {"D", 3}, {"zOv", 4}, {"GMLQqEecXxZ", 5}, {"S", 9}, {"uyYAnN", 18}} {
		if strings.IndexByte(class.letters, letter) >= 0 {
			return class.count
		}
	}
	return 0
}

// Compile compiles a pattern.
func Compile(pattern string) (*Layout, error) {
	if len(pattern) > maxPattern {
		return nil, fmt.Errorf("the time pattern is longer than %d bytes", maxPattern)
	}
	items, rest, err := compileSection(pattern)
	if err == nil && rest != "" {
		err = errors.New("] has no matching [")
	}
	if err != nil {
		return nil, fmt.Errorf("invalid time pattern %q: %w", pattern, err)
	}
	return new(newLayout(pattern, items)), nil
}

// compileSection compiles a pattern up to its end or up to a closing bracket.
func compileSection(s string) (items []item, rest string, err error) {
	for pad := 0; s != "" && s[0] != ']'; {
		it := item{pad: pad}
		pad = 0
		switch c := s[0]; {
		case c == '[':
			it.letter = c
			it.section, s, err = compileSection(s[1:])
			s = strings.TrimPrefix(s, "]")
		case c == '\'':
			it.text, s, err = unquote(s)
		case c == '{' || c == '}' || c == '#':
			err = fmt.Errorf("%c is reserved", c)
		case c|0x20 >= 'a' && c|0x20 <= 'z':
			it.letter, it.count = c, len(s)-len(strings.TrimLeft(s, s[:1]))
			if s = s[it.count:]; c == 'p' {
				pad = it.count
				continue
			}
			if it.count > maxCount(c) {
				err = fmt.Errorf("%s is not a field; put literal text in single quotes", strings.Repeat(string(c), it.count))
			}
		default:
			it.text, s = s[:1], s[1:]
		}
		if err != nil {
			return nil, "", err
		}
		items = append(items, it)
	}
	reserveDigits(items)
	return items, s, nil
}

// reserveDigits sets the field reserved of adjacent numbers.
func reserveDigits(items []item) {
	for i := len(items) - 2; i >= 0; i-- {
		if next := items[i+1]; items[i].isNumber() && next.isNumber() {
			items[i].reserved = next.count + next.reserved
		}
	}
}

// unquote returns the quoted text at the start of s. Two quotes stand for one.
func unquote(s string) (text, rest string, err error) {
	for i := 1; i < len(s); i++ {
		switch {
		case s[i] != '\'':
		case strings.HasPrefix(s[i:], "''"):
			i++
		case i == 1:
			return "'", s[2:], nil
		default:
			return strings.ReplaceAll(s[1:i], "''", "'"), s[i+1:], nil
		}
	}
	return "", "", errors.New("a quote is not closed")
}

// names returns the full names of the values of a text field, and the value of the first name.
func (it item) names() (names []string, first int) {
	switch it.letter {
	case 'G':
		return eras[:], 0
	case 'M', 'L':
		return months[:], 1
	case 'Q', 'q':
		return quarters[:], 1
	case 'a':
		return halfDays[:], 0
	}
	return weekdays[:], 1
}

var (
	eras     = [...]string{"Before Christ", "Anno Domini"}
	months   = [...]string{"January", "February", "March", "April", "May", "June", "July", "August", "September", "October", "November", "December"}
	quarters = [...]string{"1st quarter", "2nd quarter", "3rd quarter", "4th quarter"}
	halfDays = [...]string{"AM", "PM"}
	weekdays = [...]string{"Sunday", "Monday", "Tuesday", "Wednesday", "Thursday", "Friday", "Saturday"}
)

// abbreviate returns a name in the style that a number of letters selects.
func (it item) abbreviate(name string, count int) string {
	switch {
	case count == 4 || it.letter == 'a':
		return name
	case count == 5:
		return name[:1]
	case it.letter == 'G' && name == eras[0]:
		return "BC"
	case it.letter == 'G':
		return "AD"
	case it.letter|0x20 == 'q':
		return "Q" + name[:1]
	}
	return name[:3]
}
