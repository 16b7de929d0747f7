package file

import (
	"cmp"
	"errors"
	"fmt"
	"slices"
	"strings"
	"unicode/utf8"

	"github.com/moldau/moldau/connect/sdk"
	"github.com/moldau/moldau/internal/codec/csvscan"
)

// separators lists the separators that can be detected from a header. If two fit equally well, the
// first takes precedence.
const separators = ",;\t|"

func separatorOf(given string) string {
	if given == `\t` || strings.EqualFold(given, "tab") {
		return "\t"
	}
	return given
}

func isSeparator(given string) error {
	if utf8.RuneCountInString(separatorOf(given)) > 1 || strings.ContainsAny(given, "\"\r\n") {
		return errors.New(`must be a single character other than a quote or a line break; use \t for a tab`)
	}
	return nil
}

// csvRows parses the CSV rows that follow a header. All values are strings.
type csvRows struct {
	separator string
	newline   byte
	spaced    bool     // the header has a space after each separator, so such spaces belong to no value
	header    []string // as it appears in the file
	schema    *sdk.Schema
}

// readHeader parses everything above the first row and returns the text from that row on. It
// returns nil if there is no row yet. If whole is set, the end of the text ends a row. fresh means
// that no row of the file has been read before.
func readHeader(c *sdk.Config, text string, newline byte, whole, fresh bool) (*csvRows, string, error) {
	start := text
	for range c.Number("csv.skip.lines") {
		end := lineEnd(text, newline)
		if end < 0 {
			return nil, "", nil
		}
		text = text[end:]
	}
	choices := separators
	if end := lineEnd(text, newline); end > 0 { // Excel's separator hint
		if hint, ok := strings.CutPrefix(strings.Trim(text[:end], "\"\r\n"), "sep="); ok && utf8.RuneCountInString(hint) == 1 {
			choices, text = hint, text[end:]
		}
	}
	given := separatorOf(c.Text("csv.separator"))
	rows, first, rest := bestFit(cmp.Or(given, choices), text, newline, whole)
	if first == nil {
		return nil, "", nil
	}
	if given == "" && isSpaced(rows.header) {
		rows.spaced = true
		rows.header, rest = rows.nextRow(text, false)
		if rows.header == nil { // a quote after a space is not closed yet
			return nil, "", nil
		}
	}
	line := strings.Count(strings.TrimRight(start[:len(start)-len(rest)], "\r\n"), string(newline)) + 1
	if slices.ContainsFunc(rows.header, func(name string) bool { return !utf8.ValidString(name) }) {
		return nil, "", fmt.Errorf("line %d: %w", line, errEncoding)
	}
	if fresh && !c.Given("csv.skip.lines") && isTitle(rows, rest, cmp.Or(given, choices)) {
		return nil, "", fmt.Errorf("line %d looks like a title, not a header: set csv.skip.lines to the number of lines above the header, or to 0 if this line is the header", line)
	}
	if fresh && !c.Given("csv.skip.lines") && isUpperHeader(rows, rest) {
		const format = "line %d looks like the upper row of a header with two rows: " +
			"set csv.skip.lines to %[1]d, or to %d if this line is the header"
		return nil, "", fmt.Errorf(format, line, line-1)
	}
	rows.schema = schemaOf(rows.header, c.Bool("csv.header.lowercase"))
	return rows, rest, nil
}

// bestFit tries each separator on the header and the first row. It prefers a separator that gives
// both the same number of columns, and then the most columns. rest is the text after the header.
// first is nil if rest contains no row.
func bestFit(choices, text string, newline byte, whole bool) (rows *csvRows, first []string, rest string) {
	best := 0
	for _, separator := range choices {
		try := &csvRows{separator: string(separator), newline: newline}
		var below string
		try.header, below = try.nextRow(text, false)
		row, _ := try.nextRow(below, whole)
		score := filled(try.header)
		if score > 1 && len(row) == len(try.header) {
			score += len(text) // more than any number of columns
		}
		if rows == nil || score > best {
			rows, first, rest, best = try, row, below, score
		}
	}
	return rows, first, rest
}

// isSpaced reports whether a header has a space after each separator.
func isSpaced(header []string) bool {
	unspaced := func(name string) bool { return !strings.HasPrefix(name, " ") || isBlank(name) }
	return len(header) > 1 && !slices.ContainsFunc(header[1:], unspaced)
}

// isUpperHeader reports whether the presumed header groups the columns that the next row names, as merged
// cells do in a spreadsheet. The header then has gaps, and numbers first appear two rows below it.
func isUpperHeader(rows *csvRows, below string) bool {
	names, below := rows.nextRow(below, true)
	values, _ := rows.nextRow(below, true)
	hasGap := slices.ContainsFunc(rows.header[1:], isBlank) // an index column often has no name
	namesAll := filled(names) == len(rows.header) && !slices.ContainsFunc(names, startsWithDigit)
	return hasGap && namesAll && slices.ContainsFunc(values, startsWithDigit)
}

