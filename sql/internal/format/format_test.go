package format

import (
	"bytes"
	"context"
	"encoding/json"
	"errors"
	"io"
	"math"
	"net/http"
	"net/http/httptest"
	"strconv"
	"strings"
	"testing"

	"github.com/moldau/moldau/serde"
	"github.com/moldau/moldau/sql/internal/ast"
	"github.com/moldau/moldau/sql/internal/parser"
	"github.com/moldau/moldau/sql/internal/row"
	"github.com/moldau/moldau/sql/internal/sqlerr"
	"github.com/moldau/moldau/sql/internal/types"
)

func must[T any](v T, err error) T {
	if err != nil {
		panic(err)
	}
	return v
}

func typeOf(t *ast.Type) *types.Type {
	switch t.Name {
	case "DECIMAL":
		return types.Decimal(t.Params[0], t.Params[1])
	case "ARRAY":
		return types.Array(typeOf(t.Elem))
	case "MAP":
		return types.Map(typeOf(t.Key), typeOf(t.Elem))
	case "STRUCT":
		var fields []types.Field
		for _, f := range t.Fields {
			fields = append(fields, types.Field{Name: f.Name, Type: typeOf(f.Type)})
		}
		return types.Struct(fields...)
	}
	return types.Primitive(t.Name)
}

func target(name Name, columns string) Target {
	t := Target{Spec: Spec{Name: name}, Topic: "t", Registry: NewMemoryRegistry()}
	for _, c := range must(parser.ParseColumns(columns)) {
		t.Columns = append(t.Columns, types.Column{Name: c.Name, Type: typeOf(c.Type)})
	}
	return t
}

func plainJSON(t Target) Target { return Target{Spec: Spec{Name: JSON}, Columns: t.Columns} }

// convert decodes data and encodes the row again. It returns the result or the error as text.
func convert(from, to Target, data string, used ...bool) string {
	r := make(row.Row, len(from.Columns))
	present, err := must(from.NewDecoder(used)).Decode([]byte(data), r)
	var out []byte
	if present {
		out, err = must(to.NewEncoder()).Append(nil, r)
	}
	if err != nil {
		return "error: " + err.Error()
	}
	return string(out)
}

func read(t Target, data string, used ...bool) string { return convert(t, plainJSON(t), data, used...) }
func write(t Target, text string) string              { return convert(plainJSON(t), t, text) }

func expect(t *testing.T, got, want string) {
	t.Helper()
	if reason, ok := strings.CutPrefix(want, "error: "); got != want && !(ok && strings.HasPrefix(got, "error: ") && strings.Contains(got, reason)) {
		t.Errorf("got  %q\nwant %q", got, want)
	}
}

const (
	scalarColumns = "B BOOLEAN, I INT, L BIGINT, D DOUBLE, N DECIMAL(30, 2), S STRING, Y BYTES, T TIME, E DATE, P TIMESTAMP"
	scalarValues  = `"B":true,"I":-7,"L":-9223372036854775808,"D":1.0E-9,"N":-1234567890123456789012345.60,"S":"ä,\"\n","Y":"AP8=","T":3723004,"E":-3,"P":-1`
	allColumns    = scalarColumns + ", A ARRAY<INT>, M MAP<STRING, ARRAY<STRING>>, R ARRAY<STRUCT<X STRUCT<Z DOUBLE>>>"
	allValues     = "{" + scalarValues + `,"A":[0,300],"M":{"k":["","v"],"":[]},"R":[{"X":{"Z":0.0}},{"X":null}]}`
)

