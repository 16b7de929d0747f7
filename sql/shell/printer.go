package shell

import (
	"bytes"
	"encoding/json"
	"fmt"
	"io"
	"maps"
	"slices"
	"strings"
	"time"

	"github.com/moldau/moldau/internal/base/longlock"
	"github.com/moldau/moldau/sql/internal/display"
	"github.com/moldau/moldau/sql/internal/entity"
)

const (
	// batchRows is the maximum number of rows that wait for the widths of their columns.
	batchRows = 1000
	// redrawDelay is how long the rows of a push query wait for more.
	redrawDelay = 100 * time.Millisecond
	// keysMax is the maximum number of rows that a live table keeps.
	keysMax = 10_000
)

// printer prints the events of a script.
type printer struct {
	out    io.Writer
	asJSON bool
	size   func() (columns, lines int)

	mu      longlock.Lock // held while printing, which a timer also does
	table   *entity.Table
	grid    *grid
	waiting [][]string
	count   int
	timer   *time.Timer
	err     error

	current map[string][]string // the rows of a table that is redrawn in place, by key; otherwise nil
	omitted bool                // current has reached keysMax
	drawn   int                 // the lines of the last drawing
}

func newPrinter(out io.Writer, asJSON bool, size func() (int, int)) *printer {
	return &printer{out: out, asJSON: asJSON, size: size}
}

func (p *printer) write(text string) {
	if p.err == nil && text != "" {
		_, p.err = io.WriteString(p.out, text)
	}
}

func (p *printer) event(e entity.Event) error {
	p.mu.Lock()
	defer p.mu.Unlock()
	switch {
	case e.Row != nil:
		p.row(e.Row, false)
		return p.err
	case e.Deleted != nil:
		p.row(e.Deleted, true)
		return p.err
	case e.Warning != "":
		p.warn(e.Warning)
		return p.err
	}
	switch p.endTable(); {
	case e.Text != nil && p.asJSON:
		p.write(`{"message":` + string(display.AppendString(nil, *e.Text)) + "}\n")
	case e.Text != nil:
		for line := range strings.Lines(*e.Text) {
			p.write(printable(strings.TrimRight(line, "\r\n")) + "\n")
		}
	case e.Table != nil:
		p.table, p.grid, p.count, p.drawn, p.omitted = e.Table, newGrid(e.Table), 0, 0, false
		if e.Table.Live && p.size != nil && !p.asJSON {
			if p.write("Press Ctrl-C to stop.\n"); e.Table.Keyed {
				p.current = map[string][]string{}
			}
		}
	}
	return p.err
}

// warn prints a warning. The table of a push query continues below it.
func (p *printer) warn(message string) {
	if p.table != nil && p.table.Live {
		if len(p.waiting) > 0 {
			p.flush()
		}
		if p.current != nil { // the next drawing must not erase the warning
			p.drawn = 0
		}
	} else {
		p.endTable()
	}
	if p.asJSON {
		p.write(`{"warning":` + string(display.AppendString(nil, message)) + "}\n")
	} else {
		p.write("Warning: " + printable(message) + "\n")
	}
}

func (p *printer) close() {
	p.mu.Lock()
	defer p.mu.Unlock()
	p.endTable()
}

func (p *printer) row(values []json.RawMessage, deleted bool) {
	if p.table == nil || len(values) != len(p.table.Columns) {
		p.err = fmt.Errorf("the server sent a row that does not match its table")
		return
	}
	if p.asJSON {
		p.write(object(p.table.Columns, values, deleted))
		return
	}
	cells := make([]string, len(values))
	for i, v := range values {
		if cells[i] = cellText(v); deleted && string(v) == "null" {
			cells[i] = "<deleted>"
		}
	}
	if p.count++; p.current != nil {
		p.update(values, cells, deleted)
	} else if p.waiting = append(p.waiting, cells); len(p.waiting) >= batchRows {
		p.flush()
	}
	if p.table.Live && p.timer == nil {
		p.timer = time.AfterFunc(redrawDelay, func() {
			p.mu.Lock()
			defer p.mu.Unlock()
			if p.timer = nil; p.table != nil && p.table.Live {
				p.flush()
			}
		})
	}
}

func (p *printer) update(values []json.RawMessage, cells []string, deleted bool) {
	var key []byte
	for _, i := range p.table.Key {
		if values[i][0] == '"' {
			key = fmt.Appendf(key, "%s\x00", values[i])
		} else {
			key = fmt.Appendf(key, "%20s\x00", values[i]) // the padding orders numbers
		}
	}
	switch _, known := p.current[string(key)]; {
	case deleted:
		delete(p.current, string(key))
	case known || len(p.current) < keysMax:
		p.current[string(key)] = cells
	default:
		p.omitted = true
	}
}

func (p *printer) flush() {
	if p.current == nil {
		p.write(strings.Join(append(p.grid.lines(p.waiting, p.drawn == 0), ""), "\n"))
		p.waiting, p.drawn = nil, 1
		return
	}
	columns, height := p.size()
	keys := slices.Sorted(maps.Keys(p.current))
	var rows [][]string
	for _, key := range keys[:min(len(keys), max(1, height-5))] {
		rows = append(rows, p.current[key])
	}
	status := plural(len(keys), "row")
	if p.omitted {
		status = "over " + status
	}
	if len(rows) < len(keys) {
		status = fmt.Sprintf("%d of %s", len(rows), status)
	}
	lines := append(p.grid.lines(rows, true), fmt.Sprintf("(%s, %s)", status, plural(p.count, "update")))
	screen := "\r" + strings.Repeat("\x1b[A", p.drawn) + "\x1b[J"
	for _, line := range lines {
		screen += clip(line, columns-1) + "\n"
	}
	p.write(screen)
	p.drawn = len(lines)
}

func (p *printer) endTable() {
	if p.timer != nil && p.timer.Stop() {
		p.timer = nil
	}
	if p.table != nil && !p.asJSON {
		if p.table.Live && p.size != nil {
			p.write("\r\x1b[K") // removes the echo of Ctrl-C
		}
		if p.flush(); p.size != nil && p.current == nil {
			p.write("(" + plural(p.count, "row") + ")\n")
		}
	}
	p.table, p.current = nil, nil
}

func plural(n int, noun string) string {
	if n != 1 {
		noun += "s"
	}
	return fmt.Sprint(n, " ", noun)
}

// object returns a row as a line with a JSON object.
func object(columns []string, values []json.RawMessage, deleted bool) string {
	var members [][]byte
	for i, name := range columns {
		members = append(members, append(append(display.AppendString(nil, name), ':'), values[i]...))
	}
	if deleted {
		members = append(members, []byte(`"@deleted":true`))
	}
	return "{" + string(bytes.Join(members, []byte(","))) + "}\n"
}

func cellText(value json.RawMessage) string {
	var text string
	if string(value) == "null" {
		return "NULL"
	} else if json.Unmarshal(value, &text) != nil {
		text = string(value)
	}
	return printable(text)
}
