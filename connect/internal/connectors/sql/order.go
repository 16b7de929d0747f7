package sql

import (
	"context"
	"fmt"
	"reflect"
	"slices"
	"uuid"

	"github.com/moldau/moldau/connect/internal/connectors/internal/tabular"
)

// extent says which changes a table with dependent rows receives.
type extent int

const (
	allChanges extent = iota
	// lastChanges omits each change that a later change replaces. It is for a batch that has been written before, as
	// after a crash, so that its older changes conflict with its own result.
	lastChanges
)

// arrange prepares upserts and deletes for as few statements as their order allows. It does not modify the slice.
//
// Foreign keys, triggers and further unique indexes make the rows of a table depend on each other. Such a table
// receives every row, in the order of the records. Rows never pass the rows of another table.
func (s *sink) arrange(rows []*row, extent extent) []*row {
	if s.mode != "upsert" {
		return rows
	}
	out := make([]*row, 0, len(rows))
	for len(rows) > 0 {
		first, n := rows[0], 1
		for n < len(rows) && rows[n].target == first.target && slices.Equal(rows[n].keys, first.keys) {
			n++
		}
		run := rows[:n]
		if len(first.keys) > 0 && (s.numbered || s.verifiesKeys(first) || extent == lastChanges) {
			run = link(run, first.target.independent || extent == lastChanges)
			if first.target.independent && !slices.ContainsFunc(run, mayHaveAlias) {
				run = deletesFirst(run)
			}
		}
		out, rows = append(out, run...), rows[n:]
	}
	return out
}

// link sets row.previous in the rows of one table. If reduce is set, it omits each row that a later row replaces.
// A key then has at most one delete, which precedes its upserts.
func link(rows []*row, reduce bool) []*row {
	next := make(map[any]*row, len(rows))
	kept := make([]*row, 0, len(rows))
	for _, r := range slices.Backward(rows) {
		key := keyOf(r)
		later := next[key]
		if reduce && later != nil && later.replaces(r) {
			continue
		}
		if later != nil {
			later.previous = r
		}
		next[key], kept = r, append(kept, r)
	}
	slices.Reverse(kept)
	return kept
}

// replaces reports whether r leaves nothing of an earlier row with the same key.
func (r *row) replaces(earlier *row) bool {
	return r.deletes || (!earlier.deletes && r.layout == earlier.layout && r.isWhole())
}

// probesMax limits the queries of wasWritten.
const probesMax = 16

// wasWritten reports whether a table already has the last change of some key among bound rows. It tries the earliest
// such changes, because the earlier batch may have been shorter.
func (s *sink) wasWritten(ctx context.Context, rows []*row) bool {
	seen := map[[2]any]bool{}
	var last []*row
	for _, r := range slices.Backward(rows) {
		if len(r.cells) == 0 || len(r.keys) == 0 {
			continue
		}
		key := [2]any{r.target, keyOf(r)}
		if !seen[key] && !r.deletes && r.isWhole() {
			last = append(last, r)
		}
		seen[key] = true
	}
	return slices.ContainsFunc(last[max(len(last)-probesMax, 0):], func(r *row) bool {
		there, err := s.repeated(ctx, r)
		return there || err != nil // some types cannot be compared
	})
}

// isReplaced reports whether one of the later rows determines all values of the same key. They may not be bound.
func (s *sink) isReplaced(r *row, later []*row) bool {
	keys := len(r.keys)
	isUnavailable := func(value any) bool { return tabular.IsPlaceholder(value, s.placeholder) }
	return keys > 0 && slices.ContainsFunc(later, func(o *row) bool {
		isSameRow := o.table == r.table && slices.Equal(o.keys, r.keys) &&
			reflect.DeepEqual(o.values[:keys], r.values[:keys])
		return isSameRow && o.replaces(r) && !slices.ContainsFunc(o.values[keys:len(o.columns)], isUnavailable)
	})
}

// keyOf returns a comparable value for the key of a row.
func keyOf(r *row) any {
	if _, isBytes := r.cells[0].arg.([]byte); len(r.keys) == 1 && !isBytes {
		return r.cells[0].arg
	}
	var key []byte
	for _, c := range r.cells[:len(r.keys)] {
		key = fmt.Appendf(key, "%#v,", c.arg)
	}
	return string(key)
}

// mayHaveAlias reports whether another argument may denote the same key, as 1.0 and 1.00 do.
func mayHaveAlias(r *row) bool {
	return slices.ContainsFunc(r.cells[:len(r.keys)], func(c cell) bool {
		switch v := c.arg.(type) {
		case int64:
			return c.kind != integerKind
		case []byte:
			return c.kind != bytesKind
		case string:
			if c.typeName == "uuid" {
				id, err := uuid.Parse(v)
				return err != nil || id.String() != v
			}
			return c.loose || c.list || (c.typeName != "text" && c.typeName != "varchar")
		}
		return true
	})
}

// deletesFirst moves the deletes before the upserts.
func deletesFirst(rows []*row) []*row {
	out := make([]*row, 0, len(rows))
	for _, deletes := range []bool{true, false} {
		for _, r := range rows {
			if r.deletes == deletes {
				out = append(out, r)
			}
		}
	}
	return out
}
