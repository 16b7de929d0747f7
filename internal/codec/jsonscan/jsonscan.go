// Package jsonscan reads JSON from memory for readers that know which types they expect.
//
// A reader can return to an earlier position, and can skip a member's name by comparing bytes. The decoder of
// encoding/json/jsontext allows neither, and tracks a state for each token that these readers do not need.
package jsonscan

import (
	"encoding/binary"
	"fmt"
	"math/bits"
	"strconv"
	"unicode/utf16"
	"unicode/utf8"
)

// Scanner reads the tokens of one JSON text. It keeps the first error and then behaves as if
// the text had ended.
type Scanner struct {
	Data []byte
	Pos  int // the offset of the next byte; the caller may set it to read a value again
	Err  error
	// DepthMax limits the nesting of the values that Skip and Value consume.
	DepthMax int
	// Unescaped is the buffer to which the contents of strings with escapes are appended. It may be nil.
	Unescaped *[]byte
	// Lenient makes half of a surrogate pair read as U+FFFD. Otherwise it is an error.
	Lenient bool

	copied     string // see Text
	copiedFrom int
	values     int // the number that Value has consumed
}

// Fail records an error, unless there is one, and ends the text.
func (s *Scanner) Fail(err error) {
	if s.Err == nil {
		s.Err = err
	}
	s.Pos = len(s.Data)
}

// Malformed fails with a syntax error.
func (s *Scanner) Malformed(expected string) {
	if s.Err == nil {
		s.Fail(fmt.Errorf("invalid JSON at byte %d: expected %s", s.Pos, expected))
	}
}

// Peek skips white space and returns the next byte, or 0 at the end.
func (s *Scanner) Peek() byte {
	for ; s.Pos < len(s.Data); s.Pos++ {
		if c := s.Data[s.Pos]; c > ' ' || c != ' ' && c != '\n' && c != '\r' && c != '\t' {
			return c
		}
	}
	return 0
}

// Open consumes the start of an array or object, and reports whether an element follows.
func (s *Scanner) Open(closer byte) bool {
	s.Pos++
	if s.Peek() == closer {
		s.Pos++
		return false
	}
	return true
}

// More consumes the comma or the closing bracket after an element, and reports whether another follows.
func (s *Scanner) More(closer byte) bool {
	c := s.Peek()
	if c != ',' && c != closer {
		s.Malformed("a comma or a closing bracket")
		return false
	}
	s.Pos++
	return c == ','
}

// Name consumes the name of a member and its colon.
func (s *Scanner) Name() []byte {
	if !s.AtName() {
		return nil
	}
	name := s.Str()
	s.Colon()
	return name
}

// AtName fails unless a name follows.
func (s *Scanner) AtName() bool {
	if s.Peek() != '"' {
		s.Malformed("the name of a field")
		return false
	}
	return true
}

// Colon consumes the colon after a name.
func (s *Scanner) Colon() {
	if s.Peek() != ':' {
		s.Malformed("a colon")
		return
	}
	s.Pos++
}

// Word consumes true, false or null.
func (s *Scanner) Word(word string) {
	if end := s.Pos + len(word); end <= len(s.Data) && string(s.Data[s.Pos:end]) == word {
		s.Pos = end
	} else {
		s.Malformed(word)
	}
}

// ones repeats a byte in each byte of a word when it is multiplied by that byte.
const ones = 0x0101010101010101

// PlainEnd returns the index of the first quote, backslash, control character or non-ASCII byte at
// or after i. It tests eight bytes at a time.
func PlainEnd(data []byte, i int) int {
	for ; i+8 <= len(data); i += 8 {
		found := specialBytes(binary.LittleEndian.Uint64(data[i : i+8]))
		if found != 0 {
			return i + bits.TrailingZeros64(found)/8
		}
	}
	return i + bits.TrailingZeros64(specialBytes(lastWord(data, i)))/8
}

// specialBytes sets the high bit of the first byte of w at which PlainEnd stops, and of no earlier byte.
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

// Str consumes a string and returns its contents, which point into the data unless they have escapes.
func (s *Scanner) Str() []byte {
	start := s.Pos + 1
	end := PlainEnd(s.Data, start)
	if end < len(s.Data) && s.Data[end] == '"' {
		s.Pos = end + 1
		return s.Data[start:end]
	}
	buffer := s.Unescaped
	if buffer == nil {
		buffer = new([]byte)
	}
	unescaped, kept, escaped := *buffer, len(*buffer), false
	for s.Pos = end; s.Pos < len(s.Data) && s.Data[s.Pos] >= ' '; s.Pos = PlainEnd(s.Data, s.Pos) {
		switch s.Data[s.Pos] {
		case '"':
			last := s.Data[start:s.Pos]
			s.Pos++
			if escaped {
				*buffer = append(unescaped, last...)
				return (*buffer)[kept:]
			}
			return last
		case '\\':
			unescaped = append(unescaped, s.Data[start:s.Pos]...)
			unescaped = utf8.AppendRune(unescaped, s.escape())
			start, escaped = s.Pos, true
		default:
			_, size := utf8.DecodeRune(s.Data[s.Pos:])
			if size == 1 {
				s.Malformed("UTF-8")
				return nil
			}
			s.Pos += size
		}
	}
	s.Malformed("the end of the string")
	return nil
}

