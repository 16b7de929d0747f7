package recordfile

import (
	"bytes"
	"errors"
	"fmt"
	"strings"

	"github.com/moldau/moldau/internal/codec/textfile"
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
	if bytes.HasPrefix(data, []byte("PK\x03\x04")) || bytes.HasPrefix(data, []byte("\xd0\xcf\x11\xe0")) {
		return f, errors.New("the file is a workbook or an archive: save it as CSV in UTF-8")
	}
	text, err := textfile.Decode(data)
	if err != nil {
		return f, err
	}
	if first := strings.TrimSpace(text); len(first) > 0 && (first[0] == '{' || first[0] == '[') {
		f.Entries, err = readJSON([]byte(text), whole)
	} else if len(first) > 0 {
		f, err = readCSV(text, whole)
		f.Untyped = whole
	}
	if err == nil && len(f.Entries) == 0 {
		err = errors.New("the file has no messages")
	}
	return f, err
}
