package convert

import (
	"bytes"
	"fmt"
	"math"
	"math/big"
	"math/rand/v2"
	"strings"
	"testing"
	"time"

	"github.com/moldau/moldau/connect/sdk"
	"github.com/moldau/moldau/serde"
	"github.com/moldau/moldau/serde/schema"
)

func newProtobuf() *protobufFormat {
	c, _ := sdk.NewConfig([]sdk.Key{uint64Key}, nil)
	return newProtobufFormat(c).(*protobufFormat)
}

// wireCase is a schema with a field a, and other fields around it. Consecutive serial numbers give each type.
func wireCase(t *testing.T, r *rand.Rand, serial int) *serde.Codec {
	types := strings.Fields("bool int32 int64 uint32 uint64 sint32 sint64 fixed32 fixed64 sfixed32 sfixed64 " +
		"float double string bytes E Inner google.protobuf.Timestamp google.protobuf.Duration")
	kind, label := types[serial%len(types)], pick(r, "", "optional ", "repeated ", "repeated ")
	options := fmt.Sprintf(` [(confluent.field_meta) = {params: [{key: "connect.name", value: %q},
		{key: "connect.type", value: "int8"}]}]`, pick(r, sdk.DateName, sdk.TimeName, "other"))
	field := label + kind + " a = 3" + pick(r, "", "", options) + ";"
	switch r.IntN(12) {
	case 0:
		field = "oneof choice { " + kind + " a = 3; int32 b = 4; }"
	case 1:
		field = "map<string, " + kind + "> a = 3;"
	case 2:
		field = "repeated int32 a = 3 [packed = false];"
	}
	s, err := schema.Parse(schema.Protobuf, `syntax = "proto3"; import "confluent/meta.proto";
		import "google/protobuf/timestamp.proto"; import "google/protobuf/duration.proto";
		message R { optional string z = 200; `+field+pick(r, "", " repeated sint32 a__nulls = 2;")+`
			int32 first_name = 1; }
		message Inner { string text = 1; } enum E { X = 0; Y = -1; }`)
	if err != nil {
		t.Fatal(err)
	}
	codec, err := serde.NewCodec(s)
	if err != nil {
		t.Fatal(err)
	}
	return codec
}

func pick[T any](r *rand.Rand, choices ...T) T { return choices[r.IntN(len(choices))] }

func randomValue(r *rand.Rand) any {
	inner := &sdk.Schema{Type: sdk.Object, Fields: []sdk.Field{{Name: "text", Schema: sdk.Optional(sdk.String)}}}
	return pick[any](r, nil, true, false,
		int8(-1), int16(0), int32(math.MinInt32), int64(math.MaxUint32), int64(math.MinInt64), int64(7),
		float32(0.1), float32(0), 0.1, math.Copysign(0, -1), math.Inf(1), math.NaN(), 2.0,
		"", "X", "Y", "5", "\xff", "\x00", "2026-12-24", strings.Repeat("ž", 100),
		[]byte{}, []byte{0, 255}, sdk.Decimal{Unscaled: big.NewInt(-5), Scale: 2},
		time.Unix(0, 0), time.Unix(-1, 5), time.Unix(1e12, 0), map[string]any{"text": "a"},
		sdk.NewStruct(inner), sdk.NewStruct(inner).Set("text", strings.Repeat("x", 200)))
}

func randomStruct(r *rand.Rand) sdk.Data {
	value := randomValue(r)
	s := pick(r, sdk.Optional(sdk.String), sdk.DateSchema(), &sdk.Schema{Type: sdk.Int32, Default: int32(1)})
	if r.IntN(2) == 0 {
		value = pick(r, []any{}, []any{value}, []any{value, value}, []any{nil, value, nil})
		s = &sdk.Schema{Type: sdk.Array, Elem: s}
	}
	v := &sdk.Struct{Schema: &sdk.Schema{Type: sdk.Object}}
	add := func(name string, s *sdk.Schema, value any) {
		v.Schema.Fields, v.Values = append(v.Schema.Fields, sdk.Field{Name: name, Schema: s}), append(v.Values, value)
	}
	add("z", sdk.Optional(sdk.String), pick[any](r, nil, "", "z"))
	add("a", s, value)
	name := pick(r, "first_name", "first-name", "first name", "firstName", "unknown", "a")
	add(name, sdk.Optional(sdk.Int32), pick[any](r, nil, int32(1)))
	return sdk.Data{Schema: v.Schema, Value: v}
}

func describeRead(d sdk.Data, err error) string {
	if err != nil {
		return err.Error()
	}
	return fmt.Sprintf("%#v", sdk.Plain(d.Value))
}

// TestWireMatchesLibrary compares the direct conversion with the one through dynamic messages. It also reads damaged
// and concatenated payloads.
func TestWireMatchesLibrary(t *testing.T) {
	r := rand.New(rand.NewPCG(1, 2))
	for serial := range 114 {
		codec, f := wireCase(t, r, serial), newProtobuf()
		previous := []byte{firstMessageIndex}
		for range 80 {
			d := randomStruct(r)
			got, err := f.write(codec, d)
			want, wantErr := writeThroughJSON(codec, d)
			if !bytes.Equal(got, want) || (err == nil) != (wantErr == nil) {
				t.Fatalf("%s\n%s: wrote %x (%v), want %x (%v)",
					codec.Schema(), describeRead(d, nil), got, err, want, wantErr)
			}
			if err != nil {
				continue
			}
			damaged := bytes.Clone(want)
			damaged[r.IntN(len(damaged))] ^= 1 << r.IntN(8)
			for _, payload := range [][]byte{want, damaged, want[:r.IntN(len(want))], append(previous, want[1:]...)} {
				// A new format uses the library for its first payload.
				got, want := describeRead(f.read(codec, payload)), describeRead(newProtobuf().read(codec, payload))
				if got != want {
					t.Fatalf("%s\n%x: read %s, want %s", codec.Schema(), payload, got, want)
				}
			}
			previous = want
		}
	}
}