// escape consumes an escape sequence.
func (s *Scanner) escape() rune {
	if r, ok := s.codeUnit(s.Pos); ok {
		s.Pos += len(`\u0000`)
		if low, ok := s.codeUnit(s.Pos); ok && utf16.DecodeRune(r, low) != utf8.RuneError {
			s.Pos += len(`\u0000`)
			return utf16.DecodeRune(r, low)
		}
		if utf16.IsSurrogate(r) && !s.Lenient {
			s.Malformed("a whole surrogate pair")
		}
		return r
	}
	const letters, meanings = `"\/bfnrt`, "\"\\/\b\f\n\r\t"
	for i := range len(letters) {
		if s.Pos+1 < len(s.Data) && s.Data[s.Pos+1] == letters[i] {
			s.Pos += 2
			return rune(meanings[i])
		}
	}
	s.Malformed("an escape sequence")
	return 0
}

func (s *Scanner) codeUnit(at int) (rune, bool) {
	if at+6 > len(s.Data) || s.Data[at] != '\\' || s.Data[at+1] != 'u' {
		return 0, false
	}
	n, err := strconv.ParseUint(string(s.Data[at+2:at+6]), 16, 16)
	return rune(n), err == nil
}

// Number consumes a number and returns its text. If it is an integer of at most 18 digits, small
// is true and n is its value.
func (s *Scanner) Number() (text []byte, n int64, small bool) {
	data, start, i := s.Data, s.Pos, s.Pos
	negative := i < len(data) && data[i] == '-'
	if negative {
		i++
	}
	first := i
	for ; i < len(data) && data[i]-'0' <= 9; i++ {
		n = n*10 + int64(data[i]-'0')
	}
	s.Pos = i
	if i == first || (data[first] == '0' && i > first+1) {
		s.Pos = start
		s.Malformed("a value")
		return nil, 0, true
	}
	if i < len(data) && (data[i] == '.' || data[i]|0x20 == 'e') {
		s.fraction()
		return data[start:s.Pos], 0, false
	}
	if negative {
		n = -n
	}
	return data[start:i], n, i-first <= 18
}

// fraction consumes the fraction and the exponent of a number.
func (s *Scanner) fraction() {
	digits := func() {
		start := s.Pos
		for s.Pos < len(s.Data) && s.Data[s.Pos]-'0' <= 9 {
			s.Pos++
		}
		if s.Pos == start {
			s.Malformed("a digit")
		}
	}
	if s.Data[s.Pos] == '.' {
		s.Pos++
		digits()
	}
	if s.Pos < len(s.Data) && s.Data[s.Pos]|0x20 == 'e' {
		s.Pos++
		if s.Pos < len(s.Data) && (s.Data[s.Pos] == '+' || s.Data[s.Pos] == '-') {
			s.Pos++
		}
		digits()
	}
}

// Skip consumes any value and checks its syntax.
func (s *Scanner) Skip() { s.skip(0) }

func (s *Scanner) skip(depth int) {
	switch c := s.Peek(); c {
	case '"':
		s.Str()
	case 't':
		s.Word("true")
	case 'f':
		s.Word("false")
	case 'n':
		s.Word("null")
	case '[', '{':
		if s.tooDeep(depth) {
			return
		}
		closer := c + 2 // in ASCII, ] and } are two places after [ and {
		for more := s.Open(closer); more; more = s.More(closer) {
			if c == '{' {
				s.Name()
			}
			s.skip(depth + 1)
		}
	default:
		s.Number()
	}
}

// tooDeep fails if an array or an object may not start at a depth.
func (s *Scanner) tooDeep(depth int) bool {
	if depth >= s.DepthMax {
		s.Fail(fmt.Errorf("the data is nested more than %d levels deep", s.DepthMax))
	}
	return depth >= s.DepthMax
}

// End fails if anything but white space is left.
func (s *Scanner) End() {
	s.Peek()
	if s.Pos < len(s.Data) {
		s.Malformed("the end of the data")
	}
}
