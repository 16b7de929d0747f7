package recordfile

import (
	"bytes"
	"errors"
	"fmt"
	"iter"
	"strings"

	"github.com/moldau/moldau/internal/codec/textfile"
)

// The limits of a file. A single record is held in memory whole, and its smallest parts grow most.
const (
	recordsMax      = 1_000_000
	columnsMax      = 100_000
	headersBytesMax = 4 << 20
)

var errEmpty = errors.New("the file has no messages")

var errLongHeaders = fmt.Errorf("the headers are longer than %d MiB", headersBytesMax>>20)

var errTooMany = fmt.Errorf("the file has more than %d messages: split it into smaller files", recordsMax)

// File is an opened file. It holds the text, and parses one record at a time.
type File struct {
	records iter.Seq2[Entry, error]
	// Ignored lists the columns of a CSV file that are not imported.
	Ignored []string
	// Untyped is true if each value is a CSV row, in which all cells have become JSON strings.
	Untyped bool
}

// Open recognizes JSON lines, a JSON array or CSV. If whole is set, each object or row becomes the JSON
// value of a record, even if it has fields named key and value.
func Open(data []byte, whole bool) (f File, err error) {
	if bytes.HasPrefix(data, []byte("PK\x03\x04")) || bytes.HasPrefix(data, []byte("\xd0\xcf\x11\xe0")) {
		return f, errors.New("the file is a workbook or an archive: save it as CSV in UTF-8")
	}
	text, err := textfile.Decode(data)
	if err != nil {
		return f, err
	}
	first := firstDataLine(text)
	switch {
	case first == "":
		return f, errEmpty
	case first[0] == '{' || first[0] == '[':
		return File{records: jsonRecords(withoutRemarks(text), whole)}, nil
	}
	return openCSV(unfenced(text), whole)
}

// unfenced removes a Markdown fence around the whole text. The other lines keep their numbers.
func unfenced(text string) string {
	first, rest, _ := strings.Cut(text, "\n")
	inner, isClosed := strings.CutSuffix(strings.TrimRight(rest, "\r\n"), "\n```")
	if !isClosed || !strings.HasPrefix(first, "```") {
		return text
	}
	return "\n" + inner
}

// isRemark reports whether a line is a comment or a Markdown fence. No line of JSON starts like these.
func isRemark(line string) bool {
	line = strings.TrimSpace(line)
	isComment := strings.HasPrefix(line, "#") || strings.HasPrefix(line, "//")
	return (isComment || strings.HasPrefix(line, "```")) && !strings.Contains(line, "\r")
}

// firstDataLine returns the first line that is neither blank nor a remark, without its indentation.
func firstDataLine(text string) string {
	for line := range strings.Lines(text) {
		line = strings.TrimSpace(line)
		if line != "" && !isRemark(line) {
			return line
		}
	}
	return ""
}

// withoutRemarks replaces each remark with an empty line, so that the other lines keep their numbers.
func withoutRemarks(text string) []byte {
	data := make([]byte, 0, len(text))
	for line := range strings.Lines(text) {
		if isRemark(line) {
			line = "\n"
		}
		data = append(data, line...)
	}
	return data
}

// Each calls visit for each record. It returns the first error of the file or of visit. Each call starts at the
// beginning of the file, and passes new records, whose bytes visit must not modify.
func (f File) Each(visit func(Entry) error) error {
	count := 0
	for e, err := range f.records {
		if err != nil {
			return err
		}
		count++
		if count > recordsMax {
			return errTooMany
		}
		err = visit(e)
		if err != nil {
			return err
		}
	}
	if count == 0 {
		return errEmpty
	}
	return nil
}
