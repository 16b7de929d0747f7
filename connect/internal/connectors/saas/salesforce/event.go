package salesforce

import (
	"context"
	"encoding/base64"
	"encoding/binary"
	"fmt"
	"maps"
	"net/http"
	"path"
	"slices"
	"strconv"
	"strings"
	"time"

	"github.com/moldau/moldau/connect/internal/connectors/internal/hosted"
	"github.com/moldau/moldau/connect/sdk"
)

// retrieveMax is the number of records that one request retrieves. Salesforce allows 2,000.
const retrieveMax = 200

// changeFields returns the fields that change events have in addition to the fields of the object.
func changeFields() []sdk.Field {
	header := &sdk.Schema{Type: sdk.Object, Name: headerField, Optional: true}
	add := func(schema *sdk.Schema, names ...string) {
		for _, name := range names {
			header.Fields = append(header.Fields, sdk.Field{Name: name, Schema: schema})
		}
	}
	add(sdk.Optional(sdk.String), "entityName", "changeType", "changeOrigin", "transactionKey", "commitUser")
	add(sdk.Optional(sdk.Int64), "sequenceNumber", "commitTimestamp", "commitNumber")
	add(&sdk.Schema{Type: sdk.Array, Optional: true, Elem: sdk.Required(sdk.String)}, "recordIds", "changedFields", "nulledFields")
	return []sdk.Field{{Name: replayField, Schema: sdk.Optional(sdk.String)}, {Name: headerField, Schema: header}}
}

func changeEventName(object string) string {
	if name, custom := strings.CutSuffix(object, "__c"); custom {
		return name + "__ChangeEvent"
	}
	return object + "ChangeEvent"
}

// replayText returns a replay ID as the number that the Streaming API shows, if it has that form.
func replayText(id []byte) string {
	if len(id) == 8 {
		return strconv.FormatUint(binary.BigEndian.Uint64(id), 10)
	}
	return base64.StdEncoding.EncodeToString(id)
}

// decodeEvent returns the fields of an event. A new schema causes the object to be described again.
func (s *eventSource) decodeEvent(ctx context.Context, event hosted.Message) (*format, map[string]any, error) {
	id := event.Text(eventSchemaID)
	if s.formats[id] == nil {
		schema, err := s.api.eventSchema(ctx, id)
		if err != nil {
			return nil, nil, fmt.Errorf("cannot read event schema %s: %w", id, err)
		}
		s.formats[id] = &format{schema: schema, root: schema.Root().ExpandReferences(), objects: map[string]*object{}}
	}
	f := s.formats[id]
	var body map[string]any
	if _, err := f.schema.Decode(event.Get(eventPayload), &body); err != nil {
		return nil, nil, fmt.Errorf("cannot decode an event with schema %s: %w", id, err)
	}
	return f, body, nil
}

// convert returns the records of an event, and advances the position past the event.
func (s *eventSource) convert(ctx context.Context, consumed hosted.Message, at *position) (records []sdk.Record, err error) {
	event, before := consumed.Get(consumerEvent), at.offset(cursor{})
	f, body, err := s.decodeEvent(ctx, event)
	if err != nil {
		return nil, err
	}
	header, isChange := body[headerField].(map[string]any)
	name, extra, when := f.root.Name, changeFields(), body["CreatedDate"]
	if isChange {
		name, when = textOf(header["entityName"]), header["commitTimestamp"]
	} else if extra = extra[:1]; !strings.HasSuffix(s.topic, "__chn") {
		name = path.Base(s.topic)
	}
	at.replay = consumed.Get(consumerReplayID)
	millis, timed := when.(int64)
	if timed && millis < at.since {
		return nil, nil
	}
	at.since = 0
	if f.objects[name] == nil {
		if f.objects[name], err = s.api.describe(ctx, name, extra...); err != nil {
			return nil, err
		}
	}
	o := f.objects[name]
	body[replayField] = replayText(at.replay)
	if !isChange {
		if o.field("EventUuid") != nil && body["EventUuid"] == nil {
			body["EventUuid"] = event.Text(eventID)
		}
		records = []sdk.Record{o.record(s.Config, body, o.Name, created)}
	} else if records, err = s.changes(ctx, f, o, body, at); err != nil {
		return nil, err
	}
	for i := range records { // one event may have several records
		records[i].SourceOffset = before
	}
	if records = s.withTombstones(records, before); len(records) > 0 {
		records[len(records)-1].SourceOffset = at.offset(cursor{})
	}
	if timed {
		s.SetGauge(sdk.SourceLag, max(0, s.api.clock.Now().Sub(time.UnixMilli(millis)).Seconds()))
	}
	return records, nil
}

