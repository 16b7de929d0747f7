package recordfile

import (
	"encoding/base64"
	"encoding/json"
	"fmt"
	"io"
	"slices"
	"strings"
	"time"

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
const CSVHead = "\ufeffpartition,offset,timestamp,key,value,headers,forms\r\n"

// formTransaction in the forms column precedes the state of a record that is not committed.
const formTransaction = "transaction:"

// WriteCSV writes records as rows below CSVHead.
func WriteCSV(w io.Writer, list []*records.Record, masks records.Masks) error {
	for _, rec := range list {
		v := rec.View(masks, true)
		headers, headerForms := headerCell(&v)
		forms := slices.Concat(formOf("key", v.Key), formOf("value", v.Value), headerForms)
		if v.Masked {
			forms = append(forms, "masked")
		}
		if v.Transaction != "" {
			forms = append(forms, formTransaction+v.Transaction)
		}
		if slices.ContainsFunc([]string{v.Key.Text, v.Value.Text, headers}, hasInnerFormula) {
			forms = append(forms, formGuarded)
		}
		at := time.UnixMilli(v.Timestamp).UTC().Format("2006-01-02 15:04:05.000")
		if _, err := fmt.Fprintf(w, "%d,%d,%s,%s,%s,%s,%s\r\n", v.Partition, v.Offset, at, cell(v.Key.Text), cell(v.Value.Text), cell(headers), strings.Join(forms, " ")); err != nil {
			return err
		}
	}
	return nil
}

func formOf(name string, p records.Part) []string {
	switch {
	case p.Form == "binary":
		return []string{name + ":binary"}
	case p.Schema != "":
		return []string{name + ":schema"}
	case p.Form != "null" && p.Text == "": // otherwise an empty cell means null
		return []string{name + ":empty"}
	}
	return nil
}

// headerCell formats the headers as name=value, one per line.
func headerCell(v *records.View) (text string, forms []string) {
	var lines []string
	for i, h := range v.Headers {
		form := "text"
		if len(v.HeaderForms) > 0 {
			form = v.HeaderForms[i]
		}
		if form == "text" && strings.ContainsAny(h[1], "\r\n") {
			form, h[1] = "binary", base64.StdEncoding.EncodeToString([]byte(h[1]))
		}
		if form != "text" {
			forms = append(forms, fmt.Sprintf("header%d:%s", i+1, form))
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
