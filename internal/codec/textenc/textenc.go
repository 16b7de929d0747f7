// Package textenc detects the encoding of a text and converts the text to UTF-8.
//
// Editors, Excel and PowerShell save text as UTF-8 with or without a byte order
// mark (BOM), as UTF-16, or in a single-byte character set. [FromBOM] and
// [GuessUTF16] detect the encoding from the first bytes, and [Encoding.Decode]
// converts the text. [NewReader] does both for a stream. Each caller decides how
// much guessing its format allows.
//
// The broker links this package, so it imports only the standard library.
// Callers that support more character sets than Latin-1 pass them to [SingleByte].
package textenc

import (
	"bytes"
	"encoding/binary"
	"errors"
	"unicode/utf16"
	"unicode/utf8"
)

// BOM is the byte order mark, U+FEFF, in UTF-8.
const BOM = "\ufeff"

// BOMBytesMax is the number of bytes that [FromBOM] needs to distinguish all byte order marks.
const BOMBytesMax = 4

// ErrUTF32 reports that a text is encoded in UTF-32, which is not supported.
var ErrUTF32 = errors.New("the file is saved as UTF-32: save it as UTF-8")

// Charset is a character set with one byte per character.
// The type Charmap in golang.org/x/text/encoding/charmap implements it.
type Charset interface {
	DecodeByte(b byte) rune
}

// Encoding is a text encoding. The zero value is UTF-8.
type Encoding struct {
	order   binary.ByteOrder // set for UTF-16
	charset Charset          // set for single-byte encodings
}

// UTF16 returns the UTF-16 encoding with the given byte order.
func UTF16(order binary.ByteOrder) Encoding { return Encoding{order: order} }

// SingleByte returns the encoding of a single-byte character set.
func SingleByte(charset Charset) Encoding { return Encoding{charset: charset} }

// Latin1 returns the ISO 8859-1 encoding.
func Latin1() Encoding { return SingleByte(latin1{}) }

type latin1 struct{}

func (latin1) DecodeByte(b byte) rune { return rune(b) }

// FromBOM returns the encoding that the byte order mark at the start of a text
// indicates, and the length of the mark in bytes. Without a mark, it returns
// UTF-8 and 0. The only possible error is [ErrUTF32].
func FromBOM(start []byte) (e Encoding, size int, err error) {
	has := func(mark string) bool { return bytes.HasPrefix(start, []byte(mark)) }
	switch {
	case has("\xff\xfe\x00\x00"), has("\x00\x00\xfe\xff"):
		return Encoding{}, 0, ErrUTF32
	case has(BOM):
		return Encoding{}, len(BOM), nil
	case has("\xff\xfe"):
		return UTF16(binary.LittleEndian), 2, nil
	case has("\xfe\xff"):
		return UTF16(binary.BigEndian), 2, nil
	}
	return Encoding{}, 0, nil
}

// GuessUTF16 detects UTF-16 without a byte order mark. It succeeds if the text
// starts with at least chars characters from U+0001 to U+00FF, each of which has
// one zero byte in UTF-16. Otherwise it returns UTF-8 and false. A larger chars
// makes a wrong guess less likely; it must be positive.
func GuessUTF16(start []byte, chars int) (Encoding, bool) {
	if len(start) < 2*chars {
		return Encoding{}, false
	}
	little, big := true, true
	for i := range chars {
		first, second := start[2*i], start[2*i+1]
		little = little && first != 0 && second == 0
		big = big && first == 0 && second != 0
	}
	switch {
	case little:
		return UTF16(binary.LittleEndian), true
	case big:
		return UTF16(binary.BigEndian), true
	}
	return Encoding{}, false
}

// IsUTF16 reports whether e is UTF-16 in either byte order.
func (e Encoding) IsUTF16() bool { return e.order != nil }

// Truncated reports whether raw ends in the middle of a UTF-16 code unit.
// It is always false for other encodings.
func (e Encoding) Truncated(raw []byte) bool { return e.IsUTF16() && len(raw)%2 != 0 }

// Decode converts raw to UTF-8. It does not remove a byte order mark.
//
// UTF-8 input is returned unchanged, even if it is invalid. In UTF-16 input, an
// unpaired surrogate becomes U+FFFD and an odd final byte is ignored.
func (e Encoding) Decode(raw []byte) string {
	switch {
	case e.order != nil:
		units := make([]uint16, len(raw)/2)
		for i := range units {
			units[i] = e.order.Uint16(raw[2*i:])
		}
		return string(utf16.Decode(units))
	case e.charset != nil:
		text := make([]byte, 0, len(raw))
		for _, b := range raw {
			text = utf8.AppendRune(text, e.charset.DecodeByte(b))
		}
		return string(text)
	}
	return string(raw)
}

// Size returns the number of bytes that text, a result of Decode, occupies in
// the encoding. Callers use it to map a position in the text to a file offset.
func (e Encoding) Size(text string) (n int) {
	switch {
	case e.order != nil:
		for _, r := range text {
			n += 2 * utf16.RuneLen(r)
		}
		return n
	case e.charset != nil:
		return utf8.RuneCountInString(text)
	}
	return len(text)
}
