package recordfile

import (
	"bytes"
	"errors"
	"fmt"
	"unicode/utf8"

	"github.com/moldau/moldau/internal/codec/textenc"
)

// recordsMax is the maximum number of records in a file. All records are held in memory before the
// first is produced.
const recordsMax = 1_000_000

var errTooMany = fmt.Errorf("the file has more than %d messages: split it into smaller files", recordsMax)

// File is the parsed content of a file.
type File struct {
	Entries []Entry
	// Ignored lists the columns of a CSV file that are not imported.
	Ignored []string
	// Untyped is true if each value is a CSV row, in which all cells have become JSON strings.
	Untyped bool
}

// Read parses JSON lines, a JSON array or CSV. If whole is set, each object or row becomes the JSON
// value of a record, even if it has fields named key and value.
func Read(data []byte, whole bool) (f File, err error) {
	if data, err = toUTF8(data); err != nil {
		return f, err
	}
	if first := bytes.TrimSpace(data); len(first) > 0 && (first[0] == '{' || first[0] == '[') {
		f.Entries, err = readJSON(data, whole)
	} else if len(first) > 0 {
		f, err = readCSV(string(data), whole)
		f.Untyped = whole
	}
	if err == nil && len(f.Entries) == 0 {
		err = errors.New("the file has no messages")
	}
	return f, err
}

// toUTF8 accepts UTF-8, and UTF-16 with a byte order mark, which Excel and PowerShell write. It
// rejects 8-bit encodings, because they cannot be distinguished from each other.
func toUTF8(data []byte) ([]byte, error) {
	e, bom, err := textenc.FromBOM(data)
	switch {
	case err != nil:
		return nil, err
	case bytes.HasPrefix(data, []byte("PK\x03\x04")), bytes.HasPrefix(data, []byte("\xd0\xcf\x11\xe0")):
		return nil, errors.New("the file is a workbook or an archive: save it as CSV in UTF-8")
	case e.Truncated(data):
		return nil, errors.New("the file ends in the middle of a character")
	case e.IsUTF16():
		return []byte(e.Decode(data[bom:])), nil
	}
	data = data[bom:]
	for at := 0; at < len(data); {
		c, size := utf8.DecodeRune(data[at:])
		if c == 0 || c == utf8.RuneError && size == 1 {
			return nil, fmt.Errorf("line %d is not in UTF-8: save the file as UTF-8 and try again", lineAt(data, at))
		}
		at += size
	}
	return data, nil
}

func lineAt(data []byte, at int) int { return 1 + bytes.Count(data[:at], []byte("\n")) }
