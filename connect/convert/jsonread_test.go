package convert

import (
	"bytes"
	"encoding/json"
	"fmt"
	"math/rand/v2"
	"reflect"
	"strings"
	"testing"

	"github.com/moldau/moldau/connect/avro"
	"github.com/moldau/moldau/connect/sdk"
)

// TestReadMatchesTree compares the converter with a model that decodes a tree with encoding/json and then converts it.
func TestReadMatchesTree(t *testing.T) {
	accepted, rejected := 0, 0
	for seed := range uint64(1500) {
		g := jsonGenerator{rand.New(rand.NewPCG(seed, 0))}
		text, err := AppendSchema(nil, g.schema(0))
		if err != nil {
			t.Fatal(err)
		}
		s, err := parseSchema(text, 0)
		if err != nil {
			t.Fatal(err)
		}
		model := treeModel{defaults: seed%2 == 0, ignoreUnknown: seed%3 == 0}
		j := &jsonConverter{schemas: true, read: map[string]*sdk.Schema{string(text): s}}
		j.parser = jsonParser{defaults: model.defaults, ignoreUnknown: model.ignoreUnknown}
		envelope := g.pick(`{"schema":%s,"payload":%s}`, `{ "payload": %[2]s, "schema": %[1]s }`+"\n")
		for range 12 {
			payload := g.damage(g.value(s))
			want, wantErr := model.parse(s, []byte(payload))
			got, err := j.parser.parse(s, []byte(payload))
			if fmt.Sprint(err) != fmt.Sprint(wantErr) || (err == nil && !sameValue(got.Value, want)) {
				t.Fatalf("seed %d: %s as %s: got %#v, %v, want %#v, %v",
					seed, payload, text, got.Value, err, want, wantErr)
			}
			got, err = j.Read(t.Context(), "t", fmt.Appendf(nil, envelope, text, payload))
			if (err == nil) != (wantErr == nil) || (err == nil && !sameValue(got.Value, want)) {
				t.Fatalf("seed %d: %s in an envelope: got %#v, %v, want %#v, %v",
					seed, payload, got.Value, err, want, wantErr)
			}
			if err == nil {
				accepted++
			} else {
				rejected++
			}
		}
	}
	if min(accepted, rejected) < 4000 {
		t.Errorf("the generator is one-sided: %d accepted, %d rejected", accepted, rejected)
	}
}

// sameValue also tells 0 from -0, and accepts NaN.
func sameValue(a, b any) bool {
	text := func(v any) string {
		b, _ := sdk.JSON{}.Append(nil, sdk.Data{Value: v})
		return string(b)
	}
	return text(a) == text(b) && (reflect.DeepEqual(a, b) || strings.Contains(text(a), "NaN"))
}

type treeModel struct{ defaults, ignoreUnknown bool }

func (m treeModel) parse(s *sdk.Schema, payload []byte) (value any, err error) {
	_, err = sdk.ParseJSON(payload) // FuzzParseJSON compares its verdicts with encoding/json
	if err != nil {
		return nil, err
	}
	d := json.NewDecoder(bytes.NewReader(payload))
	d.UseNumber()
	err = d.Decode(&value)
	if err != nil {
		return nil, err
	}
	return m.shape(s, value, m.defaults)
}

func (m treeModel) shape(s *sdk.Schema, value any, defaults bool) (_ any, err error) {
	list, isList := value.([]any)
	members, isObject := value.(map[string]any)
	switch {
	case value == nil:
		return nullOf(s, defaults)
	case isList && s.Type == sdk.Array:
		for i := range list {
			list[i], err = m.shape(s.Elem, list[i], m.defaults)
			if err != nil {
				return nil, fmt.Errorf("[%d]: %w", i, err)
			}
		}
		return list, nil
	case isObject && s.Type == sdk.Map:
		for _, name := range sdk.SortedKeys(members) {
			members[name], err = m.shape(s.Elem, members[name], m.defaults)
			if err != nil {
				return nil, fmt.Errorf("%s: %w", name, err)
			}
		}
		return members, nil
	case isObject && s.Type == sdk.Object:
		return m.shapeStruct(s, members)
	}
	return shapeScalar(s, value)
}

func (m treeModel) shapeStruct(s *sdk.Schema, members map[string]any) (_ any, err error) {
	out := sdk.NewStruct(s)
	for i, f := range s.Fields {
		inner, present := members[f.Name]
		delete(members, f.Name)
		out.Values[i], err = m.shape(f.Schema, inner, m.defaults || !present)
		if err != nil {
			return nil, fmt.Errorf("%s: %w", f.Name, err)
		}
	}
	for _, name := range sdk.SortedKeys(members) {
		if members[name] != nil && !m.ignoreUnknown {
			return nil, fmt.Errorf("%s: %w", name, avro.ErrUnknownField)
		}
	}
	return out, nil
}

// jsonGenerator creates schemas, and values that mostly match them.
type jsonGenerator struct{ *rand.Rand }

