package servicenow

import (
	"cmp"
	"context"
	"crypto/sha256"
	"errors"
	"fmt"
	"net/http"
	"net/url"
	"regexp"
	"slices"
	"strings"
	"sync"
	"time"

	"github.com/moldau/moldau/connect/internal/connectors/internal/hosted"
	"github.com/moldau/moldau/connect/internal/connectors/internal/tabular"
	"github.com/moldau/moldau/connect/sdk"
)

// truncatedMin is the length from which a stored prefix of a value counts as truncated. A shorter
// prefix may be a normalized number or date.
const truncatedMin = 32

const inFlightKey = "max.in.flight.requests"

// invalid is an error that the record causes.
type invalid struct{ error }

// sink writes one record with each request.
type sink struct {
	*sdk.Task
	table   *table
	ignored []string
	validID *regexp.Regexp

	// idle holds the sessions that no Put uses, the most recent one last.
	mu   sync.Mutex
	idle []*table
}

// writer is the state of one Put.
type writer struct {
	*sink
	table *table
}

// PutsMax implements sdk.Concurrent.
func (s *sink) PutsMax() int { return int(s.Config.Number(inFlightKey)) }

func (s *sink) takeSession() *table {
	s.mu.Lock()
	defer s.mu.Unlock()
	if len(s.idle) == 0 {
		return s.table.newSession()
	}
	last := s.idle[len(s.idle)-1]
	s.idle = s.idle[:len(s.idle)-1]
	return last
}

func (s *sink) returnSession(t *table) {
	s.mu.Lock()
	defer s.mu.Unlock()
	s.idle = append(s.idle, t)
}

func copyOf(c *sdk.Config, _ string) sdk.Copy {
	return sdk.Copy{Mode: sdk.Upserts, Name: "the table " + c.Text(tableKey)}
}

func openSink(_ context.Context, t *sdk.Task) (sdk.SinkTask, error) {
	return &sink{Task: t, table: newTable(t.Config, t.Now), ignored: t.Config.List(ignoreKey), validID: regexp.MustCompile(`^\w[\w.-]{0,31}$`)}, nil
}

func (s *sink) Put(ctx context.Context, records []sdk.Record) error {
	w := writer{s, s.takeSession()}
	defer s.returnSession(w.table)
	for i, r := range records {
		err := retry(ctx, s.Task, func() error { return w.write(ctx, r) })
		if e := hosted.AsError(err); e.Status == http.StatusForbidden && (strings.Contains(e.Message, "Data Policy") || strings.Contains(e.Message, "Business Rule") || strings.Contains(e.Message, "Error during")) {
			err = invalid{err} // an ACL, by contrast, may apply to all records
		}
		if _, ok := errors.AsType[invalid](err); ok {
			err = s.Reject(ctx, r, err)
		}
		if err != nil {
			return sdk.Partly(i, err)
		}
	}
	return nil
}

func (s writer) write(ctx context.Context, r sdk.Record) error {
	id, fields, err := s.parse(r)
	switch {
	case err != nil:
		return invalid{err}
	case fields == nil:
		return s.remove(ctx, id)
	}
	var stored row
	if id == "" {
		digest := sha256.Sum256(fmt.Appendf(nil, "%q %q %d %d %d", s.Connector, r.From.Topic, r.From.Partition, r.Offset, r.Time.UnixMilli()))
		stored, err = s.insert(ctx, fmt.Sprintf("%x", digest[:16]), fields)
	} else if _, err = s.table.do(ctx, http.MethodPatch, id, url.Values{}, fields, &stored); missing(err) {
		if err = s.checkAbsent(ctx, id); err == nil {
			stored, err = s.insert(ctx, id, fields)
		}
	}
	if err != nil {
		return err
	}
	return compare(fields, stored)
}

// missing reports whether the Table API, and not a proxy, has reported a row as missing.
func missing(err error) bool {
	e := hosted.AsError(err)
	return e.Status == http.StatusNotFound && e.Code != ""
}

// checkAbsent distinguishes a missing row from a row that ACLs hide.
func (s writer) checkAbsent(ctx context.Context, id string) error {
	_, exists, err := s.table.find(ctx, id)
	if exists {
		return invalid{fmt.Errorf("an ACL denies access to row %s", id)}
	}
	return err
}

// insert creates a row, unless an earlier attempt has created it.
func (s writer) insert(ctx context.Context, id string, fields map[string]string) (stored row, err error) {
	fields["sys_id"] = id
	_, err = s.table.do(ctx, http.MethodPost, "", url.Values{}, fields, &stored)
	if e := hosted.AsError(err); e.Code != "" && (e.Status == http.StatusForbidden || e.Status == http.StatusBadRequest) {
		if found, _, findErr := s.table.find(ctx, id); found != nil || findErr != nil {
			return found, findErr
		}
	}
	if err == nil && stored.text("sys_id") != id {
		return nil, errors.New("the instance did not keep the sys_id of a new row: allow the user to read and write that field")
	}
	return stored, err
}

func (s writer) remove(ctx context.Context, id string) error {
	_, err := s.table.do(ctx, http.MethodDelete, id, url.Values{}, nil, nil)
	if missing(err) {
		return s.checkAbsent(ctx, id)
	}
	return err
}