func TestRoundTripAndInference(t *testing.T) {
	csv := target(Delimited, scalarColumns)
	expect(t, read(csv, write(csv, "{"+scalarValues+"}")), "{"+scalarValues+"}")
	for _, spec := range []Spec{{Name: JSON}, {Name: JSONSchema}, {Name: Avro, FullName: "a.B"}, {Name: Protobuf, FullName: "a.B"},
		{Name: Protobuf, Nullable: NullableWrapper}, {Name: ProtobufNoSR, Nullable: NullableOptional}} {
		g := target(spec.Name, allColumns)
		g.Spec = spec
		data := write(g, allValues)
		expect(t, read(g, data), allValues)
		used := make([]bool, len(g.Columns))
		used[5] = true
		if got := read(g, data, used...); strings.Count(got, "null") != len(used)-1 || !strings.Contains(got, `"S":"ä`) {
			t.Errorf("%s: one used column gives %s", spec.Name, got)
		}
		decoder := must(g.NewDecoder(nil))
		for size := range len(data) { // truncated data must not cause a panic
			_, _ = decoder.Decode([]byte(data[:size]), make(row.Row, len(used)))
		}
		if spec.Name.UsesRegistry() {
			columns, _, err := Infer(spec, must(g.Registry.Latest("t-value")), false)
			if err != nil || !types.Schema(columns).Equal(g.Columns) {
				t.Errorf("%s: inferred %v, %v", spec.Name, columns, err)
			}
		}
	}
}

func TestJSON(t *testing.T) {
	for _, c := range [][3]string{
		{"A INT, `a` INT, B INT", "\uFEFF { \"a\" : 1 , \"x\":[{\"y\":null}] }\r\n", `{"A":1,"a":1,"B":null}`},
		{"A INT", `{"a":"x","A":2,"a":3}`, `{"A":2}`},
		{"A INT", `{"a":"x"}`, "error: field A: the value is not a valid INTEGER"},
		{"A INT, B BIGINT, C DOUBLE, D DECIMAL(3, 2)", `{"A":-1.9,"B":"12","C":"NaN","D":1e-1}`, `{"A":-1,"B":12,"C":"NaN","D":0.10}`},
		{"D DECIMAL(3, 2)", `{"D":0.001}`, "error: not a valid DECIMAL(3, 2)"},
		{"A BIGINT", `{"A":1e999999999}`, "error: out of range"},
		{"A STRING, B STRING, C STRING", `{"A":1.50,"B":{"x": [1, "y"]},"C":["y",null,[true]]}`, `{"A":"1.50","B":"{\"x\":[1,\"y\"]}","C":"[y, null, [true]]"}`},
		{"A STRING", `{"\u0041":"\ud83d\ude00\ud83d\/é\t"}`, "{\"A\":\"😀\uFFFD/é\\t\"}"},
		{"M MAP<STRING, INT>", `{"M":{"a":1,"b":2,"a":3}}`, `{"M":{"a":3,"b":2}}`},
		{"S STRUCT<B BOOLEAN>", `{"S":{"B":"true"}}`, "error: field S: field B: cannot read a string as BOOLEAN"},
		{"T TIME", `{"T":-1}`, "error: a TIME must be"},
		{"A INT", `{"A":1}{"A":2}`, "error: expected the end"},
		{"A INT", "{\"x\":\"\xff\"}", "error: expected UTF-8"},
		{"A INT", `{"x":` + strings.Repeat("[", 5000), "error: nested more than"},
		{"A INT", "\x00\x00\x00\x00\x01{}", "error: use the format AVRO"},
		{"A INT", "null", ""},
	} {
		expect(t, read(target(JSON, c[0]), c[1]), c[2])
	}
	expect(t, read(target(JSON, "A INT, B INT"), `{"A":1,"B":[]}`, true, false), "error: field B")
}

