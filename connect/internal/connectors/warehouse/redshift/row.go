package redshift

import (
	"encoding/hex"
	"errors"
	"fmt"
	"math"
	"slices"
	"strconv"
	"strings"
	"time"
	"unicode/utf8"

	"github.com/moldau/moldau/connect/internal/connectors/internal/tabular"
	"github.com/moldau/moldau/connect/sdk"
)

// row is a buffered row. Each of its Values is nil or a string.
type row struct {
	tabular.Row
	from     sdk.TopicPartition
	position tabular.Position
	size     int
}

func newRow(r *sdk.Record, bound tabular.Row) (*row, error) {
	out := &row{Row: bound, from: r.From, position: tabular.PositionOf(r)}
	for i, value := range out.Values {
		if out.size += len(`"",`); value == nil {
			continue
		}
		c := &out.Layout.Columns[i]
		text := formatValue(c, value)
		if err := checkValue(c, value, text, slices.Contains(out.Keys, i)); err != nil {
			return nil, tabular.Invalid("column %s (%s): %w", c.Name, c.Type, err)
		}
		out.Values[i], out.size = text, out.size+len(text)+strings.Count(text, `"`)
	}
	if out.size > rowMax {
		return nil, tabular.Invalid("the row has %d bytes, but the limit is %d", out.size, rowMax)
	}
	return out, nil
}

// formatValue returns a value as COPY reads it from CSV.
func formatValue(c *tabular.Column, value any) string {
	switch v := value.(type) {
	case float64:
		if math.IsInf(v, 0) {
			return strings.TrimPrefix(strconv.FormatFloat(v, 'g', -1, 64), "+") + "inity"
		}
		return strconv.FormatFloat(v, 'g', -1, 64)
	case []byte:
		return hex.EncodeToString(v)
	case time.Duration:
		return tabular.FormatTime(v)
	case time.Time:
		switch c.Type {
		case "date":
			return v.Format(time.DateOnly)
		case "timestamp with time zone":
			return v.Format(tabular.TimestampLayout) + "+00"
		}
		return v.Format(tabular.TimestampLayout)
	case string:
		return v
	}
	return fmt.Sprint(value)
}

// checkValue applies the rules of Redshift that a tabular.Column does not express.
func checkValue(c *tabular.Column, value any, text string, key bool) error {
	switch {
	case c.Kind == tabular.String && strings.ContainsRune(text, 0):
		return errors.New("a string cannot contain the character U+0000")
	case c.Type == "character" && utf8.RuneCountInString(text) != len(text):
		return errors.New("a CHAR column holds only ASCII characters")
	case c.Kind == tabular.JSON && len(text) > superMax:
		return fmt.Errorf("the value has %d bytes, but the limit is %d", len(text), superMax)
	case key && c.Type == "character varying" && strings.HasSuffix(text, " "):
		return errors.New("a key cannot end with a space, because Redshift ignores trailing spaces in comparisons")
	case key && c.Kind == tabular.JSON:
		return errors.New("a key cannot be a struct or an array")
	case c.Kind == tabular.Decimal && c.Precision == 19 && !value.(sdk.Decimal).Rescale(int32(c.Scale)).Unscaled.IsInt64(): // stored in 8 bytes
		return errors.New("the value is out of range")
	}
	return nil
}

// key returns a string that is equal for rows with equal keys.
func (r *row) key() string {
	var key []byte
	for _, i := range r.Keys {
		text, _ := r.Values[i].(string)
		if r.Layout.Columns[i].Kind == tabular.Decimal && strings.Contains(text, ".") {
			text = strings.TrimSuffix(strings.TrimRight(text, "0"), ".")
		}
		key = append(append(key, strings.TrimRight(text, " ")...), 0)
	}
	return string(key)
}

// run is a group of rows with the same columns that one statement applies. They are all deletes or all
// writes. Columns that a record does not have keep their values or get their defaults.
type run []*row

// plan divides rows into few runs, because each statement is slow. If replaces is set, the runs have
// one write for each key, because MERGE fails if a key occurs twice.
func plan(rows []*row, replaces bool) (runs []run) {
	for len(rows) > 0 {
		n := slices.IndexFunc(rows, func(r *row) bool { return r.Layout != rows[0].Layout || !slices.Equal(r.Keys, rows[0].Keys) })
		if n < 0 {
			n = len(rows)
		}
		deletes, writes := reduce(rows[:n], replaces)
		rows = rows[n:]
		if len(deletes) > 0 {
			runs = append(runs, deletes)
		}
		byShape := map[string]int{}
		for _, r := range writes {
			if _, known := byShape[r.Shape]; !known {
				byShape[r.Shape], runs = len(runs), append(runs, nil)
			}
			runs[byShape[r.Shape]] = append(runs[byShape[r.Shape]], r)
		}
	}
	return runs
}

// reduce returns deletes, and writes that follow them in any order, with the same effect as the rows.
func reduce(rows []*row, replaces bool) (deletes, writes []*row) {
	deleted, written := map[string]bool{}, map[string]int{}
	for _, r := range slices.Backward(rows) {
		key := r.key()
		switch at, repeated := written[key]; {
		case deleted[key]:
		case r.Delete:
			deletes, deleted[key] = append(deletes, r), true
		case replaces && repeated:
			writes[at] = writes[at].over(r)
		default:
			written[key], writes = len(writes), append(writes, r)
		}
	}
	slices.Reverse(writes)
	return deletes, writes
}

// over returns r with the columns that only an earlier row for the same key sets. It modifies neither
// row, because a transaction may be repeated.
func (r *row) over(earlier *row) *row {
	if r.Shape == earlier.Shape {
		return r
	}
	merged, shape := *r, []byte(r.Shape)
	merged.Values = slices.Clone(r.Values)
	for i := range shape {
		if !r.Has(i) {
			merged.Values[i], shape[i] = earlier.Values[i], earlier.Shape[i]
		}
	}
	merged.Shape = string(shape)
	return &merged
}
