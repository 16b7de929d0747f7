package convert_test

import (
	"fmt"
	"math/rand/v2"
	"strings"

	"github.com/moldau/moldau/connect/sdk"
)

type object = map[string]any

// sample is a value for measurements.
type sample struct {
	name   string
	fields object
	typed  bool // the value has a schema
}

// samples returns a flat value with 150 bytes of JSON, a wide one with 20 kB and a nested one with 60 kB.
func samples() (all []sample) {
	r := rand.New(rand.NewPCG(1, 1))
	words := strings.Fields("alder brook cinder dune ember fjord grove heath islet juniper knoll lagoon")
	text := func(n int) string {
		chosen := make([]string, n)
		for i := range chosen {
			chosen[i] = words[r.IntN(len(words))]
		}
		return strings.Join(chosen, " ")
	}
	flat := func() object {
		return object{
			"id": r.Int64N(1e6), "sensor": text(2), "day": "2026-12-24", "reading": float64(r.IntN(1e6)) / 64,
			"sequence": 1e12 + r.Int64N(1e12), "valid": true, "remark": text(4),
		}
	}
	wide, nested := flat(), flat()
	for i := range 300 {
		wide[fmt.Sprint("measure_", i)], wide[fmt.Sprint("label_", i)] = r.Int64N(1e9), text(4)
	}
	items := make([]any, 300)
	for i := range items {
		items[i] = object{"reading": flat(), "tags": []any{text(1), text(2)}}
	}
	nested["items"] = items
	for _, s := range []sample{{"flat", flat(), true}, {"wide", wide, true}, {"nested", nested, true}} {
		all = append(all, s, sample{s.name + "-schemaless", s.fields, false})
	}
	return all
}

func (s sample) data(fields object) (d sdk.Data) {
	d.Value = fields
	if s.typed {
		d.Schema, d.Value = sdk.Infer(fields)
	}
	return d
}

func (s sample) text() string {
	text, _ := sdk.JSON{}.Append(nil, sdk.Data{Value: s.fields}) // the values are valid
	return string(text)
}
