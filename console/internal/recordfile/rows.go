package recordfile

import (
	"fmt"
	"strings"
)

// rows reads CSV row by row. Unlike encoding/csv, it treats a quote inside an unquoted cell as text
// but still rejects an unterminated quote. It also preserves line endings within a cell and accepts
// a lone carriage return as the end of a row.
type rows struct {
	text      string // the unread input
	comma     byte
	spaced    bool // spaces after a separator are skipped
	linesRead int  // number of lines read
}

// next returns the next non-empty row and the line on which it starts. At the end of the input, the
// row is nil.
func (r *rows) next() (row []string, line int, err error) {
	for r.text != "" {
		row, line = nil, r.linesRead+1
		for more := true; more; {
			var cell string
			if cell, more, err = r.cell(); err != nil {
				return nil, line, err
			}
			row = append(row, cell)
		}
		if strings.TrimSpace(strings.Join(row, "")) != "" {
			return row, line, nil
		}
	}
	return nil, 0, nil
}

// cell reads a cell and its terminator. The result more is true if the row has more cells.
func (r *rows) cell() (cell string, more bool, err error) {
	if r.spaced {
		r.text = strings.TrimLeft(r.text, " ")
	}
	if strings.HasPrefix(r.text, `"`) {
		if cell, err = r.quoted(); err != nil {
			return "", false, err
		}
	} else {
		end := 0
		for end < len(r.text) && r.text[end] != r.comma && r.text[end] != '\r' && r.text[end] != '\n' {
			end++
		}
		cell, r.text = r.text[:end], r.text[end:]
	}
	switch {
	case r.text == "":
	case r.text[0] == r.comma:
		r.text, more = r.text[1:], true
	case r.text[0] == '\r' || r.text[0] == '\n':
		r.text = strings.TrimPrefix(strings.TrimPrefix(r.text, "\r"), "\n")
		r.linesRead++
	default:
		err = fmt.Errorf("line %d has text after a closing quote: double any quote inside a quoted cell", r.linesRead+1)
	}
	return cell, more, err
}

func (r *rows) quoted() (string, error) {
	for at := 1; ; at += 2 {
		i := strings.IndexByte(r.text[at:], '"')
		if i < 0 {
			return "", fmt.Errorf("line %d has an unterminated quote", r.linesRead+1)
		}
		if at += i; !strings.HasPrefix(r.text[at:], `""`) {
			cell := r.text[1:at]
			r.text = strings.TrimLeft(r.text[at+1:], " ")
			r.linesRead += strings.Count(cell, "\n")
			return strings.ReplaceAll(cell, `""`, `"`), nil
		}
	}
}
