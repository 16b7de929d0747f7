package bigquery

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"math"
	"net/http"
	"strconv"
	"time"

	"github.com/moldau/moldau/connect/internal/connectors/internal/hosted"
	"github.com/moldau/moldau/connect/internal/connectors/internal/tabular"
	"github.com/moldau/moldau/connect/sdk"
)

const (
	// journalRetention is how long BigQuery keeps journal entries. An idle stream expires sooner.
	journalRetention = 7 * 24 * time.Hour
	// finalStep is the step of the entry that records the final position of a stream.
	finalStep = math.MaxInt64
)

// entry is a row of the journal. It announces one append to a stream: if the stream has at least
// Rows rows, the route's position is After, and otherwise Before. Only the last entry of a stream
// matters, because a sink announces an append only when it knows the outcome of the previous append.
type entry struct {
	route, stream string
	step          int64

	Rows   int64            `json:"rows"`
	Before tabular.Position `json:"before"`
	After  tabular.Position `json:"after"`
	// Rejected holds offsets that BigQuery has rejected, and whose dead letters may not be stored yet.
	Rejected []int64 `json:"rejected,omitempty"`
}

// journal is the table in which sinks announce their appends.
type journal struct {
	api     *api
	table   string
	layout  *tabular.Layout
	writer  writer
	created bool
}

func newJournal(a *api, name string) *journal {
	table := a.dataset + "." + name
	text := func(name string) tabular.Column {
		return tabular.Column{Name: name, Kind: tabular.String, Type: "STRING", Required: true}
	}
	columns := []tabular.Column{text("route"), text("stream"), {Name: "step", Kind: tabular.Int, Type: "INTEGER", Required: true}, text("entry")}
	return &journal{api: a, table: table, layout: &tabular.Layout{Columns: columns}, writer: writer{api: a, stream: a.path(table) + defaultStream}}
}

func (j *journal) create(ctx context.Context) error {
	if j.created {
		return nil
	}
	l, err := store{api: j.api}.Describe(ctx, j.table)
	if err == nil && l == nil {
		err = j.api.createTable(ctx, j.table, j.layout, object{
			"description":      "The positions of Moldau's BigQuery sinks. Without them, a sink may write records twice.",
			"timePartitioning": object{"type": "DAY", "expirationMs": strconv.FormatInt(journalRetention.Milliseconds(), 10)},
			"clustering":       object{"fields": []string{"route"}},
		})
		if err == nil {
			l, err = store{api: j.api}.Describe(ctx, j.table)
		}
	}
	if err == nil && l != nil && l.Native.(*resource).ExpirationTime != "" { // from the dataset's default for new tables
		err = j.api.call(ctx, http.MethodPatch, j.api.path(j.table), nil, object{"expirationTime": nil}, new(resource))
	}
	if j.created = err == nil; err != nil {
		return fmt.Errorf("cannot create the journal table %s: %w", j.table, err)
	}
	return nil
}

// write stores entries. Duplicates are harmless.
func (j *journal) write(ctx context.Context, entries []entry) error {
	for len(entries) > 0 {
		var rows []hosted.Message
		for size := 0; len(entries) > 0 && size < requestBytesMax/2; entries = entries[1:] {
			text, _ := json.Marshal(entries[0]) // has only numbers
			row := encodeRow(j.layout, []any{entries[0].route, entries[0].stream, entries[0].step, string(text)})
			rows, size = append(rows, row), size+len(row)
		}
		if err := j.writer.append(ctx, format{layout: j.layout}, appendRequest{rows: rows, offset: noOffset}); err != nil {
			j.created = j.created && !isGone(err)
			return fmt.Errorf("cannot write to the journal table %s: %w", j.table, lagging(err))
		}
	}
	return nil
}

// read returns the last entry of each stream of the routes.
func (j *journal) read(ctx context.Context, routes []string) (entries []entry, err error) {
	rows, err := j.api.query(ctx, "SELECT route, stream, step, entry FROM `"+j.api.project+"."+j.table+"` WHERE route IN UNNEST(@routes) "+
		"QUALIFY ROW_NUMBER() OVER (PARTITION BY route, stream ORDER BY step DESC) = 1", routes)
	if err != nil {
		return nil, fmt.Errorf("cannot read the journal table %s: %w", j.table, err)
	}
	for _, row := range rows {
		if len(row) != len(j.layout.Columns) {
			return nil, sdk.Retriable(errors.New("the journal query returned unexpected columns"))
		}
		e := entry{route: row[0], stream: row[1]}
		if e.step, err = strconv.ParseInt(row[2], 10, 64); err == nil {
			err = json.Unmarshal([]byte(row[3]), &e)
		}
		if err != nil {
			return nil, fmt.Errorf("the journal table %s has an invalid entry: %w", j.table, err)
		}
		entries = append(entries, e)
	}
	return entries, nil
}
