package streams

import (
	"bytes"
	"errors"
	"fmt"
	"math"
	"net/http"
	"slices"
	"time"

	"github.com/moldau/moldau/streams/internal/engine"
)

// Row is a committed entry of a state store.
type Row struct {
	Key    any   `json:"key"`
	Value  any   `json:"value"`
	Time   int64 `json:"time"`   // milliseconds since the Unix epoch
	Behind int64 `json:"behind"` // changelog lag of a standby, in records; 0 for an active task
}

// rowsMax is the maximum number of rows in a query result. rowsDefault is the default limit for a
// range query.
const rowsMax, rowsDefault = 10_000, 100

// Query is an interactive query of a state store. An empty field does not restrict the result.
type Query struct {
	Store string
	// Key selects one key, with all its windows. From and To select a range of keys, ordered by
	// their encoded bytes. From is inclusive and To is exclusive. Write a string key as plain text,
	// and any other key as JSON.
	Key, From, To string
	// Since and Until restrict the start time of windows, sessions and the versions of a versioned
	// table. Since is inclusive and Until is exclusive.
	Since, Until time.Time
	// Limit is the maximum number of rows, at most 10,000. Zero means 100 rows for a range, and all
	// windows for a single key. For the versions of one key, the newest versions are returned, so a
	// Limit of 1 with Until returns the value as of that time.
	Limit int
	// EmptyKey selects the key that is the empty string.
	EmptyKey bool
}

// single reports whether the query selects one key.
func (q Query) single() bool { return q.Key != "" || q.EmptyKey }

// span is the range of a store that a query reads.
type span struct {
	from, to     []byte
	length       int // required key length; 0 means any
	kind         engine.Kind
	since, until int64
	newest       bool // the limit keeps the last entries instead of the first
}

func (q Query) span(spec *engine.StoreSpec) (s span, err error) {
	s = span{from: []byte{'d'}, to: []byte{'d' + 1}, kind: spec.Kind, since: math.MinInt64, until: math.MaxInt64}
	if !q.Since.IsZero() {
		s.since = q.Since.UnixMilli()
	}
	if !q.Until.IsZero() {
		s.until = q.Until.UnixMilli()
	}
	for _, bound := range []struct {
		text string
		at   *[]byte
	}{{q.From, &s.from}, {q.To, &s.to}} {
		if bound.text != "" {
			b, err := parseKey(spec, bound.text)
			if err != nil {
				return s, err
			}
			*bound.at = append([]byte{'d'}, b...)
		}
	}
	if !q.single() {
		return s, nil
	}
	s.newest = spec.Kind == engine.Versioned
	key, err := parseKey(spec, q.Key)
	if err != nil {
		return s, err
	}
	s.from = append([]byte{'d'}, key...)
	s.to, s.length = after(s.from), len(s.from)+spec.Kind.Suffix()
	if s.length == len(s.from) {
		s.to = append(bytes.Clone(s.from), 0)
	}
	return s, nil
}

func (s span) has(key []byte) bool {
	begin, timed := s.kind.Begin(key)
	if s.kind == engine.Versioned {
		begin, timed = timeAt(key[len(key)-8:]), true
	}
	return (s.length == 0 || len(key) == s.length) && (!timed || s.since <= begin && begin < s.until)
}

// keyedRow is a row with its store key, which orders the rows when results are merged.
type keyedRow struct {
	Row
	Place []byte `json:"place,omitempty"`
}

// firstRows returns the first limit rows in key order.
func firstRows(rows []keyedRow, limit int) []keyedRow {
	slices.SortStableFunc(rows, func(a, b keyedRow) int { return bytes.Compare(a.Place, b.Place) })
	return rows[:min(len(rows), limit)]
}

func plainRows(placed []keyedRow) []Row {
	rows := make([]Row, 0, len(placed))
	for _, r := range placed {
		rows = append(rows, r.Row)
	}
	return rows
}

// Local runs a query against the committed state on this instance. It reads the active tasks, and
// for a single key also the standby replicas. The rows are ordered by their encoded keys.
func (a *App) Local(q Query) ([]Row, error) {
	found, err := a.local(q)
	return plainRows(found.rows), err
}

// queryResult holds the rows of a query, and the partitions that were searched for them.
type queryResult struct {
	rows       []keyedRow
	partitions []int32
}

