package sql

import (
	"context"
	"slices"
	"time"
)

// A row can become visible after rows with later positions, because its transaction commits late.
// The source finds such rows among the last windowRows positions that it read within windowAge. Each offset has
// those positions (recent.go). Before them, the source keeps only hashes, and fails if a row appears (tally.go).
const (
	windowRows = 10_000
	windowAge  = 10 * time.Minute
)

// window holds the positions that were read recently, in order.
type window struct {
	floor *position // the window starts after this position; nil is the start of the table
	seen  []sighting
	older []tally // the positions up to floor, the oldest first
}

// sighting is a position and the number of rows that were read there.
type sighting struct {
	position
	rows   int
	readAt time.Time
}

func (w *window) find(at position) (int, bool) {
	return slices.BinarySearchFunc(w.seen, at, func(s sighting, at position) int { return s.compare(at) })
}

// add counts a row that was read.
func (w *window) add(at position, now time.Time) {
	i, found := w.find(at)
	if !found {
		w.seen = slices.Insert(w.seen, i, sighting{position: at, readAt: now})
	}
	w.seen[i].rows++
	if i == len(w.seen)-1 && len(w.seen) > 2*windowRows { // the floor must not pass the late rows of this query
		w.expire(now, time.Time{})
	}
}

// rows returns the number of rows that were read at a position.
func (w *window) rows(at position) int {
	if i, found := w.find(at); found {
		return w.seen[i].rows
	}
	return 0
}

// expire removes the positions beyond the limits of the window. Their age counts only up to settled.
func (w *window) expire(now, settled time.Time) {
	n := max(0, len(w.seen)-windowRows)
	for n < len(w.seen) && settled.Sub(w.seen[n].readAt) > windowAge {
		n++
	}
	if n > 0 {
		w.count(w.seen[:n], now)
		floor := w.seen[n-1].position
		w.floor, w.seen = &floor, slices.Delete(w.seen, 0, n)
	}
}

// forget removes the positions for which undo returns true, so that their rows are read again.
func (w *window) forget(undo func(position) bool) {
	w.seen = slices.DeleteFunc(w.seen, func(s sighting) bool { return undo(s.position) })
}

// findLate returns the positions in the window that have more rows than were read.
func (t *table) findLate(ctx context.Context) (map[position]bool, error) {
	if len(t.window.seen) == 0 || t.at == nil {
		return nil, nil
	}
	counts, late := map[position]int{}, map[position]bool{}
	query := func(columns string) *statement { return t.query(columns, t.window.floor, t.at) }
	err := t.eachPosition(ctx, query, func(at position) bool {
		counts[at]++
		if counts[at] > t.window.rows(at) {
			late[at] = true
		}
		return len(late) < windowRows
	})
	return late, err
}

// eachPosition passes the position of each row of a query to visit, until that returns false.
func (t *table) eachPosition(ctx context.Context, query func(string) *statement, visit func(position) bool) error {
	if t.columns == nil { // the window is from an offset
		err := t.run(ctx, t.query("*", t.at, t.at))
		if t.closeRows(); err != nil {
			return err
		}
	}
	var columns []column
	var names []string
	for _, c := range t.columns {
		if slices.ContainsFunc(t.orderColumns(), func(name string) bool { return t.sameName(c.name, name) }) {
			columns, names = append(columns, c), append(names, c.name)
		}
	}
	b := query(t.names(names))
	rows, err := t.conn.QueryContext(ctx, b.String(), b.args...)
	if err != nil {
		return err
	}
	defer rows.Close()
	for rows.Next() {
		values, err := scan(rows, columns)
		if err != nil && !isRowError(err) {
			return err
		}
		at, unreadable := t.positionOf(columns, values)
		if err == nil && unreadable == nil && !visit(at) {
			break
		}
	}
	return rows.Err()
}
