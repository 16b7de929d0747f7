package outline

import (
	"fmt"
	"strings"
	"testing"
	"time"

	"github.com/moldau/moldau/serde"
	"github.com/moldau/moldau/serde/schema"
)

func parse(t *testing.T, text string) schema.Schema {
	t.Helper()
	kind := schema.JSON
	if strings.HasPrefix(text, "syntax") {
		kind = schema.Protobuf
	} else if strings.Contains(text, `"record"`) {
		kind = schema.Avro
	}
	s, err := schema.ParseStored(kind, text)
	if err != nil {
		t.Fatalf("%v: %s", err, text)
	}
	return s
}

// checkedSample returns the sample of a schema, which the schema's codec must accept.
func checkedSample(t *testing.T, text string) string {
	t.Helper()
	s := parse(t, text)
	sample, err := Sample(s, time.Date(2026, 12, 24, 18, 30, 0, 5, time.UTC))
	if err != nil {
		t.Fatalf("%v: %.300s", err, text)
	}
	codec, err := serde.NewCodec(s)
	if err == nil {
		_, err = codec.FromJSON([]byte(sample))
	}
	if err != nil {
		t.Errorf("%.1000s: %v", sample, err)
	}
	return sample
}

const (
	avroTree = `{"type":"record","name":"Node","fields":[{"name":"id","type":"long","doc":"The ID."},{"name":"unit","type":"string","default":"kg"},
		{"name":"owner","type":["null",{"type":"record","name":"Owner","fields":[{"name":"favorite","type":["null","Node"]}]}],"default":null},
		{"name":"children","type":{"type":"array","items":"Node"}}]}`
	jsonTree = `{"type":"object","required":["id","children"],"properties":{"id":{"type":"integer","description":"The ID."},"unit":{"type":"string","default":"kg"},
		"owner":{"oneOf":[{"type":"null"},{"$ref":"#/definitions/owner"}]},"children":{"type":"array","items":{"$ref":"#"}}},
		"definitions":{"owner":{"type":"object","properties":{"mail":{"type":"string","format":"email"}}}}}`
	protobufTree = `syntax = "proto3"; message Node { int64 node_id = 1; oneof holder { Node parent = 2; Owner owner = 3; string name = 4; } repeated Node children = 5; }
		message Owner { map<int32, Kind> kinds = 1; } enum Kind { SMALL = 0; LARGE = 1; }`
)

func TestSampleOfRecursiveSchema(t *testing.T) {
	for text, want := range map[string]string{
		avroTree:     `{"id":0,"unit":"kg","owner":{"favorite":null},"children":[]}`,
		jsonTree:     `{"id":0,"unit":"kg","owner":{"mail":"name@example.com"},"children":[]}`,
		protobufTree: `{"nodeId":0,"owner":{"kinds":{"0":"SMALL"}},"children":[]}`,
	} {
		got := checkedSample(t, text)
		if got != want {
			t.Errorf("got %s, want %s", got, want)
		}
	}
}

func TestSampleOfEveryType(t *testing.T) {
	logical := func(base, name string) string { return fmt.Sprintf(`{"type":%q,"logicalType":%q}`, base, name) }
	for kind, want := range map[string]string{
		`"null"`: `null`, `"boolean"`: `false`, `"float"`: `0.0`, `"bytes"`: `"text"`, `{"type":"fixed","name":"F","size":2}`: `"00"`,
		`{"type":"enum","name":"E","symbols":["A","B"]}`: `"A"`, `{"type":"map","values":"int"}`: `{"key":0}`, `["null","int","string"]`: `{"int":0}`,
		`["null",{"type":"record","name":"x","fields":[{"name":"x","type":"int"}]}]`: `{"x":{"x":0}}`,
		`{"type":"bytes","logicalType":"decimal","precision":2,"scale":2}`:           `0.00`,
		`{"type":"fixed","name":"D","size":12,"logicalType":"duration"}`:             `"P1D"`,
		logical("bytes", "big-decimal"):                                              `0`, logical("string", "uuid"): `"` + sampleUUID + `"`, logical("int", "date"): `"2026-12-24"`,
		logical("int", "time-millis"): `"18:30:00.000"`, logical("long", "timestamp-millis"): `"2026-12-24T18:30:00.000Z"`,
		logical("long", "local-timestamp-nanos"): `"2026-12-24T18:30:00.000000000"`,
	} {
		got := checkedSample(t, `{"type":"record","name":"R","fields":[{"name":"f","type":`+kind+`}]}`)
		if got != `{"f":`+want+`}` {
			t.Errorf("%s: got %s, want %s", kind, got, want)
		}
	}
	for text, want := range map[string]string{
		`{}`: `"text"`, `{"enum":[3,4]}`: `3`, `{"const":{"a":1}}`: `{"a":1}`, `{"type":"string","examples":["tea"]}`: `"tea"`, `{"type":["null","boolean"],"default":null}`: `false`,
		`{"type":"integer","exclusiveMinimum":10,"multipleOf":5}`: `15`, `{"type":"integer","exclusiveMaximum":-3}`: `-4`, `{"type":"number","minimum":0.01,"multipleOf":0.01}`: `0.01`,
		`{"type":"number","exclusiveMinimum":0,"exclusiveMaximum":1}`: `0.5`, `{"type":"string","maxLength":2}`: `"te"`, `{"type":"string","format":"time"}`: `"18:30:00Z"`,
		`{"type":"string","pattern":"^(cz|de)-[A-Z]{2}\\d+$","minLength":7}`: `"cz-AA00"`, `{"items":{"type":"integer"},"minItems":2}`: `[0,0]`,
		`{"items":[{"type":"integer"},{"type":"boolean"}]}`: `[0,false]`, `{"properties":{"no":false},"required":["a"],"additionalProperties":{"type":"integer"}}`: `{"a":0}`,
		`{"allOf":[{"$ref":"#/definitions/id"}],"properties":{"b":{"allOf":[{"$ref":"#/definitions/id"}]}},"definitions":{"id":{"properties":{"id":{"type":"integer"}}}}}`: `{"b":{"id":0},"id":0}`,
	} {
		got := checkedSample(t, text)
		if got != want {
			t.Errorf("%s: got %s, want %s", text, got, want)
		}
	}
	imports, fields := "", ""
	for _, file := range strings.Fields("protobuf/timestamp protobuf/duration protobuf/any protobuf/struct protobuf/wrappers protobuf/empty protobuf/field_mask " +
		"type/date type/datetime type/timeofday type/decimal type/money type/latlng") {
		imports += `import "google/` + file + `.proto";`
	}
	types := strings.Fields("bool bytes double fixed64 confluent.type.Decimal .Timestamp .Duration .Any .Struct .Value .ListValue .BytesValue .Empty .FieldMask " +
		":Date :DateTime :TimeOfDay :Decimal :Money :LatLng")
	for i, name := range types {
		if name[0] == '.' {
			name = "google.protobuf" + name
		}
		fields += fmt.Sprintf("%s f%d = %d;", strings.Replace(name, ":", "google.type.", 1), i, i+1)
	}
	got := checkedSample(t, `syntax = "proto3"; import "confluent/type/decimal.proto";`+imports+"message M {"+fields+"}")
	if strings.Count(got, `"f`) != len(types) {
		t.Errorf("a field is missing from %s", got)
	}
}

