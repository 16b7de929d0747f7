package serde

import (
	"fmt"
	"runtime"
	"strings"
	"testing"

	"google.golang.org/protobuf/encoding/protowire"

	"github.com/moldau/moldau/clock/sysclock"
	"github.com/moldau/moldau/serde/schema"
)

// validatorCase holds payloads with a part of their expected error, or with "" if they are valid.
type validatorCase struct {
	kind     schema.Type
	text     string
	payloads map[string]string
}

func validatorCases() []validatorCase {
	var nested []byte
	for range 200 {
		nested = protowire.AppendBytes([]byte{0x1a}, nested)
	}
	doubling := `"null"`
	for i := range 40 {
		again := fmt.Sprintf(`"R%d"`, i-1)
		if i == 0 {
			again = doubling
		}
		doubling = fmt.Sprintf(`{"type":"record","name":"R%d","fields":[{"name":"a","type":%s},{"name":"b","type":%s}]}`, i, doubling, again)
	}
	arrays := func(depth int) string { return strings.Repeat("[", depth) + strings.Repeat("]", depth) }
	return []validatorCase{
		{schema.Avro, `{"type":"record","name":"R","fields":[{"name":"n","type":"int"},{"name":"s","type":"string"},{"name":"next","type":["null","R"]}]}`, map[string]string{
			"\x02\x02a\x00": "", "": "n: the value ends", "\x02\x02a\x00\x00": "bytes are left", "\x02\x02\xff\x00": "s: a string is not",
			"\x80\x80\x80\x80\x10\x00\x00": "too large", "\x02\x00\x04": "branch 2", strings.Repeat("\x00\x00\x02", 200): "levels deep",
		}},
		{schema.Avro, `{"type":"map","values":"boolean"}`, map[string]string{"\x02\x02k\x01\x00": "", "\x02\x02k\x02\x00": "not a boolean"}},
		{schema.Avro, `"bytes"`, map[string]string{"raw": ""}},
		{schema.Avro, `{"type":"array","items":"null"}`, map[string]string{"\xfe\xff\xff\xff\xff\x7f": "limit on work"}},
		{schema.Avro, doubling, map[string]string{"": "limit on work"}},
		{schema.Protobuf, `syntax="proto3"; message A { string s = 1; repeated fixed32 f = 2; A a = 3; } message B { int32 n = 1; }`, map[string]string{
			"\x00": "", "\x00\x0a\x01a\x12\x04abcd\x15abcd\x78\x01": "", "\x02\x02\x08\x01": "", "": "ends too early", "\x02\x04": "no message",
			"\x00\x08\x01": "s: wire type 0", "\x00\x1a\x03\x0a\x01\xff": "a: s: a string", "\x00\x12\x03abc": "f: the value ends",
			"\x00\x0a\x05a": "truncated", "\x00\x00": "invalid field tag", "\x00" + string(nested): "levels deep",
		}},
		{schema.Protobuf, `syntax="proto2"; message A { required int32 n = 1; }`, map[string]string{"\x00\x08\x01": "", "\x00": "field n is missing"}},
		{schema.JSON, `{"properties":{"n":{"type":"integer","minimum":1}},"required":["n"]}`, map[string]string{
			`{"n":1}`: "", `{"n":0}`: "n: minimum", `{}`: "missing property", `{"n":1} x`: "not JSON", ``: "not JSON",
			`{"n":1e999999999}`: "exponent", arrays(200): "levels deep",
			`{"n":1.0}`: "", `{"n":-0}`: "n: minimum", `{"n":1.5}`: "want integer",
			`{"n":"1"}`: "got string, want integer",
			`{"n":1e2}`: "", `{"n":15e-1}`: "want integer", `{"n":12345678901234567890}`: "",
			`{"n":1` + strings.Repeat("0", 1000) + "}": "1000 characters", `{"n":1,"s":"\ud800"}`: "surrogate pair",
		}},
		{schema.JSON, `{"allOf":[{"items":{"$ref":"#"}},{"items":{"$ref":"#"}}]}`, map[string]string{arrays(5): "", arrays(60): "limit on work"}},
		{schema.JSON, `{"if":{"minItems":1},"then":{"items":{"$ref":"#"}},"else":{"items":{"$ref":"#"}}}`, map[string]string{arrays(60): ""}},
		{schema.JSON, `{"$schema":"https://json-schema.org/draft/2020-12/schema","$dynamicAnchor":"a","type":"array","items":{"$dynamicRef":"#a"}}`,
			map[string]string{arrays(3): "", "[[1]]": "want array"}},
		{schema.JSON, `{"pattern":"^(?=a)(a+)+$"}`, map[string]string{`"aa"`: "", `"` + strings.Repeat("a", 60) + `!"`: "limit on work"}},
	}
}

