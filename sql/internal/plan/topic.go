package plan

import (
	"bytes"
	"encoding/binary"
	"encoding/json"
	"maps"
	"slices"
	"strings"

	"github.com/moldau/moldau/sql/internal/ast"
	"github.com/moldau/moldau/sql/internal/catalog"
	"github.com/moldau/moldau/sql/internal/format"
	"github.com/moldau/moldau/sql/internal/row"
	"github.com/moldau/moldau/sql/internal/types"
)

// samplesMax is the number of records from which the columns of an undeclared topic are inferred.
const samplesMax = 100

// undeclared returns a stream for a topic that a query names instead of a stream or a table. Its key
// is the string ROWKEY. Its columns come from the registry, or from a sample of JSON objects.
// Otherwise the whole value is the string ROWVAL.
func (p *planner) undeclared(t *ast.Table) *catalog.Source {
	if p.Strict || p.mode == Persistent || p.World == nil {
		return p.source(t, t.Name)
	}
	topic := t.Written
	if !p.topic(t, topic).Exists {
		if topic = t.Name; !p.topic(t, topic).Exists {
			return p.source(t, t.Name)
		}
	}
	text := format.Spec{Name: format.Kafka, Sampled: true}
	s := &catalog.Source{Name: t.Name, Topic: topic, Key: text.ForKey(1), Value: text}
	s.Schema = types.Schema{{Name: "ROWKEY", Type: types.String, Role: types.RoleKey}}
	values := types.Schema{{Name: "ROWVAL", Type: types.String}}
	var samples [][]byte
	if sampler, ok := p.World.(Sampler); ok {
		var err error
		samples, err = sampler.Sample(topic, samplesMax)
		check(t, err)
		samples = slices.DeleteFunc(samples, func(b []byte) bool { return len(b) == 0 })
	}
	if info := p.schemaOfTopic(topic, samples); info.Found {
		name := map[string]format.Name{"JSON": format.JSONSchema, "PROTOBUF": format.Protobuf}[info.Schema.Type]
		if name == "" {
			name = format.Avro
		}
		var err error
		values, s.Value, err = format.Infer(format.Spec{Name: name, Sampled: true}, info.Schema, false)
		check(t, err)
	} else if inferred := columnsOfJSON(samples); len(inferred) > 0 {
		values, s.Value = inferred, format.Spec{Name: format.JSON, Sampled: true}
	}
	for _, c := range values {
		if !reserved(c.Name) && s.Schema.Index(c.Name) < 0 {
			s.Schema = append(s.Schema, c)
		}
	}
	return s
}

// schemaOfTopic returns the registered schema of a topic's values. A missing or unreachable registry
// counts as no schema, because most topics without a declaration have none.
func (p *planner) schemaOfTopic(topic string, samples [][]byte) SchemaInfo {
	id := 0
	if len(samples) > 0 {
		last := samples[len(samples)-1]
		if len(last) < 5 || last[0] != 0 {
			return SchemaInfo{}
		}
		id = int(binary.BigEndian.Uint32(last[1:]))
	}
	info, _ := p.World.Schema(format.Subject(topic, false), 0)
	if !info.Found && id > 0 {
		info, _ = p.World.Schema("", id)
	}
	return info
}

// columnsOfJSON returns the fields of the samples that are JSON objects, sorted by name.
func columnsOfJSON(samples [][]byte) (schema types.Schema) {
	var objects []any
	for _, b := range samples {
		d := json.NewDecoder(bytes.NewReader(b))
		d.UseNumber()
		var object map[string]any
		if d.Decode(&object) == nil && object != nil {
			objects = append(objects, object)
		}
	}
	for _, f := range typeOfJSON(objects, 0).Fields {
		schema = append(schema, types.Column{Name: f.Name, Type: f.Type})
	}
	return schema
}

// typeOfJSON returns a type that can hold all values. Values of different kinds become strings.
func typeOfJSON(values []any, depth int) *types.Type {
	const depthMax = 20
	var elems []any
	var numbers []json.Number
	fields := map[string][]any{}
	kinds := map[types.Kind]bool{}
	caseMatters := false
	for _, v := range values {
		switch v := v.(type) {
		case bool:
			kinds[types.KindBoolean] = true
		case string:
			kinds[types.KindString] = true
		case json.Number:
			if _, err := v.Int64(); err != nil {
				kinds[types.KindDouble] = true
			}
			kinds[types.KindBigInt], numbers = true, append(numbers, v)
		case []any:
			kinds[types.KindArray], elems = true, append(elems, v...)
		case map[string]any:
			kinds[types.KindStruct] = true
			own := map[string]bool{}
			for name, field := range v { //det:ok the order of the values does not change their type
				name = strings.ToUpper(name)
				fields[name], own[name] = append(fields[name], field), true
			}
			caseMatters = caseMatters || len(own) < len(v)
		}
	}
	switch {
	case kinds[types.KindDouble] && len(kinds) == 2:
		return typeOfFractions(numbers)
	case len(kinds) != 1 || depth > depthMax:
	case kinds[types.KindBoolean]:
		return types.Boolean
	case kinds[types.KindBigInt]:
		return types.BigInt
	case kinds[types.KindArray]:
		return types.Array(typeOfJSON(elems, depth+1))
	case caseMatters && depth > 0:
		return types.Map(types.String, typeOfJSON(slices.Concat(slices.Collect(maps.Values(fields))...), depth+1)) //det:ok as above
	case len(fields) > 0:
		var list []types.Field
		for _, name := range slices.Sorted(maps.Keys(fields)) {
			list = append(list, types.Field{Name: name, Type: typeOfJSON(fields[name], depth+1)})
		}
		return types.Struct(list...)
	}
	return types.String
}

// typeOfFractions returns DOUBLE if that keeps all numbers, and otherwise a DECIMAL with room for others.
func typeOfFractions(numbers []json.Number) *types.Type {
	const wholeDigitsMin = 38
	if !slices.ContainsFunc(numbers, func(n json.Number) bool { return !format.IsDouble(n.String()) }) {
		return types.Double
	}
	whole, scale := wholeDigitsMin, 0
	for _, n := range numbers {
		v, own, err := row.ParseDecimal(n.String())
		if err != nil {
			return types.String
		}
		whole, scale = max(whole, len(v.Big().String())-own), max(scale, own)
	}
	if whole+scale > types.MaxPrecision {
		return types.String
	}
	return types.Decimal(whole+scale, scale)
}
