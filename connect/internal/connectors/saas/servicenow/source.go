package servicenow

import (
	"cmp"
	"context"
	"encoding/json"
	"fmt"
	"net/url"
	"slices"
	"strconv"
	"strings"
	"time"

	"github.com/moldau/moldau/connect/internal/connectors/internal/hosted"
	"github.com/moldau/moldau/connect/sdk"
)

// position is a place in the order of the rows. time has the layout time.DateTime, which sorts as
// text. Without an id, the position precedes all rows of its second.
type position struct{ time, id string }

// source polls a table.
type source struct {
	*sdk.Task
	*hosted.Witnesses
	table     *table
	field     string
	partition map[string]any
	position

	// end is the exclusive upper limit of the current pass through the table. It is empty between passes.
	end string
	// hidden is the number of rows after the position that ACLs are known to hide. total is the
	// number of matching rows in the last response.
	hidden, total int64

	synchronized, zoneVerified, caughtUp bool
	schema, keySchema                    *sdk.Schema
}

func openSource(_ context.Context, t *sdk.Task) (sdk.SourceTask, error) {
	name := t.Config.Text(tableKey)
	s := &source{Task: t, table: newTable(t.Config, t.Now), field: t.Config.Text(timestampKey), partition: map[string]any{"table": name}}
	s.keySchema = &sdk.Schema{Type: sdk.Object, Name: "servicenow." + name + ".Key", Fields: []sdk.Field{{Name: "sys_id", Schema: sdk.Required(sdk.String)}}}
	s.Witnesses = hosted.NewWitnesses(t, name)
	return s, s.seek(t.Offset(s.partition))
}

// seek moves to the position of an offset, or to the configured start if offset is nil.
func (s *source) seek(offset row) error {
	start := s.Config.Text(sinceKey)
	if offset != nil {
		start = offset.text("time")
	}
	since, err := hosted.ParseSince(start)
	if err != nil {
		return fmt.Errorf("the stored offset is invalid: time %w", err)
	}
	s.position, s.end, s.hidden = position{id: offset.text("sys_id")}, "", 0
	if !since.IsZero() {
		s.time = since.Format(time.DateTime)
	}
	return nil
}

func (s *source) Poll(ctx context.Context) (records []sdk.Record, err error) {
	if s.caughtUp && !s.Sleep(ctx, time.Duration(s.Config.Number(intervalKey))*time.Second) {
		return nil, nil
	}
	s.caughtUp = false
	err = retry(ctx, s.Task, func() (err error) {
		records, err = s.read(ctx)
		return err
	})
	if err != nil && ctx.Err() != nil {
		return nil, nil
	}
	return records, err
}

func (s *source) read(ctx context.Context) ([]sdk.Record, error) {
	if !s.synchronized { // any response sets the clock
		if _, _, err := s.table.find(ctx, "-1"); err != nil {
			return nil, err
		}
		s.synchronized = true
	}
	if s.end == "" {
		s.end = s.table.clock.Now().Add(-s.Config.Millis(delayKey)).Format(time.DateTime)
	}
	rows, total, err := s.table.list(ctx, s.query())
	if err != nil {
		return nil, err
	}
	if s.hidden > 0 && total != s.total { // rows have moved, so a visible row may precede this page
		s.hidden, s.total = max(0, s.hidden-max(s.total-total, total-s.total)), total
		return nil, nil
	}
	if err := s.verify(ctx, rows); err != nil {
		return nil, err
	}
	again, err := s.Admit(s.witnessesOf(rows), s.table.clock.Now(), func(ids []string) ([]hosted.Witness, int, error) { return s.lookup(ctx, ids) })
	if err != nil {
		return nil, err
	}
	if again {
		return []sdk.Record{{SourcePartition: s.partition}}, s.seek(nil)
	}
	records := make([]sdk.Record, len(rows))
	for i, r := range rows {
		s.position = position{r.text(s.field), r.text("sys_id")}
		records[i] = s.record(r)
	}
	// A short page does not prove that ACLs hide the rest, because an instance may lower the limit.
	s.hidden, s.total = s.hidden+cmp.Or(int64(len(rows)), s.Config.Number(pageRowsKey)), total
	if s.caughtUp = s.hidden >= total; s.caughtUp {
		if total > int64(len(rows)) && s.zoneVerified { // the next pass need not page through the same hidden rows
			s.position = position{time: s.end}
		}
		s.end = ""
	}
	if s.caughtUp || len(rows) > 0 {
		s.hidden = 0
	}
	return records, nil
}

func (s *source) witnessesOf(rows []row) (out []hosted.Witness) {
	for _, r := range rows {
		out = append(out, hosted.Witness{ID: r.text("sys_id"), Modified: r.text(s.field)})
	}
	return out
}

