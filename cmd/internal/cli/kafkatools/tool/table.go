package tool

import (
	"fmt"
	"slices"
	"strings"
	"unicode/utf8"
)

// Column is a column of a Table.
type Column struct {
	Title string
	// Width is the number of characters to which cells are padded.
	Width int
	// Grows widens the column to its longest cell.
	Grows bool
	// Hidden omits the column. Rows still have a cell for it.
	Hidden bool
}

// Fixed returns a column whose longer cells shift the rest of their row.
func Fixed(title string, width int) Column { return Column{Title: title, Width: width} }

// Growing returns a column with a minimum width.
func Growing(title string, width int) Column { return Column{Title: title, Width: width, Grows: true} }

// If hides the column unless shown is true.
func (c Column) If(shown bool) Column { c.Hidden = !shown; return c }

// Table aligns text as Kafka's tools do, including the spaces at the end of a line.
type Table struct {
	Columns []Column
	rows    [][]string
}

// Add appends a row with one cell for each column.
func (t *Table) Add(cells ...any) {
	row := make([]string, len(cells))
	for i, cell := range cells {
		row[i] = fmt.Sprint(cell)
	}
	t.rows = append(t.rows, row)
}

// Len returns the number of rows.
func (t *Table) Len() int { return len(t.rows) }

// String returns the titles and the rows, with a space between the columns.
func (t *Table) String() string { return t.format(" ", "\n") }

func (t *Table) format(separator, end string) string {
	titles, widths := make([]string, len(t.Columns)), make([]int, len(t.Columns))
	for i, column := range t.Columns {
		titles[i], widths[i] = column.Title, column.Width
		for _, row := range t.rows {
			if column.Grows {
				widths[i] = max(widths[i], utf8.RuneCountInString(row[i]))
			}
		}
	}
	var b strings.Builder
	for _, row := range slices.Concat([][]string{titles}, t.rows) {
		var cells []string
		for i, cell := range row {
			if !t.Columns[i].Hidden {
				cells = append(cells, fmt.Sprintf("%-*s", widths[i], cell))
			}
		}
		b.WriteString(strings.Join(cells, separator) + end)
	}
	return b.String()
}

// TabTable is a table in which every column fits its content and ends with a tab.
type TabTable struct{ Table }

// NewTabTable returns a TabTable with the given column titles.
func NewTabTable(titles ...string) *TabTable {
	t := &TabTable{}
	for _, title := range titles {
		t.Columns = append(t.Columns, Growing(title, len(title)))
	}
	return t
}

// String returns the titles and the rows.
func (t *TabTable) String() string { return t.format("\t", "\t\n") }