// FuzzJSON compares the scanner with encoding/json. One decoder reads all inputs, so that the
// members of an earlier input cannot affect a later one.
func FuzzJSON(f *testing.F) {
	for _, seed := range []string{allValues, `{"s":"a\u00e9 long enough text\\"}`, `{"S":"x","s":1}`, `{"x":-0.1e+2,"S":"y"}`, `{"x":01}`, `{"x":1,}`, `{"i":1.5}`} {
		f.Add([]byte(seed))
	}
	text, all := target(JSON, "S STRING"), target(JSON, allColumns)
	reused, reusedAll := must(text.NewDecoder(nil)), must(all.NewDecoder(nil))
	f.Fuzz(func(t *testing.T, data []byte) {
		data = notNil(bytes.TrimLeft(data, "\uFEFF"))
		first, second := make(row.Row, len(all.Columns)), make(row.Row, len(all.Columns))
		_, err1 := reusedAll.Decode(data, first)
		_, err2 := must(all.NewDecoder(nil)).Decode(data, second)
		_, err3 := must(all.NewDecoder(make([]bool, len(first)))).Decode(data, make(row.Row, len(first)))
		if (err1 == nil) != (err2 == nil) || !first.Equal(second) || err1 == nil && err3 != nil {
			t.Fatalf("the decoders disagree: %v, %v, %v", err1, err2, err3)
		}
		r := make(row.Row, 1)
		_, err := reused.Decode(data, r)
		var members map[string]json.RawMessage
		valid := json.Unmarshal(data, &members) == nil && string(bytes.ToValidUTF8(data, nil)) == string(data)
		if valid != (err == nil) && len(data) < depthMax {
			t.Fatalf("valid is %t, but the error is %v", valid, err)
		}
		var want *string
		if err == nil && json.Unmarshal(members["S"], &want) == nil && want != nil && r[0].Str() != *want {
			t.Fatalf("got %q, want %q", r[0].Str(), *want)
		}
	})
}

func TestDelimitedAndKafka(t *testing.T) {
	csv := target(Delimited, "A INT, S STRING")
	expect(t, write(csv, `{"A":-1,"S":"a \"b\""}`), `"-1","a ""b"""`)
	expect(t, write(csv, `{}`), ",")
	expect(t, read(csv, "\uFEFF1,\"a,\nb\"\r\n"), `{"A":1,"S":"a,\nb"}`)
	expect(t, read(csv, "1"), "error: 1 fields instead of 2")
	expect(t, read(csv, "1,a\n2,b"), "error: another line")
	expect(t, read(csv, `1,"a`), "error: not closed")
	csv.Spec = must(csv.Spec.Configure(Options{Delimiter: new("TAB")}))
	expect(t, read(csv, "\ta,b"), `{"A":null,"S":"a,b"}`)

	expect(t, write(target(Kafka, "A INT"), `{"A":-2}`), "\xff\xff\xff\xfe")
	expect(t, read(target(Kafka, "A BIGINT"), "\x00\x00\x00\x01"), "error: 4 bytes")
	expect(t, read(target(Kafka, "A STRING"), "a\xff"), "{\"A\":\"a\uFFFD\"}")
	if out := must(must(target(Kafka, "A STRING").NewEncoder()).Append(nil, row.Row{row.String("")})); out == nil {
		t.Error("an empty string is encoded as null")
	}
}

func TestNoColumns(t *testing.T) {
	for _, key := range []bool{false, true} {
		present, err := must(Target{Spec: Spec{Name: JSON}, Key: key}.NewDecoder(nil)).Decode([]byte(`{"a":1}`), nil)
		if present == key || err != nil {
			t.Errorf("key is %t: got %t, %v", key, present, err)
		}
	}
}

func TestUnwrapped(t *testing.T) {
	for _, name := range []Name{JSON, JSONSchema, Avro} {
		g := target(name, "K STRUCT<A DOUBLE, B INT>")
		g.Spec = g.Spec.ForKey(1)
		expect(t, read(g, write(g, `{"K":{"A":1.5,"B":2}}`), true), `{"K":{"A":1.5,"B":2}}`)
		if out := must(must(g.NewEncoder()).Append([]byte("x"), row.Row{row.Null})); out != nil {
			t.Errorf("%s: NULL is encoded as %q", name, out)
		}
	}
}

