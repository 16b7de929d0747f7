package convert

import (
	"fmt"
	"net/http"
	"strings"
	"testing"

	"github.com/moldau/moldau/connect/sdk"
	"github.com/moldau/moldau/serde"
	"github.com/moldau/moldau/serde/schema"
)

// TestProtobufBundledTypes checks the values that sinks receive, and that a source can write them
// with the same schema.
func TestProtobufBundledTypes(t *testing.T) {
	for _, c := range []struct{ file, message, text, want string }{
		{"google/protobuf/timestamp", "google.protobuf.Timestamp", `"2026-12-24T18:30:00.123456789Z"`, "time.Time 2026-12-24 18:30:00.123456789 +0000 UTC"},
		{"google/protobuf/duration", "google.protobuf.Duration", `"-1.5s"`, "map[string]interface {} map[nanos:-500000000 seconds:-1]"},
		{"google/protobuf/wrappers", "google.protobuf.Int64Value", `"5"`, "map[string]interface {} map[value:5]"},
		{"google/protobuf/field_mask", "google.protobuf.FieldMask", `"a.displayName,b"`, "map[string]interface {} map[paths:[a.display_name b]]"},
		{"google/protobuf/struct", "google.protobuf.Struct", `{"a":[1,null]}`, `string {"a":[1,null]}`},
		{"google/type/date", "google.type.Date", `"2026-12-24"`, "time.Time 2026-12-24 00:00:00 +0000 UTC"},
		{"google/type/date", "google.type.Date", `{"month":12,"day":24}`, "v: the google.type.Date is partial"},
		{"google/type/timeofday", "google.type.TimeOfDay", `"18:30:00.000001"`, "time.Time 1970-01-01 18:30:00.000001 +0000 UTC"},
		{"google/type/timeofday", "google.type.TimeOfDay", `{"hours":24}`, "v: the google.type.TimeOfDay is not"},
		{"google/type/decimal", "google.type.Decimal", `12.340`, "string 12.340"},
		{"google/type/money", "google.type.Money", `{"currencyCode":"EUR","amount":1.5}`, "map[string]interface {} map[currency_code:EUR nanos:500000000 units:1]"},
		{"confluent/type/decimal", "confluent.type.Decimal", `-12.34`, "string -12.34"},
		{"confluent/type/decimal", `confluent.type.Decimal [(confluent.field_meta) = {params: [{key: "scale", value: "2"}]}]`, `1.5`, "sdk.Decimal 1.50"},
	} {
		message, options, _ := strings.Cut(c.message, " ")
		s, err := schema.Parse(schema.Protobuf, fmt.Sprintf(`syntax = "proto3"; import "confluent/meta.proto"; import "%s.proto"; message R { %s v = 1 %s; }`, c.file, message, options))
		if err != nil {
			t.Fatal(err)
		}
		codec, err := serde.NewCodec(s)
		if err != nil {
			t.Fatal(err)
		}
		payload, err := codec.FromJSON([]byte(`{"v":` + c.text + `}`))
		if err != nil {
			t.Fatal(err)
		}
		f := newProtobuf()
		d, err := f.read(codec, payload)
		if err != nil {
			if !strings.HasPrefix(err.Error(), c.want) {
				t.Errorf("%s: got %v, want %s", c.text, err, c.want)
			}
			continue
		}
		if got := fmt.Sprintf("%T %[1]v", sdk.Plain(d.Value).(map[string]any)["v"]); got != c.want {
			t.Errorf("%s: got %s, want %s", c.text, got, c.want)
		}
		if got, err := f.write(codec, d); err != nil || string(got) != string(payload) {
			t.Errorf("%s: wrote %q (%v), want %q", c.text, got, err, payload)
		}
	}
}

func TestProtobufUint64(t *testing.T) {
	s, err := schema.Parse(schema.Protobuf, `syntax = "proto3"; import "google/protobuf/wrappers.proto";
		message R { uint64 a = 1; repeated fixed64 b = 2; google.protobuf.UInt64Value c = 3; uint32 d = 4; }`)
	if err != nil {
		t.Fatal(err)
	}
	codec, err := serde.NewCodec(s)
	if err != nil {
		t.Fatal(err)
	}
	payload, err := codec.FromJSON([]byte(`{"a":"18446744073709551615","b":["9223372036854775808"],"c":"18446744073709551614","d":4294967295}`))
	if err != nil {
		t.Fatal(err)
	}
	_, err = newProtobuf().read(codec, payload)
	got := fmt.Sprint(adviseSetting("value", err))
	if !strings.Contains(got, "value.converter.uint64.mapping=decimal") {
		t.Errorf("by default, the error is %s", got)
	}
	for mapping, want := range map[string]string{
		"int64":   "map[a:-1 b:[-9223372036854775808] c:map[value:-2] d:4294967295]",
		"decimal": "map[a:18446744073709551615 b:[9223372036854775808] c:map[value:18446744073709551614] d:4294967295]",
	} {
		c, err := New("protobuf", map[string]string{"schema.registry.url": "http://127.0.0.1:1", "uint64.mapping": mapping}, Options{HTTP: &http.Client{}})
		if err != nil {
			t.Fatal(err)
		}
		d, err := c.(*registryConverter).read(codec, payload)
		if got := fmt.Sprint(sdk.Plain(d.Value)); err != nil || got != want {
			t.Errorf("%s: got %s (%v), want %s", mapping, got, err, want)
		}
	}
}

func TestProtobufUnknownEnumNumbers(t *testing.T) {
	s, err := schema.Parse(schema.Protobuf, `syntax = "proto3"; message R { E a = 1; repeated E b = 2; map<string, E> c = 3; enum E { X = 0; Y = 1; } }`)
	if err != nil {
		t.Fatal(err)
	}
	codec, err := serde.NewCodec(s)
	if err != nil {
		t.Fatal(err)
	}
	payload, err := codec.FromJSON([]byte(`{"a":7,"b":["Y",-2],"c":{"k":9}}`))
	if err != nil {
		t.Fatal(err)
	}
	f := newProtobuf()
	d, err := f.read(codec, payload)
	if err != nil {
		t.Fatal(err)
	}
	got, err := f.write(codec, d)
	if err != nil || string(got) != string(payload) {
		t.Errorf("wrote %q (%v), want %q", got, err, payload)
	}
}
