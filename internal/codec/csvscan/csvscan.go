// Package csvscan splits CSV text into rows and cells.
//
// Package encoding/csv is not suitable for records: it replaces CRLF within a value with LF. It also
// cannot accept a quote in an unquoted cell while it rejects a quote that is never closed.
package csvscan

import (
	"errors"
	"strings"
)

// The errors of [Dialect.Row].
var (
	ErrUnclosedQuote  = errors.New("a quoted value does not end")
	ErrTextAfterQuote = errors.New("a quoted value is followed by other text")
	ErrTooManyCells   = errors.New("a row has too many values")
)

// Dialect describes the syntax of a text. A quote in a cell that does not start with one is always an
// ordinary character, and spaces after a closing quote are ignored.
type Dialect struct {
	Separator string // not empty
	// Newline is the only byte that ends a row. If it is zero, LF, CRLF and CR each end a row.
	Newline byte
	// SkipSpaces ignores the spaces at the start of a cell.
	SkipSpaces bool
	// LazyQuotes makes a quote within a quoted cell an ordinary character, unless the cell can end there.
	LazyQuotes bool
	// CellsMax limits the cells of a row, each of which takes memory even if it is empty. Zero means no limit.
	CellsMax int
}

// Row appends the cells of the first row of text to row, and returns the text after its line break.
// With an error, it returns the complete cells, and rest starts at the position of the error.
func (d *Dialect) Row(row []string, text string) (_ []string, rest string, err error) {
	for {
		text = d.skipSpaces(text)
		end, err := d.cellEnd(text)
		if err != nil {
			return row, text[end:], err
		}
		if d.CellsMax > 0 && len(row) >= d.CellsMax {
			return row, text, ErrTooManyCells
		}
		row = append(row, unquote(text[:end]))
		text = text[end:]
		if !strings.HasPrefix(text, d.Separator) {
			return row, text[d.lineBreakLen(text):], nil
		}
		text = text[len(d.Separator):]
	}
}

// RowEnd returns the position after the line break of the first row. It returns -1 if the row is
// invalid or has no line break yet.
func (d *Dialect) RowEnd(text string) int {
	for rest := text; ; rest = rest[len(d.Separator):] {
		rest = d.skipSpaces(rest)
		end, err := d.cellEnd(rest)
		if err != nil || end == len(rest) {
			return -1
		}
		rest = rest[end:]
		if d.isNewline(rest[0]) {
			return len(text) - len(rest) + d.lineBreakLen(rest)
		}
	}
}

// cellEnd returns the end of the cell at the start of text, or the position of an error.
func (d *Dialect) cellEnd(text string) (int, error) {
	end := 0
	if !strings.HasPrefix(text, `"`) {
		for !d.endsCell(text, end) {
			end++
		}
		return end, nil
	}
	for end = 1; ; {
		quote := strings.IndexByte(text[end:], '"')
		if quote < 0 {
			return 0, ErrUnclosedQuote
		}
		end += quote + 1
		if strings.HasPrefix(text[end:], `"`) { // an escaped quote
			end++
			continue
		}
		for !d.endsCell(text, end) && (text[end] == ' ' || text[end] == '\r') {
			end++
		}
		if d.endsCell(text, end) {
			return end, nil
		}
		if !d.LazyQuotes {
			return end, ErrTextAfterQuote
		}
	}
}

// endsCell reports whether a separator, a line break or the end of the text is at a position.
func (d *Dialect) endsCell(text string, at int) bool {
	if at == len(text) || d.isNewline(text[at]) {
		return true
	}
	return text[at] == d.Separator[0] && strings.HasPrefix(text[at:], d.Separator)
}

func (d *Dialect) isNewline(c byte) bool {
	if d.Newline == 0 {
		return c == '\n' || c == '\r'
	}
	return c == d.Newline
}

// lineBreakLen returns the length of the line break that text starts with, unless text is empty.
func (d *Dialect) lineBreakLen(text string) int {
	if d.Newline == 0 && strings.HasPrefix(text, "\r\n") {
		return 2
	}
	return min(1, len(text))
}

func (d *Dialect) skipSpaces(text string) string {
	if d.SkipSpaces {
		return strings.TrimLeft(text, " ")
	}
	return text
}

func unquote(cell string) string {
	if !strings.HasPrefix(cell, `"`) {
		return cell
	}
	return strings.ReplaceAll(cell[1:strings.LastIndexByte(cell, '"')], `""`, `"`)
}
