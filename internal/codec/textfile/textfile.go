// Package textfile turns the bytes of a file or of an HTTP body into UTF-8 text.
//
// It accepts UTF-8, and UTF-16 with a byte order mark. It never guesses an encoding: all other input
// is an error. Call it once, where the input is read. [ToUTF8] is the only function that interprets a
// byte order mark, except in the file source, whose stored offsets depend on its own detection.
package textfile

import (
	"bytes"
	"errors"
	"fmt"
	"strings"
	"unicode/utf8"

	"golang.org/x/text/encoding/unicode"
	"golang.org/x/text/transform"
)

// ErrEncoding is the remedy at the end of every error of this package. The errors never quote the
// input, so a caller can report them for a file that holds secrets.
var ErrEncoding = errors.New("save it as UTF-8")

var errUTF16 = fmt.Errorf("the text starts as UTF-16, but has an incomplete or invalid character: %w", ErrEncoding)

// ToUTF8 removes a byte order mark, and converts the UTF-16 that follows one. It returns input without
// a mark unchanged and unchecked, so that input can also be a binary keystore.
func ToUTF8[T string | []byte](raw T) (T, error) {
	if len(raw) == 0 || raw[0] < utf8.RuneSelf { // saves a copy of nearly every record and request
		return raw, nil
	}
	in := []byte(raw)
	text, _, err := transform.Bytes(unicode.BOMOverride(transform.Nop), in)
	// The library does not report invalid UTF-16. It writes U+FFFD instead.
	replacement := []byte(string(utf8.RuneError))
	if bytes.Contains(text, replacement) && !bytes.Contains(in, replacement) {
		err = errUTF16
	}
	return T(text), err
}

// HasMark reports whether the input starts with a byte order mark.
func HasMark(start []byte) bool {
	text, _ := ToUTF8(start) // invalid UTF-16 also has a mark
	return !bytes.Equal(text, start)
}

// Decode returns the input as valid UTF-8 text without a byte order mark.
func Decode(raw []byte) (string, error) {
	text, err := DecodeLenient(raw)
	if err != nil {
		return "", err
	}
	if utf8.ValidString(text) {
		return text, nil
	}
	at := 0
	for {
		r, size := utf8.DecodeRuneInString(text[at:])
		if r == utf8.RuneError && size == 1 {
			return "", fmt.Errorf("line %d is not UTF-8: %w", lineAt(text, at), ErrEncoding)
		}
		at += size
	}
}

// DecodeLenient is like [Decode], but keeps bytes that are not valid UTF-8. It is for formats with
// comments, in which such bytes are harmless. The caller must check the text outside the comments.
func DecodeLenient(raw []byte) (string, error) {
	text, err := ToUTF8(string(raw))
	if err != nil {
		return "", err
	}
	// The library reads the mark of UTF-32 as UTF-16 or as data. Either way, zero bytes remain.
	at := strings.IndexByte(text, 0)
	if at >= 0 {
		const causes = "the text is UTF-16 without a byte order mark, UTF-32 or binary data"
		return "", fmt.Errorf("line %d has a zero byte, so %s: %w", lineAt(text, at), causes, ErrEncoding)
	}
	return text, nil
}

// lineAt returns the number of the line that contains a position. LF, CRLF and CR each end a line.
func lineAt(text string, at int) int {
	before := text[:at]
	return 1 + strings.Count(before, "\n") + strings.Count(before, "\r") - strings.Count(before, "\r\n")
}
