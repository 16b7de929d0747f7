package tabular

import (
	"cmp"
	"context"
	"encoding/json"
	"fmt"
	"maps"
	"slices"
	"time"

	"github.com/moldau/moldau/connect/sdk"
)

const (
	// receiptBytesMax limits a receipt. It omits the tables that were written least recently.
	receiptBytesMax = 2000
	// markAge is how long a busy task relies on its last observation of a route.
	markAge = 10 * time.Minute
)

// Mark is the state of a Route in a warehouse. A receipt holds the marks of a partition.
type Mark struct {
	Route `json:"-"`
	// Position is zero if the warehouse has no position, or if Created identifies the table.
	Position Position `json:"position,omitzero"`
	// Created is the creation time of the table.
	Created string `json:"created,omitempty"`
	// Address tells a Lookup where the position is stored.
	Address []string `json:"address,omitempty"`
	// Written is when the route was last written, in seconds since the Unix epoch.
	Written int64 `json:"written,omitempty"`
}

// Lookup calls Ledger.Observe with the present state of some marks. It may omit a mark whose table
// does not exist.
type Lookup func(ctx context.Context, marks []Mark) error

// Ledger implements sdk.Verifier for a warehouse sink. It compares what the sink observes with the receipts.
type Ledger struct {
	Task   *sdk.Task
	Lookup Lookup
	// Lifetime is the time after a write during which the warehouse retains a position. Zero means no limit.
	Lifetime time.Duration

	observed map[Route][]Mark // since the last Verify, in order
	checked  map[Route]time.Time
	known    Lookup // replaces Lookup during Check
}

// Observe notes the state of a route, which the sink has just read or written.
func (l *Ledger) Observe(m Mark) {
	if l.observed == nil {
		l.observed, l.checked = map[Route][]Mark{}, map[Route]time.Time{}
	}
	marks := l.observed[m.Route]
	last := len(marks) - 1
	if last > 0 && marks[last].Created == m.Created && marks[last].Position.Compare(m.Position) <= 0 && marks[last-1].Position.Compare(marks[last].Position) <= 0 {
		m.Written = max(m.Written, marks[last].Written)
		marks = marks[:last] // it is no evidence
	}
	l.observed[m.Route], l.checked[m.Route] = append(marks, m), l.Task.Now()
}

// Check compares the observations with the receipts immediately. A sink calls it before it writes after a
// position that it has read. known may be nil. It must send no request.
func (l *Ledger) Check(ctx context.Context, known Lookup) error {
	l.known = known
	if known == nil {
		l.known = func(context.Context, []Mark) error { return nil }
	}
	defer func() { l.known = nil }()
	return l.Task.VerifyWrites(ctx, true)
}

// Flush renews the receipts, so that the worker commits them with the offsets.
func (l *Ledger) Flush(ctx context.Context) error {
	if len(l.observed) == 0 {
		return nil
	}
	return l.Check(ctx, nil)
}

// ClosePartitions discards the state of partitions.
func (l *Ledger) ClosePartitions(partitions []sdk.TopicPartition) {
	maps.DeleteFunc(l.observed, func(r Route, _ []Mark) bool { return slices.Contains(partitions, r.From) })
	maps.DeleteFunc(l.checked, func(r Route, _ time.Time) bool { return slices.Contains(partitions, r.From) })
}

// Verify implements sdk.Verifier.
func (l *Ledger) Verify(ctx context.Context, receipts []sdk.Receipt) (err error) {
	var all, due []Mark
	for _, r := range receipts {
		for _, m := range parseMarks(r) {
			all = append(all, m)
			checked, ok := l.checked[m.Route]
			if r.Due || ok && l.Task.Now().Sub(checked) > markAge {
				due = append(due, m)
			}
		}
	}
	switch {
	case due == nil:
	case l.known != nil:
		err = l.known(ctx, due)
	default:
		err = l.Lookup(ctx, due)
		if sdk.IsRetriable(err) || ctx.Err() != nil { // the worker discards the receipts
			return cmp.Or(err, ctx.Err())
		}
		l.postpone(due)
	}
	if l.apply(receipts) { // the task fails, so the error must name all affected partitions
		_ = l.Lookup(ctx, all) // the known loss matters more
		l.apply(receipts)
	}
	return err
}

// postpone prevents a lookup after each batch for marks that cannot be observed.
func (l *Ledger) postpone(marks []Mark) {
	for _, m := range marks {
		if !l.checked[m.Route].IsZero() {
			l.checked[m.Route] = l.Task.Now()
		}
	}
}

// apply moves the observations into the receipts, and reports whether a loss is fatal.
func (l *Ledger) apply(receipts []sdk.Receipt) (fatal bool) {
	routes := map[sdk.TopicPartition][]Route{}
	for _, route := range slices.SortedFunc(maps.Keys(l.observed), Route.Compare) {
		routes[route.From] = append(routes[route.From], route)
	}
	for i := range receipts {
		r := &receipts[i]
		if routes[r.From] == nil {
			continue
		}
		marks := parseMarks(*r)
		for _, route := range routes[r.From] {
			for _, now := range l.observed[route] {
				marks = l.update(r, marks, now)
			}
			delete(l.observed, route)
		}
		r.Text, fatal = formatMarks(marks), fatal || r.Fatal
	}
	return fatal
}

// update compares an observation with the marks of a receipt, and returns the new marks.
func (l *Ledger) update(r *sdk.Receipt, marks []Mark, now Mark) []Mark {
	missing := now.Created == "" && now.Position == Position{}
	at := slices.IndexFunc(marks, func(m Mark) bool { return m.Table == now.Table })
	if at >= 0 {
		old := marks[at]
		switch order := now.Position.Compare(old.Position); {
		case r.Fatal:
			return marks
		case missing && l.Lifetime > 0 && l.Task.Now().Sub(time.Unix(old.Written, 0)) > l.Lifetime:
		case missing || now.Created != old.Created: // users drop tables, so the task continues
			r.Loss = fmt.Sprintf("the table %s was dropped or replaced; drop it or restore it again before you write the records again", now.Table)
		case order < 0:
			r.Loss, r.Fatal = fmt.Sprintf("the table %s has returned to offset %d", now.Table, now.Position.Next), true
			return marks
		case order == 0 && now.Written <= old.Written:
			return marks
		}
		marks = slices.Delete(marks, at, at+1)
	}
	if missing {
		return marks
	}
	now.Written = l.Task.Now().Unix()
	return append(marks, now)
}

// storedMark is the JSON form of a Mark.
type storedMark struct {
	Table string `json:"table"`
	Mark
}

// parseMarks returns no marks for the receipt of another sink.
func parseMarks(r sdk.Receipt) (marks []Mark) {
	var stored []storedMark
	if json.Unmarshal([]byte(r.Text), &stored) != nil {
		return nil
	}
	for _, m := range stored {
		m.Route = Route{Table: m.Table, From: r.From}
		marks = append(marks, m.Mark)
	}
	return marks
}

func formatMarks(marks []Mark) string {
	var stored []storedMark
	for _, m := range marks {
		stored = append(stored, storedMark{m.Table, m})
	}
	for ; len(stored) > 0; stored = stored[1:] {
		text, _ := json.Marshal(stored) // strings and numbers
		if len(text) <= receiptBytesMax {
			return string(text)
		}
	}
	return ""
}
