package iceberg

import (
	"encoding/hex"
	"fmt"
	"math"
	"math/big"
	"math/rand/v2"
	"time"

	"github.com/moldau/moldau/connect/internal/conntest"
	"github.com/moldau/moldau/connect/sdk"
)

// generator is a schema and a function that returns a random value. want is the value as
// testdata/readers.py prints it.
type generator struct {
	schema *sdk.Schema
	next   func() (value, want any)
}

func floatText(f float64) string {
	if math.IsNaN(f) {
		return "NaN"
	}
	return fmt.Sprintf("%016x", math.Float64bits(f))
}

func primitives(r *rand.Rand) []generator {
	const micros = "2006-01-02T15:04:05.000000"
	number := func() int64 {
		return []int64{0, -1, math.MinInt64, math.MaxInt64, int64(r.Uint64()), r.Int64N(50)}[r.IntN(6)]
	}
	float := func() float64 { return []float64{math.NaN(), math.Inf(-1), 0, 0.1, r.NormFloat64() * 1e30}[r.IntN(5)] }
	instant := func() time.Time { return time.UnixMicro(r.Int64N(8e15) - 4e15).UTC() }
	debezium := func(name string) *sdk.Schema { return &sdk.Schema{Type: sdk.Int64, Name: "io.debezium.time." + name} }
	scale := r.Int32N(12)
	return []generator{
		{sdk.Required(sdk.Boolean), func() (any, any) { v := r.IntN(2) == 0; return v, fmt.Sprint(v) }},
		{sdk.Required(sdk.Int16), func() (any, any) { v := int16(number()); return v, fmt.Sprint(v) }},
		{sdk.Required(sdk.Int32), func() (any, any) { v := int32(number()); return v, fmt.Sprint(v) }},
		{sdk.Required(sdk.Int64), func() (any, any) { v := number(); return v, fmt.Sprint(v) }},
		{sdk.Required(sdk.Float32), func() (any, any) { v := float32(float()); return v, floatText(float64(v)) }},
		{sdk.Required(sdk.Float64), func() (any, any) { v := float(); return v, floatText(v) }},
		{sdk.Required(sdk.String), func() (any, any) { v := conntest.Text(r); return v, v }},
		{sdk.Required(sdk.Bytes), func() (any, any) { v := conntest.Bytes(r, 80); return v, hex.EncodeToString(v) }},
		{sdk.DecimalSchema(scale), func() (any, any) {
			v := sdk.Decimal{Unscaled: new(big.Int).Mul(big.NewInt(number()), big.NewInt(number())), Scale: scale}
			return v, v.String()
		}},
		{sdk.DateSchema(), func() (any, any) { v := instant().Truncate(24 * time.Hour); return v, v.Format(time.DateOnly) }},
		{sdk.TimestampSchema(), func() (any, any) { v := instant().Truncate(time.Millisecond); return v, v.Format(micros) + "Z" }},
		{debezium("MicroTimestamp"), func() (any, any) { v := instant(); return v.UnixMicro(), v.Format(micros) }},
		{debezium("MicroTime"), func() (any, any) { v := r.Int64N(864e8); return v, time.UnixMicro(v).UTC().Format("15:04:05.000000") }},
	}
}

func optional(r *rand.Rand, g generator) generator {
	return generator{g.schema.AsOptional(), func() (any, any) {
		if r.IntN(4) == 0 {
			return nil, nil
		}
		return g.next()
	}}
}

func structOf(names []string, fields []generator) generator {
	s := &sdk.Schema{Type: sdk.Object}
	for i, f := range fields {
		s.Fields = append(s.Fields, sdk.Field{Name: names[i], Schema: f.schema})
	}
	return generator{s, func() (any, any) {
		value, want := sdk.NewStruct(s), object{}
		for i, f := range fields {
			var inner any
			if value.Values[i], inner = f.next(); inner != nil {
				want[names[i]] = inner
			}
		}
		return value, want
	}}
}

func randomType(r *rand.Rand, depth int) (g generator) {
	all := primitives(r)
	g = all[r.IntN(len(all))]
	if kind := r.IntN(8); depth < 3 && kind == 0 {
		g = structOf([]string{"z", "a b"}, []generator{randomType(r, depth+1), randomType(r, depth+1)})
	} else if depth < 3 && kind <= 2 {
		inner := randomType(r, depth+1)
		g = generator{&sdk.Schema{Type: []sdk.Type{0, sdk.Array, sdk.Map}[kind], Elem: inner.schema}, func() (any, any) {
			list, entries, want := []any{}, object{}, []any{}
			for i := range r.IntN(4) {
				value, text := inner.next()
				if list, entries[fmt.Sprint("k", i)] = append(list, value), value; kind == 2 {
					text = []any{fmt.Sprint("k", i), text}
				}
				want = append(want, text)
			}
			return []any{nil, list, entries}[kind], want
		}}
	}
	if r.IntN(3) > 0 {
		return optional(r, g)
	}
	return g
}

// generate returns records with the field id and random other fields, and the expected rows. Each
// version of the schema adds fields and removes a field.
func generate(topic string, r *rand.Rand, n, versions int) (records []sdk.Record, want []any) {
	id := int64(-1)
	names, fields := []string{"id"}, []generator{{sdk.Required(sdk.Int64), func() (any, any) { id++; return id, fmt.Sprint(id) }}}
	records = conntest.Numbered(topic, n)
	var g generator
	for i := range records {
		if i%(n/versions) == 0 {
			keep := max(1, len(names)-1)
			names, fields = names[:keep:keep], fields[:keep:keep]
			for j := range 8 {
				names, fields = append(names, fmt.Sprintf("c%d_%d", i, j)), append(fields, randomType(r, 0))
			}
			g = structOf(names, fields)
		}
		value, row := g.next()
		records[i].Value, want = sdk.Data{Schema: g.schema, Value: value}, append(want, row)
	}
	return records, want
}
