package properties

import (
	"errors"
	"strings"

	"github.com/moldau/moldau/internal/codec/textenc"
)

// Decode converts UTF-16 text, with or without a byte order mark, to UTF-8, and removes the mark
// from UTF-8 text. It leaves lines that are not valid UTF-8 unchanged. The text of an error is
// meant to follow the file's name.
func Decode(text []byte) (string, error) {
	e, size, err := textenc.FromBOM(text)
	if err != nil {
		return "", errors.New("is saved as UTF-32: save it as UTF-8")
	}
	if size == 0 {
		e, _ = textenc.GuessUTF16(text, 1)
	}
	if e.Truncated(text) {
		return "", errors.New("looks like UTF-16, but ends in the middle of a character: save it as UTF-8")
	}
	decoded := e.Decode(text[size:])
	if strings.ContainsRune(decoded, 0) {
		return "", errors.New("is not a text file: it contains zero bytes")
	}
	return decoded, nil
}

// latin1 decodes a line as Latin-1, as Java does for every properties file.
func latin1(line string) string {
	return textenc.Latin1().Decode([]byte(line))
}

// plausibleLatin1 reports whether a property that was decoded as Latin-1 looks right. The bytes
// 0x80 to 0x9f are control characters in Latin-1. If they appear, the file has some other encoding,
// which cannot be determined.
func (p *Property) plausibleLatin1() bool {
	return !strings.ContainsFunc(p.Name+p.Value, func(r rune) bool { return 0x80 <= r && r <= 0x9f })
}
