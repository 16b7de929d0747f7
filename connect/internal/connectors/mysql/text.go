package mysql

import (
	"bytes"
	"encoding/hex"
	"errors"
	"fmt"
	"math"
	"net/netip"
	"regexp"
	"strconv"
	"strings"
	"sync"

	"github.com/moldau/moldau/connect/internal/connectors/mysql/binlog"
	"github.com/moldau/moldau/connect/internal/connectors/mysql/ddl"
	"github.com/moldau/moldau/connect/internal/connectors/mysql/wire"
)

// expression returns the expression that selects a column without loss. The server would print a
// FLOAT with only six digits.
func (c *column) expression() string {
	name := ddl.Quote(c.Name)
	switch {
	case c.family == floats:
		return name + " + 0e0"
	case c.family == decimals && c.Zerofill:
		return name + " + 0"
	case c.family == labels:
		return fmt.Sprintf("CONCAT(CAST(%s AS UNSIGNED), ':', CONVERT(%[1]s USING utf8mb4))", name)
	}
	return name
}

var errText = errors.New("the server sent a value in an unknown format")

// parse converts the result of expression to the value that the binlog has. A nil text is NULL.
func (c *column) parse(text []byte) (v binlog.Value, err error) {
	if text == nil {
		return binlog.Value{Null: true}, nil
	}
	switch c.family {
	case integers:
		v.Int, err = parseInteger(text)
	case floats:
		var f float64
		f, err = strconv.ParseFloat(string(text), 64)
		v.Int = int64(math.Float64bits(f))
	case bitFields:
		v.Int = int64((&wire.Cursor{B: text}).BigEndian(len(text)))
	case labels:
		text, v.Bytes, _ = bytes.Cut(text, []byte(":"))
		v.Int, err = parseInteger(text)
	case dates, times:
		var ok bool
		if v, ok = parseTemporal(text, c.family == times); !ok {
			err = errText
		}
	case addresses:
		v.Bytes, err = parseAddress(string(text))
	default:
		v.Bytes = text
	}
	if err != nil {
		return v, errText // the cause would reveal the value
	}
	return v, nil
}

// parseInteger returns the bits of a signed or an unsigned integer.
func parseInteger(text []byte) (int64, error) {
	if len(text) > 0 && text[0] == '-' {
		return strconv.ParseInt(string(text), 10, 64)
	}
	n, err := strconv.ParseUint(string(text), 10, 64)
	return int64(n), err
}

func parseAddress(text string) ([]byte, error) {
	if !strings.ContainsAny(text, ".:") {
		return hex.DecodeString(strings.ReplaceAll(text, "-", ""))
	}
	a, err := netip.ParseAddr(text)
	return a.AsSlice(), err
}

// literal returns a constant that compares with the column as ORDER BY does. text is the result of
// expression.
func (c *column) literal(text []byte) string {
	switch c.family {
	case integers, floats, decimals:
		return string(text)
	case bitFields, labels:
		v, _ := c.parse(text) // an error has already rejected the row
		return strconv.FormatUint(uint64(v.Int), 10)
	case dates, times, addresses:
		return "'" + string(text) + "'"
	case texts:
		return fmt.Sprintf("_%s x'%x'", c.Charset, text)
	}
	return fmt.Sprintf("x'%x'", text)
}

// literalPattern matches the results of literal. Offsets can be edited, so they are not trusted.
var literalPattern = sync.OnceValue(func() *regexp.Regexp {
	return regexp.MustCompile(`^(-?[0-9.]+(e[-+]?[0-9]+)?|(_\w+ )?x'[0-9a-f]*'|'[-0-9a-f:. ]*')$`)
})

// defaultValue returns the column's default if it is a constant, or nil.
func (c *column) defaultValue() any {
	d := c.Default
	text := []byte(d.Value)
	var v binlog.Value
	var err error
	switch {
	case d.Kind == ddl.Computed:
		return nil
	case d.Kind == ddl.Implicit && c.Type == "ENUM":
		v.Int = 1
	case d.Kind == ddl.Implicit:
		return nil
	case d.Kind == ddl.Binary:
		if text, err = hex.DecodeString(d.Value); err != nil || c.family != bitFields && c.family != binaries {
			return nil
		}
		v, err = c.parse(text)
	case c.family == texts, c.family == labels: // the statement has been converted to UTF-8
		return strings.ToValidUTF8(d.Value, "\ufffd")
	case c.family == bitFields:
		v.Int, err = parseInteger(text)
	default:
		v, err = c.parse(text)
	}
	if err != nil || v.Invalid {
		return nil
	}
	value, err := c.convert(&v)
	if err != nil {
		return nil
	}
	return value
}