// doubling returns Avro, JSON and Protobuf schemas whose complete values have 2^40 fields.
func doubling(optional bool) []string {
	avro, definitions, messages := `{"type":"record","name":"R0","fields":[]}`, `"R0":{}`, "message R0 {}"
	union, required, label := "%s", `"required":["a","b"],`, "required"
	if optional {
		union, required, label = `["null",%s]`, "", "optional"
	}
	for i := 1; i <= 40; i++ {
		avro = fmt.Sprintf(`{"type":"record","name":"R%d","fields":[{"name":"a","type":`+union+`},{"name":"b","type":`+union+`}]}`, i, avro, fmt.Sprintf(`"R%d"`, i-1))
		definitions += fmt.Sprintf(`,"R%d":{%s"properties":{"a":{"$ref":"#/definitions/R%d"},"b":{"$ref":"#/definitions/R%[3]d"}}}`, i, required, i-1)
		messages = fmt.Sprintf("message R%d { %s R%d a = 1; %[2]s R%[3]d b = 2; }", i, label, i-1) + messages
	}
	return []string{avro, `{"$ref":"#/definitions/R40","definitions":{` + definitions + `}}`, `syntax = "proto2";` + messages}
}

func TestLimits(t *testing.T) {
	for _, text := range doubling(true) {
		checkedSample(t, text)
		fields, truncated, err := Fields(parse(t, text))
		if len(fields) != fieldsMax || !truncated || err != nil {
			t.Errorf("%.40s: %d fields, truncated %t, %v", text, len(fields), truncated, err)
		}
	}
	for want, texts := range map[string][]string{
		"too large": append(doubling(false), `{"type":"string","minLength":2000000000}`, `{"type":"array","minItems":2000000000}`,
			`{"type":"record","name":"R","fields":[{"name":"f","type":{"type":"fixed","name":"F","size":2000000000}}]}`),
		"no finite value": {
			`{"type":"record","name":"R","fields":[{"name":"r","type":"R"}]}`, `{"required":["r"],"properties":{"r":{"$ref":"#"}}}`,
			`syntax = "proto2"; message R { required R r = 1; }`,
		},
	} {
		for _, text := range texts {
			_, err := Sample(parse(t, text), time.Time{})
			if err == nil || !strings.Contains(err.Error(), want) {
				t.Errorf("%.60s: got %v, want %q", text, err, want)
			}
		}
	}
}

func TestFields(t *testing.T) {
	for text, want := range map[string]string{
		avroTree: `id: long required The ID.; unit: string "kg"; owner: null | Owner null; -favorite: null | Node required recursive; children: array<Node> required recursive`,
		jsonTree: `id: integer required The ID.; unit: string "kg"; owner: null | object; -mail: string (email); children: array<object> required recursive`,
		protobufTree: `node_id: int64; parent: Node (oneof holder) recursive; owner: Owner (oneof holder); -kinds: map<int32, enum (SMALL, LARGE)>; ` +
			`name: string (oneof holder); children: repeated Node recursive`,
	} {
		fields, truncated, err := Fields(parse(t, text))
		var rows []string
		for _, f := range fields {
			row := fmt.Sprintln(strings.Repeat("-", f.Depth)+f.Name+":", f.Type, map[bool]string{true: "required"}[f.Required], map[bool]string{true: "recursive"}[f.Recursive], f.Default, f.Doc)
			rows = append(rows, strings.Join(strings.Fields(row), " "))
		}
		got := strings.Join(rows, "; ")
		if got != want || truncated || err != nil {
			t.Errorf("got  %s (%t, %v)\nwant %s", got, truncated, err, want)
		}
	}
}