// TestRegisteredSchemas exchanges records with the codecs of package serde, which share no code
// with the decoders and encoders.
func TestRegisteredSchemas(t *testing.T) {
	for _, c := range []struct {
		name                         Name
		schema, columns, theirs, sql string
	}{
		{Avro, `{"type":"record","name":"R","fields":[{"name":"u","type":["null","int","string"]},{"name":"f","type":"float"},
			{"name":"e","type":{"type":"enum","name":"E","symbols":["X","Y"]}},{"name":"m","type":{"type":"map","values":"long"}},
			{"name":"d","type":{"type":"fixed","name":"F","size":4,"logicalType":"decimal","precision":5,"scale":1}},
			{"name":"next","type":["null","R"],"default":null}]}`,
			"`U` STRUCT<`INT` INTEGER, `STRING` STRING>, `F` DOUBLE, `E` STRING, `M` MAP<STRING, BIGINT>, `D` DECIMAL(5, 1)",
			`{"u":{"string":"s"},"f":0.5,"e":"Y","m":{"k":1},"d":-1.5,"next":null}`,
			`{"U":{"INT":null,"STRING":"s"},"F":0.5,"E":"Y","M":{"k":1},"D":-1.5}`},
		{Protobuf, `syntax = "proto3"; import "google/protobuf/timestamp.proto"; import "google/protobuf/wrappers.proto";
			message M { sint32 z = 1; oneof o { string a = 2; fixed32 b = 3; } map<string, float> m = 4; repeated E e = 5;
			google.protobuf.Timestamp t = 6; google.protobuf.BoolValue w = 7; optional int64 n = 8; string s = 9; M next = 10; enum E { X = 0; Y = 1; } }`,
			"`O_0` STRUCT<`A` STRING, `B` BIGINT>, `Z` INTEGER, `M` MAP<STRING, DOUBLE>, `E` ARRAY<STRING>, `T` TIMESTAMP, `W` BOOLEAN, `N` BIGINT, `S` STRING",
			`{"z":-2,"b":4000000000,"m":{"k":0.5},"e":["Y","X",-7],"t":"1970-01-01T00:00:01.500Z","w":false}`,
			`{"O_0":{"A":null,"B":4000000000},"Z":-2,"M":{"k":0.5},"E":["Y","X","-7"],"T":1500,"W":false,"N":null,"S":""}`},
		{JSONSchema, `{"type":"object","properties":{"a":{"type":["integer","null"]},"r":{"$ref":"#/definitions/r"},
			"o":{"oneOf":[{"type":"string"},{"type":"number"}]},"m":{"type":"object","additionalProperties":{"type":"boolean"}}},
			"definitions":{"r":{"type":"object","properties":{"e":{"enum":["x"]},"next":{"$ref":"#/definitions/r"}}}}}`,
			"`A` BIGINT, `R` STRUCT<`E` STRING>, `O` STRUCT<`IO.CONFLUENT.CONNECT.JSON.ONEOF.FIELD.0` STRING, `IO.CONFLUENT.CONNECT.JSON.ONEOF.FIELD.1` DOUBLE>, `M` MAP<STRING, BOOLEAN>",
			`{"a":null,"r":{"e":"x"},"o":1.5,"m":{"k":true}}`,
			`{"A":null,"R":{"E":"x"},"O":{"IO.CONFLUENT.CONNECT.JSON.ONEOF.FIELD.0":null,"IO.CONFLUENT.CONNECT.JSON.ONEOF.FIELD.1":1.5},"M":{"k":true}}`},
	} {
		g := Target{Spec: Spec{Name: c.name}, Topic: "t", Registry: NewMemoryRegistry(), PreferLatest: true}
		s := Schema{ID: 7, Type: c.name.schemaType(), Text: c.schema}
		must(g.Registry.Register("t-value", s))
		var err error
		if g.Columns, _, err = Infer(g.Spec, s, false); err != nil {
			t.Fatal(err)
		}
		expect(t, types.Schema(g.Columns).String(), c.columns)
		const header = "\x00\x00\x00\x00\x07"
		codec := must(serde.NewCodec(must(s.Parse())))
		theirs := must(codec.FromJSON([]byte(c.theirs)))
		expect(t, read(g, header+string(theirs)), c.sql)
		ours, ok := strings.CutPrefix(write(g, c.sql), header)
		if !ok {
			t.Fatalf("%s: wrote %q", c.name, ours)
		}
		expect(t, string(must(codec.ToJSON([]byte(ours)))), string(must(codec.ToJSON(theirs))))
	}
}

