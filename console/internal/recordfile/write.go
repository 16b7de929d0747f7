package recordfile

import (
	"encoding/json"
	"fmt"
	"hash/crc32"
	"io"
	"slices"
	"strings"
	"time"
	"unicode"

	"github.com/moldau/moldau/console/records"
)

// WriteLines writes records as JSON lines.
func WriteLines(w io.Writer, list []*records.Record, masks records.Masks) error {
	e := json.NewEncoder(w)
	e.SetEscapeHTML(false)
	for _, rec := range list {
		if err := e.Encode(lineOf(rec, masks)); err != nil {
			return err
		}
	}
	return nil
}

// CSVHead is the header of a CSV file. Without the byte order mark, spreadsheets do not detect
// UTF-8. The forms column lists the cells of a row that are not plain text, as in "key:binary".
const CSVHead = "\ufeffpartition,offset,timestamp,key,value,headers,forms,keyBase64,valueBase64\r\n"

// formTransaction in the forms column precedes the state of a record that is not committed.
const formTransaction = "transaction:"

// WriteCSV writes records as rows below CSVHead.
func WriteCSV(w io.Writer, list []*records.Record, masks records.Masks) error {
	for _, rec := range list {
		l := lineOf(rec, masks)
		key, value := cellsOf("key", l.Key, l.KeyBase64), cellsOf("value", l.Value, l.ValueBase64)
		headers, headerForms := headerCell(&l)
		forms := slices.Concat(key.forms, value.forms, headerForms)
		if l.Masked {
			forms = append(forms, "masked")
		}
		if l.Transaction != "" {
			forms = append(forms, formTransaction+l.Transaction)
		}
		if slices.ContainsFunc([]string{key.text, value.text, headers}, hasInnerFormula) {
			forms = append(forms, formGuarded)
		}
		at := time.UnixMilli(rec.Timestamp).UTC().Format("2006-01-02 15:04:05.000")
		_, err := fmt.Fprintf(w, "%d,%d,%s,%s,%s,%s,%s,%s,%s\r\n", rec.Partition, rec.Offset, at, cell(key.text),
			cell(value.text), cell(headers), strings.Join(forms, " "), cell(key.base), cell(value.base))
		if err != nil {
			return err
		}
	}
	return nil
}

// partCells is a key or value in a CSV row.
type partCells struct {
	text  string
	base  string // the bytes, if text was decoded with a schema
	forms []string
}

// cellsOf converts a key or value of a Line.
func cellsOf(name string, text *string, base string) partCells {
	switch {
	case text == nil && base == "":
		return partCells{}
	case text == nil:
		return partCells{text: base, forms: []string{name + ":binary"}}
	case base != "":
		return partCells{text: *text, base: base, forms: []string{name + ":schema", checksumForm(name, *text)}}
	case *text == "": // otherwise an empty cell means null
		return partCells{forms: []string{name + ":empty"}}
	}
	return partCells{text: *text}
}

// checksumForm identifies the exported text of a cell. People edit such cells, and the exported bytes must not
// replace their edits.
func checksumForm(name, text string) string {
	return fmt.Sprintf("%s:crc%08x", name, crc32.ChecksumIEEE([]byte(text)))
}

// headerCell formats the headers as name=value, one per line.
func headerCell(l *Line) (text string, forms []string) {
	var lines []string
	for i, h := range l.Headers {
		form := "text"
		if len(l.HeaderForms) > 0 {
			form = l.HeaderForms[i]
		}
		if form == "text" && strings.ContainsAny(h[1], "\r\n") {
			form, h[1] = "binary", toBase64(h[1])
		}
		if form != "text" {
			forms = append(forms, fmt.Sprintf("header%d:%s", i+1, form))
		}
		isEncoded := len(l.HeaderNameForms) > 0 && l.HeaderNameForms[i] == "binary"
		if !isEncoded && strings.ContainsFunc(h[0], func(c rune) bool { return c == '=' || unicode.IsControl(c) }) {
			isEncoded, h[0] = true, toBase64(h[0])
		}
		if isEncoded {
			h[0] = strings.TrimRight(h[0], "=") // the padding would end the name
			forms = append(forms, fmt.Sprintf("header%d:binary-name", i+1))
		}
		lines = append(lines, h[0]+"="+h[1])
	}
	return strings.Join(lines, "\n"), forms
}

// cell quotes text and prevents a spreadsheet from evaluating it. Unlike encoding/csv, it preserves
// line endings.
func cell(text string) string {
	if text == "" {
		return ""
	}
	return `"` + strings.ReplaceAll(guard(text), `"`, `""`) + `"`
}
