package http

import (
	"context"
	"encoding/json"
	"hash/fnv"
	"slices"

	"github.com/moldau/moldau/connect/internal/connectors/internal/reread"
	"github.com/moldau/moldau/connect/internal/horizon"
	"github.com/moldau/moldau/connect/sdk"
)

const (
	verifyKey = "http.cursor.verify"
	// witnessName and problemName are the fields of the horizon.
	witnessName = "response"
	problemName = "problem"
	// Version 0.4 stored a list of witnesses in the horizon, and a serial number in the offset.
	witnessListName = "responses"
	serialName      = "#response"
)

// witness is the last record of a response. A restored server may issue the same cursors for other
// records, so the source repeats the request and looks for the record.
type witness struct {
	Request map[string]any `json:"request"`
	Digest  uint64         `json:"digest"`
	// Stable is set when the server has returned this witness or an earlier one again. Some servers
	// never return the same record twice, so a missing witness means nothing before that.
	Stable bool `json:"stable,omitempty"`
}

// evidence is the horizon of a source.
type evidence struct {
	horizon *horizon.Horizon
	witness *witness // nil if there is none
	problem string
	failed  bool // the request of the last verification has failed
}

// Horizon implements horizon.Source.
func (e *evidence) Horizon() *horizon.Horizon { return e.horizon }

func (e *evidence) load(t *sdk.Task) {
	e.horizon = horizon.New(t, "http", 0)
	stored := e.horizon.Stored()
	var list []witness
	text, _ := stored[witnessListName].(string)
	if json.Unmarshal([]byte(text), &list) == nil && len(list) > 0 {
		e.witness = &list[len(list)-1]
		e.witness.Stable = slices.ContainsFunc(list, func(w witness) bool { return w.Stable })
	}
	text, ok := stored[witnessName].(string)
	if ok && json.Unmarshal([]byte(text), &e.witness) != nil {
		e.witness = nil
	}
	e.problem, _ = stored[problemName].(string)
	if e.problem != "" {
		t.ReportProblem("restored", e.problem)
	}
}

// store replaces the witness. The worker stores the horizon before the next records.
func (e *evidence) store(w *witness) {
	e.witness = w
	text, _ := json.Marshal(w) // strings and numbers
	e.horizon.Set(map[string]any{witnessName: string(text), problemName: e.problem})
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

// remember makes the last item of a response with new records the witness.
func (s *source) remember(request map[string]any, items []any) {
	if s.verifies() {
		s.store(&witness{Request: request, Digest: digest(items[len(items)-1]), Stable: s.witness != nil && s.witness.Stable})
	}
}

// verify looks for the witness. items is the response for the current cursor. verify reports whether
// the source must read the endpoint again from its start.
func (s *source) verify(ctx context.Context, items []any) (again bool, err error) {
	if s.witness == nil || !s.verifies() {
		return false, nil
	}
	found, err := s.hasWitness(ctx, items)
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
	case found:
		s.witness.Stable = true
	case s.witness.Stable:
		finding := reread.Finding{Subject: "the server", Evidence: "the last record is missing or has changed (if records expire or change, set " + verifyKey + "=false)"}
		again, s.problem = finding.Decide(s.Config)
		s.ReportProblem("restored", s.problem)
		s.store(nil)
	default:
		s.store(nil)
	}
	return again, nil
}

func (s *source) hasWitness(ctx context.Context, items []any) (bool, error) {
	w := s.witness
	found := w.isIn(items)
	if found || !s.sendsCursor || sdk.PartitionKey(w.Request) == sdk.PartitionKey(s.cursor) { // the request would be the same
		return found, nil
	}
	p, err := s.fetch(ctx, w.Request)
	return w.isIn(p.items), err
}