func TestSchemaEvolution(t *testing.T) {
	for _, name := range []Name{Avro, Protobuf} {
		old := target(name, "A INT, B STRING, C INT, X ARRAY<DOUBLE>")
		data := write(old, `{"A":1,"B":"b","C":3,"X":[1.0]}`)
		reader := target(name, "C STRING, A BIGINT, N INT")
		reader.Registry = old.Registry
		expect(t, read(reader, data), `{"C":"3","A":1,"N":null}`)
		reader.Columns = target(name, "A INT, B INT").Columns
		expect(t, read(reader, data, true, false), "error: field B: cannot read")
		expect(t, read(reader, "{}"), "error: does not start with a schema id")
	}
	g := target(Avro, "`a` INT, `b` INT")
	g.Spec.SchemaID = must(g.Registry.Register("other", Schema{Type: "AVRO", Text: `{"type":"record","name":"R","fields":[
		{"name":"a","type":"int"},{"name":"b","type":"int","default":1},{"name":"c","type":{"type":"array","items":"string"},"default":["x"]}]}`}))
	expect(t, write(g, `{"a":2}`), "\x00\x00\x00\x00\x01\x04\x02\x02\x02x\x00")
	expect(t, write(g, `{"b":2}`), "error: field a: the value is NULL")
}

func TestTimesFromText(t *testing.T) {
	for _, name := range []Name{Avro, Protobuf} {
		writer, reader := target(name, "P STRING, E STRING, T ARRAY<STRING>"), target(name, "P TIMESTAMP, E DATE, T ARRAY<TIME>")
		reader.Registry = writer.Registry
		expect(t, read(reader, write(writer, `{"P":"1970-01-01T01:00:01.5+01:00","E":"1970-01-03","T":["00:01:00"]}`)), `{"P":1500,"E":2,"T":[60000]}`)
		expect(t, read(reader, write(writer, `{"T":[]}`)), `{"P":null,"E":null,"T":[]}`)
		expect(t, read(reader, write(writer, `{"P":"noon"}`), false, true, true), "error: not a valid TIMESTAMP")
	}
}

func TestRejections(t *testing.T) {
	check := func(name Name, columns string) error { return Spec{Name: name}.Check(target(name, columns).Columns) }
	second := func(_ any, err error) error { return err }
	infer := func(name Name, kind, text string) error {
		_, _, err := Infer(Spec{Name: name}, Schema{Type: kind, Text: text}, false)
		return err
	}
	doubling := `"int"`
	for i := range 40 {
		name, previous := `"R`+strconv.Itoa(i)+`"`, `"R`+strconv.Itoa(i-1)+`"`
		if i == 0 {
			previous = doubling
		}
		doubling = `{"type":"record","name":` + name + `,"fields":[{"name":"a","type":` + doubling + `},{"name":"b","type":` + previous + `}]}`
	}
	for reason, errs := range map[sqlerr.Reason][]error{
		sqlerr.UnknownFormat: {second(Lookup("jsno"))},
		sqlerr.FormatSchema: {check(None, "A INT"), check(Kafka, "A INT, B INT"), check(Kafka, "A BOOLEAN"), check(Delimited, "A ARRAY<INT>"),
			check(JSON, "A ARRAY<MAP<INT, INT>>"), check(Avro, "`1A` INT"), check(Protobuf, "A ARRAY<ARRAY<INT>>")},
		sqlerr.Property: {second(Spec{Name: JSON}.Configure(Options{Delimiter: new(";")})), second(Spec{Name: Delimited}.Configure(Options{Delimiter: new(" ")})),
			second(Spec{Name: Avro}.Configure(Options{FullName: new(" ")})), second(Spec{Name: Kafka}.Configure(Options{SchemaID: 1}))},
		sqlerr.Wrapping: {second(Spec{Name: Protobuf}.ForValue(1, new(false), nil)), second(Spec{Name: JSON}.ForValue(2, new(true), nil))},
		sqlerr.RegistrySchema: {infer(Avro, "JSON", "{}"), infer(Avro, "AVRO", `"int"`), infer(Avro, "AVRO", doubling),
			infer(Protobuf, "PROTOBUF", `syntax = "proto3"; message A { int32 a = 1; } message B {}`)},
	} {
		for i, err := range errs {
			if sqlerr.ReasonOf(err) != reason {
				t.Errorf("%s %d: %v", reason, i, err)
			}
		}
	}
}