// covers reports whether each of count partitions was searched exactly once.
func (r queryResult) covers(count int32) bool {
	searched := slices.Sorted(slices.Values(r.partitions))
	for i, p := range searched {
		if p != int32(i) {
			return false
		}
	}
	return len(searched) == int(count)
}

func (a *App) local(q Query) (found queryResult, err error) {
	spec, sub := a.plan().Store(q.Store)
	if spec == nil || spec.Show == nil {
		return found, errNoStore(a, q.Store)
	}
	part, err := q.span(spec)
	if err != nil {
		return found, err
	}
	limit := q.Limit
	if limit <= 0 || limit > rowsMax {
		limit = rowsMax
		if !q.single() {
			limit = rowsDefault
		}
	}
	stores := a.queryable(q, sub)
	for _, s := range stores {
		if s.kv == nil {
			return queryResult{}, errNotReady
		}
		more, err := s.read(spec, part, limit)
		if err != nil {
			return queryResult{}, err
		}
		found.rows = firstRows(append(found.rows, more...), limit)
		found.partitions = append(found.partitions, s.partition)
	}
	same := func(a, b storePartition) bool { return a.partition == b.partition && a.task == b.task }
	if !slices.EqualFunc(stores, a.queryable(q, sub), same) { // a store may have been dropped during the read
		return queryResult{}, errNotReady
	}
	return found, nil
}

var errNotReady = errors.New("part of the state is not on this instance or is still being restored: retry shortly")

// storePartition is one partition of a store, with its changelog lag.
type storePartition struct {
	kv        engine.KV
	partition int32
	task      *engine.Task // nil for a standby
	behind    int64
}

// queryable returns the partitions of a store that this instance can read for a query.
func (a *App) queryable(q Query, sub *engine.Sub) (all []storePartition) {
	a.mu.Lock()
	defer a.mu.Unlock()
	if sub == nil {
		return []storePartition{{kv: a.globals[q.Store]}}
	}
	for name := range sortedKeys(a.replicas) {
		if r := a.replicas[name]; r.sub == sub && r.stores != nil {
			if t := a.tasks[name]; t != nil && t.engine != nil || t == nil && q.single() && r.wanted && r.known.Load() {
				s := storePartition{kv: r.stores[q.Store], partition: r.partition, behind: r.behind.Load()}
				if t != nil {
					s.task = t.engine
				}
				all = append(all, s)
			}
		}
	}
	return all
}

// read returns up to limit rows from a range of the store.
func (s storePartition) read(spec *engine.StoreSpec, part span, limit int) (rows []keyedRow, err error) {
	const step = 256
	versions := versionFilter{kv: s.kv, historyMs: spec.RetentionMs}
	for from := part.from; ; {
		entries, err := s.kv.Range(from, part.to, step)
		if err != nil {
			return nil, err
		}
		for _, e := range entries {
			if !part.has(e.Key) {
				continue
			}
			if spec.Kind == engine.Versioned {
				if kept, err := versions.has(e.Key); err != nil {
					return nil, err
				} else if !kept {
					continue
				}
			}
			k, v, err := spec.Show(e.Key[1:], e.Value[8:])
			if err != nil {
				return nil, err
			}
			rows = append(rows, keyedRow{Row{k, v, timeAt(e.Value), s.behind}, e.Key})
			if len(rows) == limit && !part.newest {
				return rows, nil
			}
			rows = rows[max(0, len(rows)-limit):]
		}
		if len(entries) < step {
			return rows, nil
		}
		from = append(bytes.Clone(entries[step-1].Key), 0)
	}
}

// requestError is an error caused by an invalid query.
type requestError struct {
	status int // HTTP status code
	error
}

func parseKey(spec *engine.StoreSpec, text string) ([]byte, error) {
	b, err := spec.Parse(text)
	if engine.Blameless(err) {
		return nil, err
	}
	if err != nil {
		return nil, requestError{http.StatusBadRequest, fmt.Errorf("invalid key %q: %w", text, err)}
	}
	return b, nil
}

func errNoStore(a *App, name string) error {
	specs := slices.Clone(a.plan().Globals)
	for _, sub := range a.plan().Subs {
		specs = append(specs, sub.Stores...)
	}
	var names []string
	for _, s := range specs {
		if s.Show != nil {
			names = append(names, s.Name)
		}
	}
	return requestError{http.StatusNotFound, fmt.Errorf("there is no queryable store %q; the stores are %q", name, names)}
}
