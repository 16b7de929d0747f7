package format

import (
	"encoding/binary"
	"fmt"
	"math/bits"
	"strconv"
	"unicode/utf16"
	"unicode/utf8"
)

// jsonScanner reads the tokens of one JSON text. It keeps the first error and then behaves as if
// the text had ended.
type jsonScanner struct {
	data  []byte
	pos   int
	err   error
	arena *arena
}

func (s *jsonScanner) fail(err error) {
	if s.err == nil {
		s.err = err
	}
	s.pos = len(s.data)
}

func (s *jsonScanner) malformed(expected string) {
	if s.err == nil {
		s.fail(fmt.Errorf("invalid JSON at byte %d: expected %s", s.pos, expected))
	}
}

// peek skips white space and returns the next byte, or 0 at the end.
func (s *jsonScanner) peek() byte {
	for ; s.pos < len(s.data); s.pos++ {
		if c := s.data[s.pos]; c > ' ' || c != ' ' && c != '\n' && c != '\r' && c != '\t' {
			return c
		}
	}
	return 0
}

// open consumes the start of an array or object, and reports whether an element follows.
func (s *jsonScanner) open(closer byte) bool {
	if s.pos++; s.peek() == closer {
		s.pos++
		return false
	}
	return true
}

// more consumes the comma or the closing bracket after an element, and reports whether another follows.
func (s *jsonScanner) more(closer byte) bool {
	c := s.peek()
	if c != ',' && c != closer {
		s.malformed("a comma or a closing bracket")
		return false
	}
	s.pos++
	return c == ','
}

// name consumes the name of a member and its colon.
func (s *jsonScanner) name() []byte {
	if s.peek() != '"' {
		s.malformed("the name of a field")
		return nil
	}
	name := s.str()
	if s.peek() != ':' {
		s.malformed("a colon")
		return nil
	}
	s.pos++
	return name
}

func (s *jsonScanner) word(word string) {
	if end := s.pos + len(word); end <= len(s.data) && string(s.data[s.pos:end]) == word {
		s.pos = end
	} else {
		s.malformed(word)
	}
}

// ones repeats a byte in each byte of a word when it is multiplied by that byte.
const ones = 0x0101010101010101

// plainEnd returns the index of the first quote, backslash, control character or non-ASCII byte at
// or after i. It tests eight bytes at a time.
func plainEnd(data []byte, i int) int {
	for ; i+8 <= len(data); i += 8 {
		found := specialBytes(binary.LittleEndian.Uint64(data[i : i+8]))
		if found != 0 {
			return i + bits.TrailingZeros64(found)/8
		}
	}
	return i + bits.TrailingZeros64(specialBytes(lastWord(data, i)))/8
}

// specialBytes sets the high bit of the first byte of w at which plainEnd stops, and of no earlier byte.
//
// A subtraction sets the high bit of a byte that is too small, and its borrow affects only later bytes. The first
// XOR moves the quote next to the control characters. A non-ASCII byte keeps its high bit in one of the terms.
func specialBytes(w uint64) uint64 {
	return (((w ^ ones*('"'^' ')) - ones*(' '+1)) | ((w ^ ones*'\\') - ones)) & (ones * 0x80)
}

// lastWord returns data[i:], which must have fewer than eight bytes, as a little-endian word.
func lastWord(data []byte, i int) (w uint64) {
	if len(data) >= 8 {
		return binary.LittleEndian.Uint64(data[len(data)-8:]) >> uint(8*(i+8-len(data)))
	}
	for k, c := range data[i:] {
		w |= uint64(c) << (8 * k)
	}
	return w
}