// compare reports the values that ServiceNow has dropped, truncated or misread, which it does without
// an error.
func compare(sent map[string]string, stored row) error {
	if stored.text("sys_id") == "" {
		return errors.New("the response has no row: allow the user to read the table")
	}
	for _, name := range sdk.SortedKeys(sent) {
		value, exists := stored[name]
		text, _ := value.(string)
		switch want := strings.TrimSpace(sent[name]); {
		case !exists && want != "":
			return invalid{fmt.Errorf("row %s was written without %s: create the field, grant access to it, or list it in %s", stored["sys_id"], name, ignoreKey)}
		case len(text) >= truncatedMin && len(text) < len(want) && strings.HasPrefix(want, text):
			return invalid{fmt.Errorf("row %s was written with a truncated %s: raise the field's maximum length", stored["sys_id"], name)}
		case strings.HasPrefix(name, "sys_"): // the instance maintains these fields
		case isNumberLost(want, value):
			const format = "row %s was written without the number in %s: a date or a time needs a unit, " +
				"so use the transform TimestampConverter, or list the field in %s"
			return invalid{fmt.Errorf(format, stored["sys_id"], name, ignoreKey)}
		case misread(want, text):
			return invalid{fmt.Errorf("row %s was written with a wrong time in %s: convert ISO 8601 text with the transform TimestampConverter", stored["sys_id"], name)}
		}
	}
	return nil
}

// isNumberLost reports whether a number was stored as nothing or as a date. The user usually may not read the types of
// the fields, so the stored value is the only evidence.
func isNumberLost(sent string, stored any) bool {
	_, notNumber := sdk.ParseDecimal(sent)
	text, isText := stored.(string)
	if notNumber != nil || !isText {
		return false
	}
	day, _, _ := strings.Cut(text, " ")
	_, notDate := time.Parse(time.DateOnly, day)
	return text == "" || notDate == nil
}

// misread reports whether a timestamp in ISO 8601 format was stored as neither the same text, nor the
// same time, nor its date. A date/time field expects the layout time.DateTime.
func misread(sent, stored string) bool {
	t, err := time.Parse(time.RFC3339, sent)
	return err == nil && stored != sent && stored != t.UTC().Format(time.DateTime) && stored != t.Format(time.DateOnly)
}

// parse returns the sys_id of a record, if it has one, and its fields. fields is nil for a tombstone.
func (s *sink) parse(r sdk.Record) (id string, fields map[string]string, err error) {
	key := sdk.Plain(r.Key.Value)
	if text, ok := key.(string); ok && strings.HasPrefix(strings.TrimSpace(text), "{") {
		key, _ = sdk.ParseJSON([]byte(text)) // any other text is not a sys_id
	}
	keys, _ := key.(map[string]any)
	values, isObject := sdk.Plain(r.Value.Value).(map[string]any)
	for _, candidate := range []any{keys["sysId"], keys["sys_id"], values["sys_id"]} {
		if candidate != nil {
			id = cmp.Or(id, fmt.Sprint(candidate))
		}
	}
	switch {
	case id != "" && !s.validID.MatchString(id):
		return "", nil, errors.New("the sys_id must have at most 32 letters and digits")
	case r.Value.Value == nil && id == "":
		return "", nil, errors.New("a tombstone requires a key with the field sysId or sys_id")
	case r.Value.Value == nil:
		return id, nil, nil
	case !isObject:
		return "", nil, errors.New("the value must be a struct or a JSON object: check value.converter")
	}
	fields = map[string]string{}
	for _, name := range sdk.SortedKeys(values) {
		if name == "sys_id" || slices.Contains(s.ignored, name) || tabular.IsUnavailable(values[name]) {
			continue
		}
		data := sdk.Data{Value: values[name]}
		if schema := r.Value.Schema; schema != nil && schema.Field(name) >= 0 {
			data.Schema = schema.Fields[schema.Field(name)].Schema
		}
		if fields[name], err = s.format(data); err != nil {
			return "", nil, fmt.Errorf("invalid value for %s: %w", name, err)
		}
	}
	return id, fields, nil
}

// format returns the text that the Table API expects for a value. An empty text clears a field.
func (s *sink) format(d sdk.Data) (string, error) {
	if d.Schema != nil && d.Value != nil {
		if kind, _ := tabular.KindOf(d.Schema); kind == tabular.Date || kind == tabular.Time || kind == tabular.Timestamp {
			return s.formatTime(kind, d)
		}
	}
	switch v := d.Value.(type) {
	case nil:
		return "", nil
	case string:
		return v, nil
	case time.Time:
		return s.formatTime(tabular.Timestamp, d)
	case map[string]any:
		if id, ok := v["value"].(string); ok && len(v) == 2 && v["link"] != nil { // a reference
			return id, nil
		}
	}
	text, err := sdk.JSON{TimesAsText: true}.Append(nil, sdk.Data{Value: d.Value})
	return strings.Trim(string(text), `"`), err
}

// formatTime formats a value of Connect's or Debezium's temporal types. ServiceNow stores whole seconds,
// and stores a time of day as a time on 1 January 1970.
func (s *sink) formatTime(kind tabular.Kind, d sdk.Data) (string, error) {
	const nanoDigits = 9
	value, err := (&tabular.Column{Kind: kind, Scale: nanoDigits}).Convert(d)
	t, _ := value.(time.Time)
	if sinceMidnight, ok := value.(time.Duration); ok {
		t = time.Unix(0, 0).UTC().Add(sinceMidnight)
	}
	if t.Nanosecond() != 0 && !s.Config.Bool(roundingKey) {
		return "", fmt.Errorf("ServiceNow stores whole seconds: set %s=true to drop the fraction", roundingKey)
	}
	if kind == tabular.Date {
		return t.Format(time.DateOnly), err
	}
	return t.Format(time.DateTime), err
}

func (s *sink) Flush(context.Context) (map[sdk.TopicPartition]int64, error) { return nil, nil }

func (s *sink) Close() error {
	s.table.client.Close()
	return nil
}