// changes returns one record for each record ID of a change event. If the event does not identify
// the records, changes schedules a scan of the object.
func (s *eventSource) changes(ctx context.Context, f *format, o *object, body map[string]any, at *position) (records []sdk.Record, err error) {
	header := body[headerField].(map[string]any)
	ids, kind := textsOf(header["recordIds"]), textOf(header["changeType"])
	if kind == "GAP_OVERFLOW" || slices.ContainsFunc(ids, func(id string) bool { return strings.HasSuffix(id, "*") }) {
		s.Logger.Warn("Salesforce has omitted change events; copying the object again", "object", o.Name)
		if at.resync = true; !slices.Contains(at.pending, o.Name) {
			at.pending = append(slices.Clone(at.pending), o.Name)
		}
		return nil, nil
	}
	values, diffs, err := f.flatten(o, body)
	if err != nil {
		return nil, err
	}
	eventType, reread, isPartial := updated, diffs, false
	switch strings.TrimPrefix(kind, "GAP_") {
	case "CREATE", "UNDELETE":
		eventType = created
	case "DELETE":
		eventType = deleted
	}
	switch {
	case eventType != deleted && strings.HasPrefix(kind, "GAP_"):
		reread = o.columns()
	case eventType == updated && s.Config.Bool(fullRecordKey):
		reread = lacking(o, values, diffs)
	case eventType == updated:
		isPartial = true
	}
	current, err := s.api.retrieve(ctx, o, ids, reread)
	if err != nil {
		return nil, err
	}
	for i, id := range ids {
		own := maps.Clone(values)
		for _, name := range reread {
			own[name] = current[i][name]
		}
		own["Id"] = id
		r := o.record(s.Config, own, changeEventName(o.Name), eventType)
		if isPartial {
			r.Headers = append(r.Headers, sdk.Header{Name: sdk.PartialHeader})
		}
		if len(reread) > 0 && current[i] == nil {
			s.Skip(r, "the event has no values for "+id+", and that record is deleted or not visible to the user")
			continue
		}
		records = append(records, r)
	}
	return records, nil
}

// lacking returns the fields whose values an update does not have. The others keep the values of their time.
func lacking(o *object, values map[string]any, diffs []string) []string {
	header := values[headerField].(*sdk.Struct)
	known := slices.Concat(textsOf(header.Get("changedFields")), textsOf(header.Get("nulledFields")))
	isKnown := func(name string) bool { return slices.Contains(known, name) && !slices.Contains(diffs, name) }
	return slices.DeleteFunc(slices.Clone(o.columns()), isKnown)
}

// retrieve returns the current values of fields for each ID, or nil for a record that does not exist.
func (s *session) retrieve(ctx context.Context, o *object, ids, fields []string) (rows []map[string]any, err error) {
	if len(fields) == 0 {
		return nil, nil
	}
	for chunk := range slices.Chunk(ids, retrieveMax) {
		var found []map[string]any
		if err := s.call(ctx, http.MethodPost, "composite/sobjects/"+o.Name, map[string]any{"ids": chunk, "fields": fields}, &found); err != nil {
			return nil, fmt.Errorf("cannot read the records of a change event: %w", err)
		}
		if len(found) != len(chunk) {
			return nil, sdk.Retriable(fmt.Errorf("requested %d records of %s, but received %d", len(chunk), o.Name, len(found)))
		}
		rows = append(rows, found...)
	}
	return rows, nil
}

func textsOf(value any) (texts []string) {
	list, _ := value.([]any)
	for _, element := range list {
		texts = append(texts, textOf(element))
	}
	return texts
}