func (c validatorCase) validator(t testing.TB) func([]byte, *int) error {
	s, err := schema.ParseStored(c.kind, c.text)
	if err != nil {
		t.Fatal(err)
	}
	validate, err := NewValidator(s, sysclock.New())
	if err != nil {
		t.Fatal(err)
	}
	return validate
}

func TestValidator(t *testing.T) {
	for _, c := range validatorCases() {
		validate := c.validator(t)
		for payload, want := range c.payloads {
			err := validate([]byte(payload), new(1<<19))
			if (err == nil) != (want == "") || !strings.Contains(fmt.Sprint(err), want) {
				t.Errorf("%.60s with %.40q: got %v, want %q", c.text, payload, err, want)
			}
		}
	}
}

// A payload must not pass if some readers would fail or would see another value.
func TestValidatorRejectsAmbiguousEncodings(t *testing.T) {
	const list = `{"type":"array","items":"int"}`
	for _, c := range []struct {
		kind                schema.Type
		text, payload, want string
	}{
		{schema.Avro, `"int"`, "\x80\x80\x80\x80\x00", "<nil>"},
		{schema.Avro, `"int"`, "\x80\x80\x80\x80\x80\x00", "more than 5 bytes"},
		{schema.Avro, list, "\x01\x02\x0e\x00", "<nil>"},
		{schema.Avro, list, "\x01\x04\x0e\x00", "declares 2 bytes"},
		{schema.JSON, `{"properties":{"a":{"type":"integer"}}}`, `{"a":"text","a":1}`, "the same name"},
	} {
		parsed, err := schema.Parse(c.kind, c.text)
		if err != nil {
			t.Fatal(err)
		}
		validate, err := NewValidator(parsed, sysclock.New())
		if err != nil {
			t.Fatal(err)
		}
		err = validate([]byte(c.payload), new(1<<19))
		if !strings.Contains(fmt.Sprint(err), c.want) {
			t.Errorf("%s with %q: got %v, want %s", c.text, c.payload, err, c.want)
		}
	}
}

// The broker limits the memory of its checks through their steps.
func TestJSONMemoryIsProportionalToTheSteps(t *testing.T) {
	const steps = 1 << 20
	validate := validatorCase{kind: schema.JSON, text: `{"items":{"type":"string"}}`}.validator(t)
	for _, item := range []string{"0,", "[],", `{"a":{}},`} {
		for _, items := range []int{4000, 12_000, 28_000, 100_000} {
			payload := []byte("[" + strings.Repeat(item, items) + "0]")
			var before, after runtime.MemStats
			runtime.ReadMemStats(&before)
			err := validate(payload, new(steps))
			runtime.ReadMemStats(&after)
			allocated := after.TotalAlloc - before.TotalAlloc
			if err == nil || allocated > 16*steps {
				t.Errorf("%d items %s have allocated %d bytes: %v", items, item, allocated, err)
			}
		}
	}
}

func TestJSONValuesAreLimited(t *testing.T) {
	validate := validatorCase{kind: schema.JSON, text: `{}`}.validator(t)
	err := validate([]byte("["+strings.Repeat("0,", valuesMax)+"0]"), new(1<<30))
	if !strings.Contains(fmt.Sprint(err), "more than 524288 values") {
		t.Errorf("got %v", err)
	}
}

func BenchmarkValidateJSON(b *testing.B) {
	validate := validatorCase{kind: schema.JSON, text: `{"type":"object","required":["id"],"properties":{
		"id":{"type":"integer"},"version":{"type":"integer"},"customer":{"type":"integer"},"city":{"type":"string"},
		"status":{"type":"string"},"note":{"type":"string"},"amount":{"type":"number"},"paid":{"type":"boolean"}}}`,
	}.validator(b)
	payload := []byte(`{"id":4711,"version":0,"customer":306409,"city":"Prague","status":"shipped",` +
		`"note":"order 4711 of the web shop","amount":4711.25,"paid":false}`)
	b.ReportAllocs()
	for b.Loop() {
		err := validate(payload, new(1<<19))
		if err != nil {
			b.Fatal(err)
		}
	}
}

func FuzzValidator(f *testing.F) {
	var validators []func([]byte, *int) error
	for i, c := range validatorCases() {
		validators = append(validators, c.validator(f))
		for payload, want := range c.payloads {
			if want == "" {
				f.Add(uint(i), []byte(payload))
			}
		}
	}
	f.Fuzz(func(t *testing.T, i uint, payload []byte) {
		work := 1 << 16
		if err := validators[i%uint(len(validators))](payload, &work); err == nil && work < 0 {
			t.Error("a payload has passed beyond the limit on work")
		}
	})
}
