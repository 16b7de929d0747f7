package http

import (
	"context"
	"encoding/json"
	"hash/fnv"
	"maps"
	"math/bits"
	"slices"

	"github.com/moldau/moldau/connect/internal/horizon"
	"github.com/moldau/moldau/connect/sdk"
)

const (
	verifyKey     = "http.cursor.verify"
	witnessesName = "responses" // the field of the horizon
	// serialName is the offset field with the serial number of the last witness before the offset.
	serialName = "#response"
)

// position is a cursor, and the number of records that were read for it.
type position struct {
	Cursor map[string]any `json:"cursor"`
	Seen   int64          `json:"seen"`
}

// witness is the last record of a response. A restored server may issue the same cursors for other
// records, so the source repeats the request and looks for the record.
type witness struct {
	Serial  int64          `json:"serial"`
	Request map[string]any `json:"request"`
	After   position       `json:"after"`
	Digest  uint64         `json:"digest"`
	// Stable is set when the server has returned the record again. Some servers never do.
	Stable bool `json:"stable,omitempty"`
}

// witnesses is the horizon of a source.
type witnesses struct {
	horizon *horizon.Horizon
	list    []witness // the oldest first
	serial  int64     // of the last witness
	// rewoundTo is the serial number of the target of the last rewind, until a later witness is found.
	rewoundTo int64
	failed    bool // a request of the last verification has failed
	// last counts the records of the last response by digest. After a rewind, known holds those that have
	// not been read again, so that the change of one record does not repeat the others.
	last, known map[uint64]int
}

// Horizon implements horizon.Source.
func (w *witnesses) Horizon() *horizon.Horizon { return w.horizon }

// load reads the witnesses that precede an offset. A rewind to a later witness would skip records.
func (w *witnesses) load(t *sdk.Task, offset map[string]any) {
	w.horizon = horizon.New(t, "http", 0)
	text, _ := w.horizon.Stored()[witnessesName].(string)
	if json.Unmarshal([]byte(text), &w.list) != nil {
		w.list = nil
	}
	w.serial, _ = offset[serialName].(int64)
	w.list = slices.DeleteFunc(w.list, func(one witness) bool { return one.Serial > w.serial })
}

func (w *witnesses) store(list []witness) {
	w.list = list
	text, _ := json.Marshal(list) // strings and numbers
	w.horizon.Set(map[string]any{witnessesName: string(text)})
}

// add appends a witness. The distance between the witnesses that remain doubles with their age, so the
// list has at most 64 entries. The first witness always remains.
func (w *witnesses) add(next witness) {
	w.serial++
	next.Serial = w.serial
	var list []witness
	for i, old := range w.list {
		if i == 0 || bits.TrailingZeros64(uint64(old.Serial)) != bits.TrailingZeros64(uint64(next.Serial)) {
			list = append(list, old)
		}
	}
	w.store(append(list, next))
}

func digest(item any) uint64 {
	hash := fnv.New64a()
	_ = json.NewEncoder(hash).Encode(item) // the item was decoded from JSON
	return hash.Sum64()
}

func (w *witness) isIn(items []any) bool {
	return slices.ContainsFunc(items, func(item any) bool { return digest(item) == w.Digest })
}

func (s *source) verifies() bool {
	enabled := s.Config.Lower("http.request.method") == "get" // a POST may have side effects
	if s.Config.Given(verifyKey) {
		enabled = s.Config.Bool(verifyKey)
	}
	return enabled && (s.paged || len(s.cursorFields) > 0)
}

// remember adds the witness for the records of a response. They are the last items of that response.
func (s *source) remember(request map[string]any, items []any, records []sdk.Record) {
	if len(records) == 0 || !s.verifies() {
		return
	}
	s.last = map[uint64]int{}
	var sum uint64
	for i, item := range items[len(items)-len(records):] {
		sum = digest(item)
		s.last[sum]++
		if s.known[sum] > 0 {
			s.known[sum]--
			records[i].Topic = "" // stores only the offset
		}
	}
	s.add(witness{Request: request, After: position{maps.Clone(s.cursor), s.seen}, Digest: sum})
	records[len(records)-1].SourceOffset = s.offset()
}

// verify looks for the newest witness that the server still has. items is the response for the current
// cursor. If that is not the last witness, verify moves the cursor back to it and returns true.
func (s *source) verify(ctx context.Context, items []any) (rewound bool, err error) {
	if len(s.list) == 0 || !s.verifies() {
		return false, nil
	}
	at, err := s.newestWitness(ctx, items)
	last := len(s.list) - 1
	failedBefore := s.failed
	s.failed = err != nil
	switch {
	case sdk.IsRetriable(err) && !failedBefore: // the server may be restarting
		return false, err
	case err != nil: // the server responds to the current cursor, so the source can continue
		if !failedBefore {
			s.Logger.Warn("cannot repeat an earlier request, so a restore of the server may go unnoticed", "error", err)
		}
		if !sdk.IsRetriable(err) { // the cursor has expired
			s.store(nil)
		}
	case at < 0:
		if slices.ContainsFunc(s.list, func(w witness) bool { return w.Stable }) {
			s.ReportProblem("restored", "the server no longer returns the records that the connector has read: if it was restored or replaced, records may be missing, so reset the connector's offsets; if records expire or change, set "+verifyKey+"=false")
		}
		s.store(nil)
	case at < last && s.rewoundTo > 0 && s.list[at+1].Serial > s.rewoundTo: // the records keep changing, so the source would never pass them
		s.store(s.list[:at+1])
	case at < last:
		s.rewind(at)
		return true, nil
	}
	return false, nil
}

// newestWitness returns the index of the newest witness that the server still has, or -1.
func (s *source) newestWitness(ctx context.Context, items []any) (int, error) {
	for i := len(s.list) - 1; i >= 0; i-- {
		w := &s.list[i]
		found, err := s.hasWitness(ctx, w, items)
		if err != nil {
			return -1, err
		}
		if !found {
			continue
		}
		w.Stable = true
		if w.Serial > s.rewoundTo {
			s.rewoundTo = 0
		}
		return i, nil
	}
	return -1, nil
}

func (s *source) hasWitness(ctx context.Context, w *witness, items []any) (bool, error) {
	found := w.isIn(items)
	if found || !s.sendsCursor || sdk.PartitionKey(w.Request) == sdk.PartitionKey(s.cursor) { // the request would be the same
		return found, nil
	}
	p, err := s.fetch(ctx, w.Request)
	return w.isIn(p.items), err
}

// rewind moves the cursor back to the witness with an index.
func (s *source) rewind(at int) {
	w := s.list[at]
	s.Logger.Info("the last records have changed, or the server was restored from an older copy: reading from an earlier cursor", "responses", s.serial-w.Serial)
	if w.Serial == s.serial-1 { // otherwise a repeated record could follow a newer one with its key
		s.known = s.last
	}
	s.cursor, s.seen, s.serial, s.last = maps.Clone(w.After.Cursor), w.After.Seen, w.Serial, nil
	s.rewoundTo = w.Serial
	s.store(s.list[:at+1])
}