func startsWithDigit(cell string) bool { return cell != "" && '0' <= cell[0] && cell[0] <= '9' }

// titleRowsMax is the number of rows that are inspected below a suspected title.
const titleRowsMax = 5

// isTitle reports whether only the first cell of the presumed header is filled while the rows below
// it have more cells.
func isTitle(rows *csvRows, below, choices string) bool {
	if filled(rows.header) > 1 || isBlank(rows.header[0]) {
		return false
	}
	for _, separator := range choices {
		try, text, wide, n := &csvRows{separator: string(separator), newline: rows.newline}, below, 0, 0
		for ; n < titleRowsMax; n++ {
			var row []string
			if row, text = try.nextRow(text, true); row == nil {
				break
			}
			if filled(row) > 1 {
				wide++
			}
		}
		if 2*wide > n {
			return true
		}
	}
	return false
}

// nextRow returns the first non-empty row of text and the text after it. The row is nil if there is
// none.
func (c *csvRows) nextRow(text string, whole bool) (row []string, rest string) {
	for text != "" {
		end := c.end(text)
		if end < 0 && !whole {
			break
		} else if end < 0 {
			end = len(text)
		}
		if row, _ = c.split(text[:end]); filled(row) > 0 {
			return row, text[end:]
		}
		text = text[end:]
	}
	return nil, ""
}

func isBlank(cell string) bool { return strings.Trim(cell, blanks) == "" }

// filled returns the number of cells that are not blank.
func filled(row []string) (n int) {
	for _, cell := range row {
		if !isBlank(cell) {
			n++
		}
	}
	return n
}

// schemaOf builds the schema for a header. A column whose name is empty or a duplicate is named
// after its number.
func schemaOf(header []string, lowercase bool) *sdk.Schema {
	names, written, used := make([]string, len(header)), map[string]bool{}, map[string]bool{}
	for i, name := range header {
		if names[i] = strings.TrimSpace(name); lowercase {
			names[i] = strings.ToLower(names[i])
		}
		written[names[i]] = true
	}
	schema := &sdk.Schema{Type: sdk.Object}
	for i, name := range names {
		if name == "" || used[name] {
			for name = fmt.Sprintf("column%d", i+1); written[name]; {
				name += "_"
			}
		}
		used[name] = true
		schema.Fields = append(schema.Fields, sdk.Field{Name: name, Schema: sdk.Optional(sdk.String)})
	}
	return schema
}

// dialect returns the syntax of the rows. Stored offsets depend on where it ends a row.
func (c *csvRows) dialect() *csvscan.Dialect {
	return &csvscan.Dialect{Separator: c.separator, Newline: c.newline, SkipSpaces: c.spaced, LazyQuotes: true}
}

func (c *csvRows) end(text string) int {
	row := strings.TrimPrefix(text, byteOrderMark)
	end := c.dialect().RowEnd(row)
	if end < 0 {
		return -1
	}
	return len(text) - len(row) + end
}

// split splits a row into cells. closed is false if a quote is not closed.
func (c *csvRows) split(text string) (row []string, closed bool) {
	text = strings.TrimRight(strings.TrimPrefix(text, byteOrderMark), "\r\n")
	row, rest, err := c.dialect().Row(make([]string, 0, len(c.header)), text)
	for i, cell := range row {
		row[i] = strings.ReplaceAll(cell, "\r\n", "\n") // a value does not depend on the file's line endings
	}
	if err != nil {
		return append(row, rest), false
	}
	return row, true
}

func (c *csvRows) value(text string) (sdk.Data, bool, error) {
	if !utf8.ValidString(text) {
		return sdk.Data{}, false, errEncoding
	}
	row, closed := c.split(text)
	columns := len(c.schema.Fields)
	switch {
	case !closed:
		return sdk.Data{}, false, errors.New("a quote in this row is not closed before the file ends")
	case filled(row) == 0, columns > 1 && slices.Equal(row, c.header): // concatenated files repeat the header
		return sdk.Data{}, false, nil
	case len(row) > columns && filled(row[columns:]) > 0:
		return sdk.Data{}, false, fmt.Errorf("the row has %d columns, but the header has %d: a value that contains %q must be quoted", len(row), columns, c.separator)
	}
	out := sdk.NewStruct(c.schema)
	for i, cell := range row[:min(len(row), columns)] {
		out.Values[i] = cell
	}
	return sdk.Data{Schema: c.schema, Value: out}, true, nil
}