func TestRemoteRegistry(t *testing.T) {
	var registered string
	server := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		status, body := http.StatusOK, ""
		switch r.Method + " " + r.URL.Path {
		case "GET /schemas/ids/1":
			body = `{"schema":"{\"type\":\"array\",\"items\":\"E\"}","references":[{"name":"E","subject":"e","version":2}]}`
		case "GET /subjects/e/versions/2":
			body = `{"schema":"{\"type\":\"enum\",\"name\":\"E\",\"symbols\":[\"X\"]}"}`
		case "POST /subjects/t-value/versions":
			registered = string(must(io.ReadAll(r.Body)))
			status, body = http.StatusConflict, `{"error_code":409,"message":"incompatible"}`
		case "GET /schemas/ids/2":
			status, body = http.StatusNotFound, `{"error_code":40403,"message":"not found"}`
		default:
			status = http.StatusServiceUnavailable
		}
		w.WriteHeader(status)
		_, _ = io.WriteString(w, body)
	}))
	defer server.Close()
	g := target(Avro, "A ARRAY<STRING>")
	g.Spec.Wrapping, g.Spec.SchemaID = Unwrapped, 1
	g.Registry = Remote(context.Background(), must(serde.NewRegistry(serde.Config{URL: server.URL, HTTP: server.Client()})))
	expect(t, read(g, "\x00\x00\x00\x00\x01\x02\x00\x00"), `{"A":["X"]}`)
	if err := g.Register(true); sqlerr.ReasonOf(err) != sqlerr.RegistrySchema || !strings.Contains(registered, `"subject":"e"`) {
		t.Errorf("registered %s: %v", registered, err)
	}
	for id, retry := range map[byte]bool{2: false, 3: true} {
		_, err := must(g.NewDecoder(nil)).Decode([]byte{0, 0, 0, 0, id, 0}, make(row.Row, 1))
		if err == nil || errors.Is(err, ErrUnavailable) != retry {
			t.Errorf("schema %d: %v", id, err)
		}
	}
}

const (
	bidColumns = "auction BIGINT, bidder BIGINT, price BIGINT, channel STRING, url STRING, dateTime TIMESTAMP, extra STRING"
	bid        = `{"auction":1000123,"bidder":2001,"price":73134520,"channel":"channel-7568","url":"https://www.example.com/rswp/bsu/_gzj/item.htm?query=1&channel_id=163053568","dateTime":1700000000123,"extra":"tjegpemlelrhcglaovelrtxwcwcintpbbwhwemsrirtkqbqf"}`
)

func TestJSONDoesNotAllocate(t *testing.T) {
	g := target(JSON, bidColumns)
	decoder, encoder, data, r := must(g.NewDecoder(nil)), must(g.NewEncoder()), []byte(bid), make(row.Row, len(g.Columns))
	var out []byte
	if n := testing.AllocsPerRun(10, func() { must(decoder.Decode(data, r)); out = must(encoder.Append(out[:0], r)) }); math.Round(n) != 0 {
		t.Errorf("a record needs %v allocations", n)
	}
}

func Benchmark(b *testing.B) {
	for _, name := range []Name{JSON, Avro, Protobuf} {
		g := target(name, bidColumns)
		data, r := []byte(bid), make(row.Row, len(g.Columns))
		if name != JSON {
			data = []byte(write(g, bid))
		}
		for _, c := range []struct {
			name string
			used []bool
		}{{"DecodeTwo", []bool{0: true, 2: true, 6: false}}, {"DecodeAll", nil}} {
			decoder := must(g.NewDecoder(c.used))
			b.Run(string(name)+"/"+c.name, func(b *testing.B) {
				b.SetBytes(int64(len(data)))
				for b.Loop() {
					must(decoder.Decode(data, r))
				}
			})
		}
		b.Run(string(name)+"/Encode", func(b *testing.B) {
			encoder, out := must(g.NewEncoder()), []byte(nil)
			must(must(g.NewDecoder(nil)).Decode(data, r))
			for b.Loop() {
				out = must(encoder.Append(out[:0], r))
			}
		})
	}
}