// lookup is a hosted.Lookup. It ignores the configured query, which a row may no longer match.
func (s *source) lookup(ctx context.Context, ids []string) ([]hosted.Witness, int, error) {
	var conditions []string
	for _, id := range ids {
		conditions = append(conditions, "sys_id="+escape(id))
	}
	rows, total, err := s.table.list(ctx, url.Values{
		"sysparm_query": {strings.Join(conditions, "^OR")}, "sysparm_fields": {"sys_id," + s.field}, "sysparm_limit": {strconv.Itoa(len(ids))},
	})
	return s.witnessesOf(rows), int(total), err
}

func (s *source) query() url.Values {
	conditions := []string{s.field + "<" + s.end}
	if s.time != "" {
		conditions = append(conditions, s.field+">="+s.time)
	}
	if s.id != "" { // ^OR binds more tightly than ^
		conditions = append(conditions, s.field+">"+s.time+"^ORsys_id>"+escape(s.id))
	}
	if filter := s.Config.Text(queryKey); filter != "" {
		conditions = append(conditions, strings.TrimPrefix(filter, "^"))
	}
	query := url.Values{
		"sysparm_query": {strings.Join(append(conditions, "ORDERBY"+s.field, "ORDERBYsys_id"), "^")},
		"sysparm_limit": {s.Config.Text(pageRowsKey)}, "sysparm_offset": {strconv.FormatInt(s.hidden, 10)},
	}
	if fields := s.Config.List(fieldsKey); fields != nil {
		query.Set("sysparm_fields", strings.Join(append(fields, "sys_id", s.field), ","))
	}
	return query
}

// verify checks that ServiceNow has applied the query, because it ignores invalid conditions.
func (s *source) verify(ctx context.Context, rows []row) error {
	if len(rows) > 0 && !s.zoneVerified {
		if err := s.verifyZone(ctx, rows[0]); err != nil {
			return err
		}
	}
	last := s.position
	for _, r := range rows {
		at := position{r.text(s.field), r.text("sys_id")}
		if _, err := time.Parse(time.DateTime, at.time); err != nil || at.id == "" {
			return fmt.Errorf("a row has no sys_id or no time in %s: grant access to both fields, or change %s", s.field, timestampKey)
		}
		if at.time < last.time || at.time >= s.end || at == s.position {
			return fmt.Errorf("row %s does not match the query or its order: check that the user may query by %s and sys_id", at.id, s.field)
		}
		last = at
	}
	return nil
}

// verifyZone checks that ServiceNow reads the times in a query as UTC. Otherwise, rows would be missed.
func (s *source) verifyZone(ctx context.Context, r row) error {
	id, modified := r.text("sys_id"), r.text(s.field)
	_, matches, err := s.table.find(ctx, id, s.field+"="+modified)
	if s.zoneVerified = matches; matches || err != nil {
		return err
	}
	current, _, err := s.table.find(ctx, id)
	switch {
	case err != nil:
		return err
	case current.text(s.field) != modified:
		return sdk.Retriable(fmt.Errorf("row %s has changed during the check of the time zone", id))
	}
	return fmt.Errorf("the instance does not compare %s in UTC: set the user's time zone to UTC", s.field)
}

func (s *source) record(r row) sdk.Record {
	names := sdk.SortedKeys(r)
	if s.schema == nil || !slices.EqualFunc(names, s.schema.Fields, func(name string, f sdk.Field) bool { return name == f.Name }) {
		s.schema = &sdk.Schema{Type: sdk.Object, Name: "servicenow." + s.Config.Text(tableKey) + ".Value"}
		for _, name := range names {
			s.schema.Fields = append(s.schema.Fields, sdk.Field{Name: name, Schema: sdk.Optional(sdk.String)})
		}
	}
	value := sdk.NewStruct(s.schema)
	for i, name := range names {
		switch v := r[name].(type) {
		case nil, string:
			value.Values[i] = v
		default:
			text, _ := json.Marshal(v) // v was decoded from JSON
			value.Values[i] = string(text)
		}
	}
	return sdk.Record{
		Topic: s.Config.Text(topicKey), Partition: -1, Value: sdk.Data{Schema: s.schema, Value: value},
		Key:             sdk.Data{Schema: s.keySchema, Value: sdk.NewStruct(s.keySchema).Set("sys_id", s.id)},
		SourcePartition: s.partition, SourceOffset: map[string]any{"time": s.time, "sys_id": s.id},
	}
}

func (s *source) AtEnd(context.Context) (bool, error) { return s.caughtUp, nil }

func (s *source) Commit(context.Context, map[string]map[string]any) error { return nil }

func (s *source) Close() error {
	s.table.client.Close()
	return nil
}
