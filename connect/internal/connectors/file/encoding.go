package file

import (
	"encoding/binary"
	"errors"
	"strings"

	"golang.org/x/text/encoding/charmap"

	"github.com/moldau/moldau/internal/codec/textenc"
)

// encoding is the text encoding of a file. The zero value is UTF-8.
type encoding = textenc.Encoding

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
		return textenc.UTF16(binary.LittleEndian), true
	case "utf16be":
		return textenc.UTF16(binary.BigEndian), true
	}
	for _, e := range charmap.All {
		if table, ok := e.(*charmap.Charmap); ok && plain(table.String()) == name {
			return textenc.SingleByte(table), true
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

const byteOrderMark = textenc.BOM

// markBytes is the number of leading bytes used to detect an encoding.
const markBytes = textenc.BOMBytesMax

// encodingOf returns the encoding detected from the first bytes of a file, or the given encoding if
// none is detected.
func encodingOf(start []byte, given encoding) (encoding, error) {
	if e, size, err := textenc.FromBOM(start); size > 0 || err != nil {
		return e, err
	}
	if e, ok := textenc.GuessUTF16(start, markBytes/2); ok {
		return e, nil
	}
	return given, nil
}

var errEncoding = errors.New("the text is not UTF-8: set encoding to the file's encoding, such as windows-1252, which Excel uses in western Europe and America")
