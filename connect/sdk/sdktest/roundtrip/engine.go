package roundtrip

import (
	"context"
	"database/sql"
	"fmt"
	"strings"
	"testing"
	"time"

	"github.com/moldau/moldau/connect/sdk/sdktest"
)

// Engine is a running database server, with the types and table options to draw from.
type Engine struct {
	name, quote string
	encodings   []encoding
	types       []columnType
	row, time   columnType                                                     // the types of RowColumn and TimeColumn
	shown       string                                                         // the default of columnType.shown, with <column> and <type>
	open        func(ctx context.Context, c *Case, side int) (Database, error) // side 0 is the source
	close       func(ctx context.Context, c *Case) error
	create      func(c *Case, t *Table) []string

	server *sdktest.Server
	admin  *sql.DB
	at     func(t *testing.T, port int) *Engine // returns the engine for a copy of the server
	life   operations
}

// encoding is a character set, and a text that it can hold.
type encoding struct{ name, sample string }

// columnType is a SQL type.
type columnType struct {
	name string
	// values holds literals. <text> is a sample of the encoding, and <large> is a long text.
	values []string
	key    func(n int) string // returns distinct literals; nil if the type is not drawn for keys
	when   func(c *Case) bool // reports whether a case may draw the type; nil means always
	shown  string             // the format of an expression that identifies a column's value
	large  bool
}

// Quote quotes an identifier.
func (e *Engine) Quote(name string) string {
	return e.quote + strings.ReplaceAll(name, e.quote, e.quote+e.quote) + e.quote
}

// Text returns an expression for the value of a column as text. Equal values have the same text, even
// if a sink has chosen another type for the column.
func (e *Engine) Text(c Column) string {
	if c.kind.shown != "" {
		return fmt.Sprintf(c.kind.shown, e.Quote(c.Name))
	}
	return strings.NewReplacer("<column>", e.Quote(c.Name), "<type>", c.Type).Replace(e.shown)
}

// constant returns a literal in the form that DEFAULT accepts.
func (e *Engine) constant(literal string) string {
	if e.name == "mysql" {
		return "(" + literal + ")"
	}
	return literal
}

// literals splits a list of literals at " | ".
func literals(list string) []string { return strings.Split(list, " | ") }

func keyFormat(format string) func(int) string {
	return func(n int) string { return fmt.Sprintf(format, n) }
}

func keyTime(layout string, step time.Duration) func(int) string {
	return func(n int) string {
		return time.Date(1969, 12, 25, 0, 0, 0, 0, time.UTC).Add(time.Duration(n) * step).Format(layout)
	}
}

// keyLetters returns keys that differ only in case.
func keyLetters(n int) string {
	return strings.NewReplacer("0", "a", "1", "A").Replace(fmt.Sprintf("'%012b'", n))
}

func micros(c *Case) bool  { return c.Micros }
func changes(c *Case) bool { return c.Changes }