func (g jsonGenerator) pick(choices ...string) string { return choices[g.IntN(len(choices))] }

func (g jsonGenerator) name() string {
	return g.pick("a", "b", "c", "id", "é", `q"`, "a b", "long_name")
}

func (g jsonGenerator) schema(depth int) (s *sdk.Schema) {
	switch kind := g.IntN(18); {
	case depth == 0 && kind > 3, depth < 3 && kind > 15:
		s = &sdk.Schema{Type: sdk.Object}
		for range g.IntN(6) {
			s.Fields = append(s.Fields, sdk.Field{Name: g.name(), Schema: g.schema(depth + 1)})
		}
	case depth < 3 && kind < 2:
		s = &sdk.Schema{Type: sdk.Array + sdk.Type(kind), Elem: g.schema(depth + 1)}
	case kind%4 == 2:
		s = []*sdk.Schema{sdk.DecimalSchema(2), sdk.DateSchema(), sdk.TimeSchema(), sdk.TimestampSchema()}[g.IntN(4)]
	default:
		s = sdk.Required(sdk.Int8 + sdk.Type(g.IntN(int(sdk.Bytes))))
		if g.IntN(3) == 0 {
			s.Default, _ = sdk.Cast("1", s.Type)
		}
	}
	s.Optional = g.IntN(3) > 0
	return s
}

func (g jsonGenerator) value(s *sdk.Schema) string {
	var parts []string
	member := func(name, value string) {
		quoted := string(sdk.AppendQuoted(nil, name))
		quoted = g.pick(quoted, quoted, quoted, strings.ReplaceAll(quoted, "a", `\u0061`))
		parts = append(parts, g.pick("", "", " ")+quoted+g.pick(":", ":", ": ", "\t:")+value)
	}
	switch chance := g.IntN(30); {
	case chance == 0:
		return g.value(g.schema(2))
	case chance < 3:
		return "null"
	case s.Type == sdk.Array:
		for range g.IntN(4) {
			parts = append(parts, g.value(s.Elem))
		}
		return "[" + strings.Join(parts, ",") + "]"
	case s.Type == sdk.Map:
		for range g.IntN(4) {
			member(g.name(), g.value(s.Elem))
		}
	case s.Type == sdk.Object:
		for _, f := range s.Fields {
			for range []int{0, 1, 1, 1, 1, 2}[g.IntN(6)] {
				member(f.Name, g.value(f.Schema))
			}
		}
		if g.IntN(6) == 0 {
			member(g.name(), g.value(g.schema(2)))
			g.Shuffle(len(parts), reflect.Swapper(parts))
		}
	default:
		return g.scalar(s)
	}
	return "{" + strings.Join(parts, ",") + "}"
}

func (g jsonGenerator) scalar(s *sdk.Schema) string {
	switch {
	case s.Type == sdk.Boolean:
		return g.pick("true", "false")
	case s.Type == sdk.String:
		return g.pick(`""`, `"text"`, `"\n\u00e9\ud83d\ude00é"`, `"`+strings.Repeat("x", g.IntN(600))+`y"`)
	case s.Type == sdk.Bytes && g.IntN(2) == 0:
		return g.pick(`""`, `"AQI="`, `"/w=="`, `"AQ"`)
	case g.IntN(3) > 0:
		return fmt.Sprint(g.IntN(128))
	}
	return g.pick("-0", "-1", "1.0", "0.1", "1e2", "12.345", "1e400", "1e39", "16777217", "2147483648", "-2147483648",
		"999999999999999999", "9223372036854775807", "9223372036854775808", "900719925474099.31", `"NaN"`, `"1"`)
}

// damage sometimes changes one byte.
func (g jsonGenerator) damage(text string) string {
	if g.IntN(8) > 0 {
		return text
	}
	at := g.IntN(len(text))
	return text[:at] + g.pick("", ",", "}", "]", `"`, ":", `\`, "0", "\xff", `\ud800`, "\x00") + text[at+1:]
}

func BenchmarkRead(b *testing.B) {
	const payload = `{"id":4711,"version":0,"customer":306409,"city":"Prague","status":"shipped",` +
		`"note":"order 4711 of the web shop","amount":4711.25,"paid":false}`
	parsed, _ := sdk.ParseJSON([]byte(payload))
	s, _ := sdk.Infer(parsed)
	text, _ := AppendSchema(nil, s)
	for _, schemas := range []bool{false, true} {
		b.Run(fmt.Sprint("schemas=", schemas), func(b *testing.B) {
			j, record := &jsonConverter{schemas: schemas, read: map[string]*sdk.Schema{}}, []byte(payload)
			if schemas {
				record = fmt.Appendf(nil, `{"schema":%s,"payload":%s}`, text, payload)
			}
			b.ReportAllocs()
			for b.Loop() {
				_, err := j.Read(b.Context(), "t", record)
				if err != nil {
					b.Fatal(err)
				}
			}
		})
	}
}
