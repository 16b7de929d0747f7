package fakesalesforce

import (
	"crypto/sha256"
	"encoding/json"
	"fmt"
	"maps"
	"math/big"
	"slices"
	"strings"
	"time"

	"github.com/twmb/avro"

	"github.com/moldau/moldau/internal/testkit/fakes"
)

// diffMin is the length from which an update carries a difference instead of the text.
const diffMin = 1000

type event struct {
	topic, schemaID string
	at              time.Time
	// body is encoded on delivery.
	body fakes.Object
}

// Publish publishes an Order__e.
func (s *Server) Publish(values fakes.Row) { s.update(func() { s.publishOrder(values) }) }

func (s *Server) publish(topic string, schema, body fakes.Object) {
	text, _ := json.Marshal(schema) // contains only JSON types
	id := fmt.Sprintf("%.11x", sha256.Sum256(text))
	s.schemas[id] = string(text)
	s.events = append(s.events, event{topic, id, s.now, body})
}

func (s *Server) publishOrder(values fakes.Row) {
	fields := []fakes.Object{{"name": "CreatedDate", "type": "long"}, {"name": "CreatedById", "type": "string"}}
	body := fakes.Object{"CreatedDate": s.now.UnixMilli(), "CreatedById": userID}
	for _, f := range orderFields() {
		if !f.readOnly {
			fields, body[f.name] = append(fields, optional(f.name, f.avroType())), f.avroValue(values[f.name])
		}
	}
	s.publish("/event/Order__e", record("Order__e", fields), body)
}

func record(name string, fields []fakes.Object) fakes.Object {
	return fakes.Object{"type": "record", "name": name, "namespace": "com.sforce.eventbus", "fields": fields}
}

func optional(name string, kind any) fakes.Object {
	return fakes.Object{"name": name, "type": []any{"null", kind}, "default": nil}
}

func (f *field) avroType() string {
	switch f.kind {
	case "date", "datetime", "time":
		return "long"
	case "boolean", "double", "int":
		return f.kind
	}
	return "string"
}

func (f *field) avroValue(text string) any {
	for _, layout := range []string{time.DateOnly, dateTime} {
		if t, err := time.Parse(layout, text); err == nil && f.avroType() == "long" {
			return t.UnixMilli()
		}
	}
	if t, err := time.Parse(dateTime, "1970-01-01T"+text); err == nil && f.kind == "time" {
		return t.UnixMilli()
	}
	if n, ok := f.typed(text).(float64); ok && f.kind == "int" {
		return int32(n)
	}
	return f.typed(text)
}

func headerSchema() fakes.Object {
	list := fakes.Object{"type": "array", "items": "string"}
	changeType := fakes.Object{"type": "enum", "name": "ChangeType", "symbols": strings.Fields("CREATE UPDATE DELETE UNDELETE GAP_CREATE GAP_UPDATE GAP_DELETE GAP_UNDELETE GAP_OVERFLOW SNAPSHOT")}
	types := []any{"string", list, changeType, "string", "string", "int", "long", "long", "string", list, list, list}
	var fields []fakes.Object
	for i, name := range strings.Fields("entityName recordIds changeType changeOrigin transactionKey sequenceNumber commitTimestamp commitNumber commitUser nulledFields diffFields changedFields") {
		fields = append(fields, fakes.Object{"name": name, "type": types[i]})
	}
	return fakes.Object{"name": "ChangeEventHeader", "type": record("ChangeEventHeader", fields)}
}

// bitmaps holds a set of fields, by the position of their compound field. Position 0 is the top level.
type bitmaps map[int]*big.Int

func (b bitmaps) add(parent, position int) {
	if b[parent] == nil {
		b[parent] = new(big.Int)
	}
	b[parent].SetBit(b[parent], position, 1)
}

func (b bitmaps) texts() []any {
	texts := []any{}
	for _, parent := range slices.Sorted(maps.Keys(b)) {
		texts = append(texts, strings.TrimPrefix(fmt.Sprintf("%d-0x%X", parent, b[parent].Bytes()), "0-"))
	}
	return texts
}

func (s *Server) publishChange(changeType string, values fakes.Row, ids []string) {
	if strings.HasPrefix(changeType, "GAP_") {
		values = nil
	}
	if changeType == "GAP_OVERFLOW" {
		ids = []string{"000000000000000AAA"}
	}
	fields, body, parts := []fakes.Object{headerSchema()}, fakes.Object{}, map[string][]fakes.Object{}
	changed, nulled, diffs := bitmaps{}, bitmaps{}, bitmaps{}
	for _, f := range s.fields {
		if f.readOnly || f.kind == "base64" {
			continue
		}
		text, given := values[f.name]
		parent, position := 0, len(fields)
		if f.compound == "" {
			fields, body[f.name] = append(fields, optional(f.name, f.avroType())), f.avroValue(text)
		} else {
			if parts[f.compound] == nil { // components are adjacent
				fields, body[f.compound] = append(fields, nil), fakes.Object{}
			}
			parent, position = len(fields)-1, len(parts[f.compound])
			parts[f.compound] = append(parts[f.compound], optional(f.part, f.avroType()))
			fields[parent], body[f.compound].(fakes.Object)[f.part] = optional(f.compound, record(f.compound, parts[f.compound])), f.avroValue(text)
		}
		if !given || changeType != "UPDATE" {
			continue
		}
		if changed.add(parent, position); text == "" {
			nulled.add(parent, position)
		} else if len(text) >= diffMin && parent == 0 {
			diffs.add(parent, position)
			body[f.name] = fmt.Sprintf("--- \n+++ %x\n@@ -1,1 +1,1 @@\n", sha256.Sum256([]byte(text)))
		}
	}
	body["ChangeEventHeader"] = fakes.Object{
		"entityName": "Contact", "recordIds": ids, "changeType": changeType, "changeOrigin": "", "transactionKey": fmt.Sprint(len(s.events)), "sequenceNumber": int32(1),
		"commitTimestamp": s.now.UnixMilli(), "commitNumber": int64(len(s.events)), "commitUser": userID,
		"nulledFields": nulled.texts(), "diffFields": diffs.texts(), "changedFields": changed.texts(),
	}
	s.publish("/data/ContactChangeEvent", record("ContactChangeEvent", fields), body)
}

// encode returns the payload of an event. parsed caches the schemas.
func (s *Server) encode(e event, parsed map[string]*avro.Schema) []byte {
	if parsed[e.schemaID] == nil {
		parsed[e.schemaID] = avro.MustParse(s.schemas[e.schemaID])
	}
	payload, err := parsed[e.schemaID].Encode(e.body)
	if err != nil {
		panic(err)
	}
	return payload
}
