package recordfile

import (
	"bytes"
	"encoding/json"
	"errors"
	"fmt"
	"slices"
	"strings"

	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/moldau/moldau/internal/codec/csvscan"
)

// titleRowsMax is the number of rows that are searched for the header row, which may follow a
// title.
const titleRowsMax = 10

var errNoHeader = errors.New("the file has no header row with a column named value: add one, or import each entire row as the value")

func openCSV(text string, whole bool) (f File, err error) {
	in, head := findHeader(text, whole)
	if head == nil {
		return f, errNoHeader
	}
	known := []string{"key", "value", "headers", "forms", "keybase64", "valuebase64"}
	columns := map[string]int{}
	for i, name := range head {
		lower := strings.ToLower(name)
		switch _, twice := columns[lower]; {
		case name == "":
		case twice:
			return f, fmt.Errorf("duplicate column %s", name)
		case !whole && !slices.Contains(known, lower):
			f.Ignored = append(f.Ignored, name)
		default:
			columns[lower] = i
		}
	}
	f.Untyped = whole
	f.records = func(yield func(Entry, error) bool) {
		unread := in
		for {
			row, line, err := unread.next()
			if row == nil && err == nil {
				return
			}
			var e Entry
			if err == nil {
				e, err = table{head, columns, in.dialect.Separator, whole}.entry(row, line)
			}
			if !yield(e, err) || err != nil {
				return
			}
		}
	}
	return f, nil
}

// table describes the rows of a CSV file.
type table struct {
	head      []string
	columns   map[string]int // by the name in lower case
	separator string
	whole     bool
}

func (t table) entry(row []string, line int) (e Entry, err error) {
	for i, text := range row {
		unnamed := i >= len(t.head) || (t.head[i] == "" && (t.whole || i > t.columns["value"]))
		if text == "" || !unnamed {
			continue
		}
		if i < len(t.head) && strings.Join(t.head[i:], "") != "" { // a stray separator only overflows the last name
			return e, fmt.Errorf("column %d has no name: name it in the header row, or remove it", i+1)
		}
		const format = "line %d has a cell in column %d, which has no name: quote text that contains %q"
		return e, fmt.Errorf(format, line, i+1, t.separator[0])
	}
	if t.whole {
		return Entry{Record: &kgo.Record{Value: objectOf(t.head, row)}, Line: line}, nil
	}
	if len(row) <= t.columns["value"] { // a footer or a truncated line must not become a tombstone
		const format = "line %d ends before the value column: remove the line, or add an empty cell for null"
		return e, fmt.Errorf(format, line)
	}
	e, err = entryOf(t.columns, row)
	if err != nil {
		return e, fmt.Errorf("line %d: %w", line, err)
	}
	e.Line = line
	return e, nil
}

// findHeader detects the header row and the separator, and returns the rows below the header. The
// header is the first row with a cell "value", or simply the first row if whole is set.
func findHeader(text string, whole bool) (below rows, head []string) {
	commas, passed := ",;\t|", 0
	if rest, ok := strings.CutPrefix(text, "sep="); ok && len(rest) > 1 && (rest[1] == '\r' || rest[1] == '\n') { // Excel's separator directive
		commas, text = rest[:1], rest[1:]
	}
	for _, comma := range commas {
		in := rows{text: text, dialect: csvscan.Dialect{Separator: string(comma), CellsMax: columnsMax}}
		for range titleRowsMax {
			row, line, _ := in.next() // the wrong separator causes quoting errors
			if row == nil {
				break
			}
			spaced := len(row) > 1 && !slices.ContainsFunc(row[1:], func(name string) bool { return !strings.HasPrefix(name, " ") })
			for i := range row {
				row[i] = strings.Trim(strings.TrimSpace(row[i]), `"`)
			}
			if whole || slices.ContainsFunc(row, func(name string) bool { return strings.EqualFold(name, "value") }) {
				if head == nil || line < passed || line == passed && len(row) > len(head) {
					in.dialect.SkipSpaces = spaced
					below, head, passed = in, row, line
				}
				break
			}
		}
	}
	return below, head
}

// entryOf parses a row in the format of WriteCSV. Only the value column is required.
func entryOf(columns map[string]int, row []string) (Entry, error) {
	raw := func(name string) string {
		if i, ok := columns[name]; ok && i < len(row) {
			return row[i]
		}
		return ""
	}
	if len(raw("headers"))+len(raw("forms")) > headersBytesMax {
		return Entry{}, errLongHeaders
	}
	forms := strings.Fields(raw("forms"))
	isListed := map[string]bool{}
	for _, form := range forms {
		isListed[form] = true
	}
	has := func(form string) bool { return isListed[form] }
	cell := func(name string) string { return unguard(raw(name), has(formGuarded)) }
	part := func(name string) (*string, string) {
		switch text := cell(name); {
		case len(forms) == 0 && text != "": // the usual case needs none of the lookups below
			return &text, ""
		case has(name + ":binary"):
			return nil, text
		case has(name+":schema") && has(checksumForm(name, text)):
			return &text, cell(name + "base64")
		case text != "" || has(name+":empty"):
			return &text, ""
		}
		return nil, ""
	}
	l := Line{Masked: has("masked")}
	for _, form := range forms {
		if state, ok := strings.CutPrefix(form, formTransaction); ok {
			l.Transaction = state
		}
	}
	l.Key, l.KeyBase64 = part("key")
	l.Value, l.ValueBase64 = part("value")
	for i, text := range strings.FieldsFunc(cell("headers"), func(c rune) bool { return c == '\n' || c == '\r' }) {
		name, value, _ := strings.Cut(text, "=")
		form := "text"
		for _, other := range []string{"binary", "null"} {
			if has(fmt.Sprintf("header%d:%s", i+1, other)) {
				form = other
			}
		}
		nameForm := "text"
		if has(fmt.Sprintf("header%d:binary-name", i+1)) {
			nameForm = "binary"
			name += strings.Repeat("=", -len(name)&3)
		}
		l.HeaderNameForms = append(l.HeaderNameForms, nameForm)
		l.Headers, l.HeaderForms = append(l.Headers, [2]string{name, value}), append(l.HeaderForms, form)
	}
	e, err := l.Entry()
	e.KeyDecoded = has("key:schema") && e.Key != nil && !e.KeyBytes
	e.ValueDecoded = has("value:schema") && e.Value != nil && !e.ValueBytes
	return e, err
}

// objectOf converts a row to a JSON object. Every cell becomes a string, so 007 and 1.50 are
// preserved.
func objectOf(head, row []string) []byte {
	out := bytes.NewBufferString("{")
	e := json.NewEncoder(out)
	e.SetEscapeHTML(false)
	put := func(text string, after byte) {
		_ = e.Encode(text) // encoding a string cannot fail
		out.Bytes()[out.Len()-1] = after
	}
	for i, name := range head[:min(len(head), len(row))] {
		if name != "" {
			put(name, ':')
			put(row[i], ',')
		}
	}
	return append(bytes.TrimSuffix(out.Bytes(), []byte(",")), '}')
}
