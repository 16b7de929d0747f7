package recordfile

import (
	"errors"
	"fmt"
	"strings"

	"github.com/moldau/moldau/internal/codec/csvscan"
)

// rows reads the rows of a CSV file, and counts its lines.
type rows struct {
	dialect   csvscan.Dialect
	text      string // the unread input
	linesRead int
}

// next returns the next non-empty row and the line on which it starts. At the end of the input, the
// row is nil.
func (r *rows) next() (row []string, line int, err error) {
	for r.text != "" {
		line = r.linesRead + 1
		row, rest, err := r.dialect.Row(nil, r.text)
		if err != nil {
			return nil, line, rowError(line+strings.Count(r.text[:len(r.text)-len(rest)], "\n"), err)
		}
		cells := strings.Join(row, "")
		r.text = rest
		r.linesRead += 1 + strings.Count(cells, "\n")
		if strings.TrimSpace(cells) != "" {
			return row, line, nil
		}
	}
	return nil, 0, nil
}

func rowError(line int, err error) error {
	if errors.Is(err, csvscan.ErrTooManyCells) {
		return fmt.Errorf("line %d has more than %d columns", line, columnsMax)
	}
	if errors.Is(err, csvscan.ErrUnclosedQuote) {
		return fmt.Errorf("line %d has an unterminated quote", line)
	}
	return fmt.Errorf("line %d has text after a closing quote: double any quote inside a quoted cell", line)
}
