package file

import (
	"bytes"
	"encoding/binary"
	"errors"
	"strings"
	"unicode/utf16"
	"unicode/utf8"

	"golang.org/x/text/encoding/charmap"
)

// encoding is the text encoding of a file. The zero value is UTF-8.
//
// The source does not use package textfile. Its offsets are positions in the file, so it must decode
// any part of a file and map the text back to bytes. Stored offsets also depend on its detection.
type encoding struct {
	order   binary.ByteOrder // set for UTF-16
	charset *charmap.Charmap // set for single-byte encodings
}

var (
	utf16LE = encoding{order: binary.LittleEndian}
	utf16BE = encoding{order: binary.BigEndian}
)

// encodingNamed looks up an encoding by any spelling of its name, such as windows-1252, CP1252 or
// latin1.
func encodingNamed(name string) (encoding, bool) {
	plain := func(name string) string {
		name = strings.NewReplacer(" ", "", "-", "", "_", "").Replace(strings.ToLower(name))
		return strings.NewReplacer("ibmcodepage", "cp", "ibm", "cp", "windows", "cp", "latin1", "iso88591", "latin2", "iso88592", "latin9", "iso885915", "macroman", "macintosh").Replace(name)
	}
	switch name = plain(name); name {
	case "", "utf8":
		return encoding{}, true
	case "utf16", "utf16le":
		return utf16LE, true
	case "utf16be":
		return utf16BE, true
	}
	for _, e := range charmap.All {
		if table, ok := e.(*charmap.Charmap); ok && plain(table.String()) == name {
			return encoding{charset: table}, true
		}
	}
	return encoding{}, false
}

func isEncoding(name string) error {
	if _, known := encodingNamed(name); !known {
		return errors.New("must be UTF-8, UTF-16 or a single-byte encoding such as windows-1252 or ISO-8859-2")
	}
	return nil
}

const byteOrderMark = "\ufeff"

// markBytes is the number of leading bytes used to detect an encoding.
const markBytes = 4

// encodingOf returns the encoding detected from the first bytes of a file, or the given encoding if
// none is detected.
func encodingOf(start []byte, given encoding) (encoding, error) {
	has := func(mark string) bool { return bytes.HasPrefix(start, []byte(mark)) }
	switch {
	case has("\xff\xfe\x00\x00"), has("\x00\x00\xfe\xff"):
		return encoding{}, errors.New("the file is saved as UTF-32: save it as UTF-8")
	case has(byteOrderMark):
		return encoding{}, nil
	case has("\xff\xfe"), startsWithLatin(start, binary.LittleEndian):
		return utf16LE, nil
	case has("\xfe\xff"), startsWithLatin(start, binary.BigEndian):
		return utf16BE, nil
	}
	return given, nil
}

// startsWithLatin reports whether the first two characters are from U+0001 to U+00FF if the bytes are
// read as UTF-16.
func startsWithLatin(start []byte, order binary.ByteOrder) bool {
	isLatin := func(unit uint16) bool { return unit > 0 && unit <= 0xff }
	return len(start) >= markBytes && isLatin(order.Uint16(start)) && isLatin(order.Uint16(start[2:]))
}

// Decode converts raw to UTF-8. It keeps a byte order mark, and returns UTF-8 unchanged even if it is
// invalid. In UTF-16, an unpaired surrogate becomes U+FFFD and an odd final byte is ignored.
func (e encoding) Decode(raw []byte) string {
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

// Size returns the number of bytes that text, a result of Decode, occupies in the file.
func (e encoding) Size(text string) (n int) {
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

var errEncoding = errors.New("the text is not UTF-8: set encoding to the file's encoding, such as windows-1252, which Excel uses in western Europe and America")
