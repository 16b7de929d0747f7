package mysql

import (
	"encoding/binary"
	"errors"
	"fmt"
	"slices"
	"strings"
	"unicode/utf16"
	"unicode/utf8"
)

// errUnmapped accompanies a text in which U+FFFD replaces characters that Unicode does not have.
var errUnmapped = errors.New("the text has characters that do not exist in Unicode")

// lookupError is a failure of the server, and not of a value.
type lookupError struct{ error }

func (e lookupError) Unwrap() error { return e.error }

// lookupMax is the maximum number of characters in one query.
const lookupMax = 256

// charset converts text to UTF-8. The server converts each distinct character of a legacy set once,
// so the result equals that of a SELECT, and the binary needs no conversion tables.
type charset struct {
	name   string
	server *server
	known  map[string]string // has at most one entry for each character of the set
}

func (s *server) charset(name string) *charset {
	if s.charsets[name] == nil {
		s.charsets[name] = &charset{name: name, server: s, known: map[string]string{}}
	}
	return s.charsets[name]
}

func (c *charset) decode(b []byte) (string, error) {
	switch c.name {
	case "utf8mb4", "utf8mb3", "binary", "":
		if utf8.Valid(b) {
			return string(b), nil
		}
		return strings.ToValidUTF8(string(b), "\ufffd"), errUnmapped
	case "utf16", "ucs2":
		return decodeUnicode(b, 2, binary.BigEndian)
	case "utf16le":
		return decodeUnicode(b, 2, binary.LittleEndian)
	case "utf32":
		return decodeUnicode(b, 4, binary.BigEndian)
	}
	if c.name != "swe7" && !slices.ContainsFunc(b, func(one byte) bool { return one >= utf8.RuneSelf }) { // the other sets contain ASCII
		return string(b), nil
	}
	return c.decodeLegacy(b)
}

func decodeUnicode(b []byte, width int, order binary.ByteOrder) (_ string, err error) {
	out := make([]byte, 0, len(b))
	for ; len(b) >= width; b = b[width:] {
		r := rune(order.Uint16(b))
		if width == 4 {
			r = rune(order.Uint32(b))
		} else if utf16.IsSurrogate(r) && len(b) >= 4 {
			if pair := utf16.DecodeRune(r, rune(order.Uint16(b[2:]))); pair != utf8.RuneError {
				r, b = pair, b[2:]
			}
		}
		if out = utf8.AppendRune(out, r); !utf8.ValidRune(r) {
			err = errUnmapped
		}
	}
	return string(out), err
}

// width returns the number of bytes of the first character.
func (c *charset) width(b []byte) int {
	first, n := b[0], 1
	switch c.name {
	case "sjis", "cp932":
		if first > 0x80 && (first < 0xa0 || first >= 0xe0) {
			n = 2
		}
	case "big5", "gbk", "gb2312", "euckr", "ujis", "eucjpms", "gb18030":
		switch {
		case first < 0x80:
		case first == 0x8f && (c.name == "ujis" || c.name == "eucjpms"):
			n = 3
		case c.name == "gb18030" && len(b) > 1 && b[1] <= '9':
			n = 4
		default:
			n = 2
		}
	}
	return min(n, len(b))
}

func (c *charset) decodeLegacy(b []byte) (_ string, err error) {
	out := make([]byte, 0, len(b)+len(b)/2)
	for len(b) > 0 {
		n := c.width(b)
		text, ok := c.known[string(b[:n])]
		if !ok {
			if err := c.lookUp(b); err != nil {
				return "", lookupError{fmt.Errorf("convert from the character set %s: %w", c.name, err)}
			}
			continue
		}
		if text == "" {
			text, err = "\ufffd", errUnmapped
		}
		out, b = append(out, text...), b[n:]
	}
	return string(out), err
}

// lookUp queries the first unknown characters of a text.
func (c *charset) lookUp(b []byte) error {
	var missing, columns []string
	for n := 0; len(b) > 0 && len(missing) < lookupMax; b = b[n:] {
		n = c.width(b)
		if _, ok := c.known[string(b[:n])]; !ok && !slices.Contains(missing, string(b[:n])) {
			missing, columns = append(missing, string(b[:n])), append(columns, fmt.Sprintf("CONVERT(CONVERT(x'%x' USING `%s`) USING utf8mb4)", b[:n], c.name))
		}
	}
	row, err := c.server.QueryRow("SELECT "+strings.Join(columns, ","), len(columns))
	if err != nil {
		return err
	}
	for i, character := range missing {
		if c.known[character] = row[i]; strings.Contains(row[i], "?") && character != "?" {
			c.known[character] = ""
		}
	}
	return nil
}
