package salesforce

import (
	"context"
	"fmt"
	"net/http"
	"strings"
	"time"

	"github.com/moldau/moldau/connect/internal/connectors/internal/hosted"
	"github.com/moldau/moldau/connect/sdk"
)

// bulkSource reads the rows whose modification times are in consecutive intervals.
type bulkSource struct {
	*sdk.Task
	*hosted.Witnesses
	api       *session
	partition map[string]any
	// The current interval includes from and excludes to. from is zero for the first interval, and
	// to is zero between two intervals.
	from, to time.Time
	resume   cursor
	scan     *scan
	caughtUp bool

	modified string       // the field with the modification time
	page     []sdk.Record // the records of the scan that wait for the check of the witnesses
	done     bool         // page is the last page of the scan
}

func checkBulk(ctx context.Context, c *sdk.Config) []sdk.Problem {
	return inspect(ctx, c, func(s *session) []sdk.Problem {
		o, err := s.describe(ctx, c.Text(objectKey))
		if err == nil {
			_, err = modificationField(o)
		}
		return problem(objectKey, err)
	})
}

func modificationField(o *object) (string, error) {
	for _, name := range []string{"SystemModstamp", "LastModifiedDate", "CreatedDate"} {
		if o.field(name) != nil {
			return name, nil
		}
	}
	return "", fmt.Errorf("cannot poll %s: it has no field SystemModstamp, LastModifiedDate or CreatedDate", o.Name)
}

func openBulk(_ context.Context, t *sdk.Task) (sdk.SourceTask, error) {
	s := &bulkSource{Task: t, api: newSession(t.Config, t.Now), partition: map[string]any{"object": t.Config.Text(objectKey)}}
	s.Witnesses = hosted.NewWitnesses(t, t.Config.Text(objectKey))
	s.ServerTime = true
	offset := t.Offset(s.partition)
	var err error
	if s.from, err = hosted.ParseSince(textOf(offset["from"])); err == nil {
		s.to, err = hosted.ParseSince(textOf(offset["to"]))
	}
	if err != nil {
		return nil, fmt.Errorf("the stored offset is invalid: from and to %w", err)
	}
	s.resume = readCursor(offset)
	return s, nil
}

func (s *bulkSource) offset(c cursor) map[string]any {
	offset := map[string]any{}
	if !s.from.IsZero() {
		offset["from"] = s.from.Format(time.RFC3339)
	}
	if !s.to.IsZero() {
		offset["to"] = s.to.Format(time.RFC3339)
	}
	return c.addTo(offset)
}

func (s *bulkSource) Poll(ctx context.Context) ([]sdk.Record, error) {
	if s.caughtUp && !s.Sleep(ctx, s.Config.Millis(intervalKey)) {
		return nil, nil
	}
	s.caughtUp = false
	return poll(ctx, s.Task, s.read)
}

func (s *bulkSource) read(ctx context.Context) ([]sdk.Record, error) {
	if s.scan == nil {
		if err := s.begin(ctx); err != nil || s.caughtUp {
			return nil, err
		}
	}
	var err error
	if len(s.page) == 0 && !s.done {
		s.page, s.done, err = s.scan.next(ctx)
	}
	if err != nil {
		s.page, s.done = nil, false
	}
	if len(s.page) == 0 && !s.done {
		return nil, err
	}
	again, err := s.Admit(s.witnessesOf(s.page), s.api.clock.Now(), func(ids []string) ([]hosted.Witness, int, error) { return s.lookup(ctx, ids) })
	if err != nil {
		return nil, err
	}
	records, done := s.page, s.done
	s.page, s.done = nil, false
	if again {
		s.from, s.to, s.scan = time.Time{}, time.Time{}, nil
		return conclude(nil, s.partition, nil), nil
	}
	at := s.scan.cursor
	if done {
		s.from, s.to, s.scan, s.caughtUp, at = s.to, time.Time{}, nil, true, cursor{}
	}
	return conclude(records, s.partition, s.offset(at)), nil
}

func (s *bulkSource) witnessesOf(records []sdk.Record) (out []hosted.Witness) {
	for i := range records {
		row := records[i].Value.Value.(*sdk.Struct)
		modified, ok := row.Get(s.modified).(time.Time)
		if ok && textOf(row.Get("Id")) != "" {
			out = append(out, hosted.Witness{ID: textOf(row.Get("Id")), Modified: modified.Format(time.DateTime)})
		}
	}
	return out
}

// lookup is a hosted.Lookup. It also finds the records in the recycle bin.
func (s *bulkSource) lookup(ctx context.Context, ids []string) ([]hosted.Witness, int, error) {
	o := s.scan.object
	query := fmt.Sprintf("SELECT Id,%s FROM %s WHERE Id IN ('%s')", s.modified, o.Name, strings.Join(ids, "','"))
	var page queryPage
	err := s.api.call(ctx, http.MethodGet, restQuery(query), nil, &page)
	if err != nil {
		return nil, 0, fmt.Errorf("cannot query %s: %w", o.Name, err)
	}
	var records []sdk.Record
	for _, values := range page.Records {
		delete(values, "attributes")
		records = append(records, o.record(s.Config, values, o.Name, updated))
	}
	return s.witnessesOf(records), len(records), nil
}

// begin prepares the scan of the next interval. It reads the description again, to find new fields.
func (s *bulkSource) begin(ctx context.Context) error {
	o, err := s.api.describe(ctx, s.Config.Text(objectKey))
	if err != nil {
		return err
	}
	modified, err := modificationField(o)
	if err != nil {
		return err
	}
	s.modified = modified
	from, to := s.from, s.to
	if from.IsZero() {
		from, _ = hosted.ParseSince(s.Config.Text(sinceKey)) // already validated
	}
	if to.IsZero() {
		to = s.api.clock.Now().Add(-s.Config.Millis(delayKey)).Truncate(time.Second)
	}
	if s.caughtUp = !from.Before(to); s.caughtUp {
		s.to, s.resume = time.Time{}, cursor{}
		return nil
	}
	conditions := []string{modified + " < " + to.Format(time.RFC3339)}
	if !from.IsZero() {
		conditions = append(conditions, modified+" >= "+from.Format(time.RFC3339))
	}
	s.scan = &scan{task: s.Task, api: s.api, object: o, objectType: o.Name, conditions: conditions, initial: s.from.IsZero(), offset: s.offset, cursor: s.resume}
	s.to, s.resume = to, cursor{}
	return nil
}

func (s *bulkSource) AtEnd(context.Context) (bool, error) { return s.caughtUp, nil }

func (s *bulkSource) Commit(context.Context, map[string]map[string]any) error { return nil }

func (s *bulkSource) Close() error {
	s.api.close()
	return nil
}
