package hosted

import (
	"cmp"
	"encoding/json"
	"fmt"
	"slices"
	"time"

	"github.com/moldau/moldau/connect/internal/connectors/internal/reread"
	"github.com/moldau/moldau/connect/internal/horizon"
	"github.com/moldau/moldau/connect/sdk"
)

const (
	// witnessesMax is the number of rows that Witnesses keeps. Deleting fewer rows is not taken for a restore.
	witnessesMax = 10
	// witnessInterval is how often an idle source verifies its witnesses. A check costs an API request.
	witnessInterval = 5 * time.Minute
	// witnessesName and problemName are the fields of the horizon.
	witnessesName = "rows"
	problemName   = "problem"
)

// Witness is a row that a source has read. Modified is its modification time in a form that sorts as text.
type Witness struct {
	ID       string `json:"id"`
	Modified string `json:"modified"`
}

// Witnesses holds the newest rows of a source that polls by modification time. A restore gives rows
// their old times again, so polling would not find them. The witnesses are the source's horizon.
type Witnesses struct {
	task     *sdk.Task
	table    string
	horizon  *horizon.Horizon
	rows     []Witness // the newest first
	verified time.Time
	problem  string
	// ServerTime is true if only the server can set a modification time. An older time then proves a restore.
	ServerTime bool
}

// NewWitnesses returns the stored witnesses of a table.
func NewWitnesses(t *sdk.Task, table string) *Witnesses {
	w := &Witnesses{task: t, table: table, horizon: horizon.New(t, table, 0)}
	text, _ := w.horizon.Stored()[witnessesName].(string)
	if json.Unmarshal([]byte(text), &w.rows) != nil {
		w.rows = nil
	}
	w.problem, _ = w.horizon.Stored()[problemName].(string)
	if w.problem != "" {
		t.ReportProblem("restored", w.problem)
	}
	return w
}

// Horizon implements horizon.Source.
func (w *Witnesses) Horizon() *horizon.Horizon { return w.horizon }

// Lookup returns the rows that have the IDs. count also includes the rows that the user may not read.
type Lookup func(ids []string) (found []Witness, count int, err error)

// Admit verifies the witnesses, and then adds the rows that the source has just read. If again is
// true, the source must discard those rows and store an offset at the start of the table.
func (w *Witnesses) Admit(read []Witness, now time.Time, lookup Lookup) (again bool, err error) {
	if len(read) == 0 && now.Sub(w.verified).Abs() < witnessInterval {
		return false, nil
	}
	finding, err := w.verify(lookup)
	if err != nil {
		return false, err
	}
	w.verified = now
	if finding != nil {
		again, w.problem = finding.Decide(w.task.Config)
		w.task.ReportProblem("restored", w.problem)
		w.rows = nil
		w.store()
	}
	if !again {
		w.add(read)
	}
	return again, nil
}

// verify returns the sign of a restore, or nil.
func (w *Witnesses) verify(lookup Lookup) (*reread.Finding, error) {
	if len(w.rows) == 0 {
		return nil, nil
	}
	var ids []string
	for _, row := range w.rows {
		ids = append(ids, row.ID)
	}
	found, count, err := lookup(ids)
	if err != nil {
		return nil, err
	}
	if count == 0 && len(ids) == witnessesMax { // a shorter list has all changes, so only inserts are missing
		return &reread.Finding{Subject: w.table, Evidence: "the rows that were changed last no longer exist"}, nil
	}
	for _, row := range found {
		i := slices.Index(ids, row.ID)
		if i >= 0 && row.Modified != "" && row.Modified < w.rows[i].Modified {
			evidence := fmt.Sprintf("row %s has the time %s instead of %s", row.ID, row.Modified, w.rows[i].Modified)
			return &reread.Finding{Subject: w.table, Evidence: evidence, Proven: w.ServerTime}, nil
		}
	}
	return nil, nil
}

func (w *Witnesses) add(read []Witness) {
	if len(read) == 0 {
		return
	}
	all := slices.Concat(w.rows, read)
	slices.SortFunc(all, func(a, b Witness) int { return cmp.Or(cmp.Compare(b.Modified, a.Modified), cmp.Compare(b.ID, a.ID)) })
	w.rows = nil
	for _, row := range all {
		if len(w.rows) < witnessesMax && !slices.ContainsFunc(w.rows, func(kept Witness) bool { return kept.ID == row.ID }) {
			w.rows = append(w.rows, row)
		}
	}
	w.store()
}

// store makes the worker store the horizon before the next records.
func (w *Witnesses) store() {
	text, _ := json.Marshal(w.rows) // strings
	w.horizon.Set(map[string]any{witnessesName: string(text), problemName: w.problem})
}