// str consumes a string and returns its contents, which point into the data unless they have escapes.
func (s *jsonScanner) str() []byte {
	start := s.pos + 1
	end := plainEnd(s.data, start)
	if end < len(s.data) && s.data[end] == '"' {
		s.pos = end + 1
		return s.data[start:end]
	}
	unescaped, escaped := s.arena.bytes, false
	for s.pos = end; s.pos < len(s.data) && s.data[s.pos] >= ' '; s.pos = plainEnd(s.data, s.pos) {
		switch s.data[s.pos] {
		case '"':
			last := s.data[start:s.pos]
			if s.pos++; escaped {
				return s.arena.keep(append(unescaped, last...))
			}
			return last
		case '\\':
			unescaped = append(unescaped, s.data[start:s.pos]...)
			unescaped = utf8.AppendRune(unescaped, s.escape())
			start, escaped = s.pos, true
		default:
			_, size := utf8.DecodeRune(s.data[s.pos:])
			if size == 1 {
				s.malformed("UTF-8")
				return nil
			}
			s.pos += size
		}
	}
	s.malformed("the end of the string")
	return nil
}

// escape consumes an escape sequence. Half of a surrogate pair becomes U+FFFD when it is encoded.
func (s *jsonScanner) escape() rune {
	if r, ok := s.codeUnit(s.pos); ok {
		s.pos += len(`\u0000`)
		if low, ok := s.codeUnit(s.pos); ok && utf16.DecodeRune(r, low) != utf8.RuneError {
			s.pos += len(`\u0000`)
			return utf16.DecodeRune(r, low)
		}
		return r
	}
	const letters, meanings = `"\/bfnrt`, "\"\\/\b\f\n\r\t"
	for i := range len(letters) {
		if s.pos+1 < len(s.data) && s.data[s.pos+1] == letters[i] {
			s.pos += 2
			return rune(meanings[i])
		}
	}
	s.malformed("an escape sequence")
	return 0
}

func (s *jsonScanner) codeUnit(at int) (rune, bool) {
	if at+6 > len(s.data) || s.data[at] != '\\' || s.data[at+1] != 'u' {
		return 0, false
	}
	n, err := strconv.ParseUint(string(s.data[at+2:at+6]), 16, 16)
	return rune(n), err == nil
}

// number consumes a number and returns its text. If it is an integer of at most 18 digits, small
// is true and n is its value.
func (s *jsonScanner) number() (text []byte, n int64, small bool) {
	data, start, i := s.data, s.pos, s.pos
	negative := i < len(data) && data[i] == '-'
	if negative {
		i++
	}
	first := i
	for ; i < len(data) && data[i]-'0' <= 9; i++ {
		n = n*10 + int64(data[i]-'0')
	}
	if s.pos = i; i == first || data[first] == '0' && i > first+1 {
		s.pos = start
		s.malformed("a value")
		return nil, 0, true
	}
	if i < len(data) && (data[i] == '.' || data[i]|0x20 == 'e') {
		s.fraction()
		return data[start:s.pos], 0, false
	}
	if negative {
		n = -n
	}
	return data[start:i], n, i-first <= 18
}

// fraction consumes the fraction and the exponent of a number.
func (s *jsonScanner) fraction() {
	digits := func() {
		start := s.pos
		for s.pos < len(s.data) && s.data[s.pos]-'0' <= 9 {
			s.pos++
		}
		if s.pos == start {
			s.malformed("a digit")
		}
	}
	if s.data[s.pos] == '.' {
		s.pos++
		digits()
	}
	if s.pos < len(s.data) && s.data[s.pos]|0x20 == 'e' {
		if s.pos++; s.pos < len(s.data) && (s.data[s.pos] == '+' || s.data[s.pos] == '-') {
			s.pos++
		}
		digits()
	}
}

// skip consumes any value and checks its syntax.
func (s *jsonScanner) skip(depth int) {
	switch c := s.peek(); c {
	case '"':
		s.str()
	case 't':
		s.word("true")
	case 'f':
		s.word("false")
	case 'n':
		s.word("null")
	case '[', '{':
		if depth >= depthMax {
			s.fail(errTooDeep)
			return
		}
		closer := c + 2 // in ASCII, ] and } are two places after [ and {
		for more := s.open(closer); more; more = s.more(closer) {
			if c == '{' {
				s.name()
			}
			s.skip(depth + 1)
		}
	default:
		s.number()
	}
}
