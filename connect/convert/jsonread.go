package convert

import (
	"bytes"
	"encoding/json"
	"fmt"
	"strconv"

	"github.com/moldau/moldau/connect/avro"
	"github.com/moldau/moldau/connect/sdk"
	"github.com/moldau/moldau/internal/codec/jsonscan"
)

// jsonParser reads JSON into the Go types of a schema, in one pass.
type jsonParser struct {
	defaults      bool // defaults also replace null in optional fields
	ignoreUnknown bool // members that the schema does not have are dropped

	plans map[*sdk.Schema]*jsonPlan
	last  *jsonPlan
	in    jsonscan.Scanner
}

// jsonPlan holds what a parser derives from a schema.
type jsonPlan struct {
	*sdk.Schema
	plain  sdk.Type // the schema's type, or 0 for a logical type
	elem   *jsonPlan
	fields []fieldPlan
	index  map[string]int // of the first field with each name
}

type fieldPlan struct {
	*jsonPlan
	prefix []byte // the quoted name and the colon; nil if an earlier field has the name
}

func newJSONPlan(s *sdk.Schema) *jsonPlan {
	plan := &jsonPlan{Schema: s}
	switch s.Name {
	case sdk.DecimalName, sdk.DateName, sdk.TimeName, sdk.TimestampName:
		return plan
	}
	plan.plain = s.Type
	if s.Elem != nil {
		plan.elem = newJSONPlan(s.Elem)
	}
	if s.Type == sdk.Object {
		plan.index = make(map[string]int, len(s.Fields))
	}
	for i, f := range s.Fields {
		field := fieldPlan{jsonPlan: newJSONPlan(f.Schema)}
		if _, taken := plan.index[f.Name]; !taken {
			plan.index[f.Name], field.prefix = i, append(sdk.AppendQuoted(nil, f.Name), ':')
		}
		plan.fields = append(plan.fields, field)
	}
	return plan
}

// parseWith parses a JSON value with a schema, which may be nil.
func parseWith(s *sdk.Schema, payload []byte) (sdk.Data, error) {
	return new(jsonParser).parse(s, payload)
}

// parse is like parseWith.
func (p *jsonParser) parse(s *sdk.Schema, payload []byte) (sdk.Data, error) {
	if s == nil {
		value, err := sdk.ParseJSON(payload)
		return sdk.Data{Value: value}, err
	}
	if p.last == nil || p.last.Schema != s {
		p.last = p.planOf(s)
	}
	p.in = jsonscan.Scanner{Data: payload, DepthMax: jsonscan.StandardDepth}
	value, mismatch := p.value(p.last)
	err := p.in.Finish()
	p.in = jsonscan.Scanner{} // the payload may be part of a large batch
	if err != nil {
		return sdk.Data{}, err
	}
	return sdk.Data{Schema: s, Value: value}, mismatch
}

func (p *jsonParser) planOf(s *sdk.Schema) *jsonPlan {
	if p.plans[s] == nil {
		if p.plans == nil || len(p.plans) >= schemasMax {
			p.plans = map[*sdk.Schema]*jsonPlan{}
		}
		p.plans[s] = newJSONPlan(s)
	}
	return p.plans[s]
}

// value consumes a whole value, even if it does not match the schema. The scanner keeps the syntax errors.
func (p *jsonParser) value(plan *jsonPlan) (any, error) {
	switch c := p.in.Peek(); {
	case c == 'n':
		p.in.Word("null")
		return nullOf(plan.Schema, p.defaults)
	case c == '"' && plan.plain == sdk.String:
		return p.in.Text(), nil
	case c == '-' || c-'0' <= 9:
		return p.number(plan)
	case c == '{' && plan.plain == sdk.Object:
		return p.object(plan)
	case c == '{' && plan.plain == sdk.Map:
		return p.entries(plan.elem)
	case c == '[' && plan.plain == sdk.Array:
		return p.array(plan.elem)
	}
	value := p.in.Value(jsonscan.Form{Number: numberText})
	if p.in.Err != nil {
		return nil, nil
	}
	if _, isBool := value.(bool); isBool && plan.plain == sdk.Boolean {
		return value, nil
	}
	return shapeScalar(plan.Schema, value)
}

func numberText(text []byte, _ int64, _ bool) (any, error) { return json.Number(text), nil }

// nullOf returns the value that null stands for.
func nullOf(s *sdk.Schema, defaults bool) (any, error) {
	if s.Default != nil && (defaults || !s.Optional) {
		return s.Default, nil
	}
	if s.Optional {
		return nil, nil
	}
	return nil, fmt.Errorf("null for a required value of type %s", s.Type)
}

// number converts the common numbers without a copy of their text.
func (p *jsonParser) number(plan *jsonPlan) (any, error) {
	text, n, small := p.in.Number()
	switch {
	case p.in.Err != nil:
		return nil, nil
	case small && plan.plain == sdk.Int64:
		return n, nil
	case small && plan.plain == sdk.Int32 && int64(int32(n)) == n:
		return int32(n), nil
	case small && plan.Name == sdk.TimestampName:
		return sdk.TimeOf(plan.Schema, n), sdk.CheckTimeNumber(plan.Schema, n)
	case plan.plain == sdk.Float64:
		f, err := strconv.ParseFloat(string(text), 64)
		if err == nil {
			return f, nil
		}
	}
	return shapeScalar(plan.Schema, json.Number(text))
}

func (p *jsonParser) array(elem *jsonPlan) (_ any, first error) {
	list := []any{}
	for more := p.in.Open(']'); more; more = p.in.More(']') {
		if first != nil {
			p.in.Skip()
			continue
		}
		value, err := p.value(elem)
		if err != nil {
			first = fmt.Errorf("[%d]: %w", len(list), err)
		}
		list = append(list, value)
	}
	return list, first
}

// member consumes the value of a member. It returns an error in place of the value, because a later member
// with the same name replaces both.
func (p *jsonParser) member(plan *jsonPlan) (value any, failed bool) {
	value, err := p.value(plan)
	if err != nil {
		return memberError{err}, true
	}
	return value, false
}

type memberError struct{ cause error }

func (p *jsonParser) entries(elem *jsonPlan) (any, error) {
	entries, suspect := map[string]any{}, false
	for more := p.in.Open('}'); more; more = p.in.More('}') {
		name := string(p.in.Name())
		value, failed := p.member(elem)
		entries[name], suspect = value, suspect || failed
	}
	if suspect {
		for _, name := range sdk.SortedKeys(entries) {
			if e, failed := entries[name].(memberError); failed {
				return nil, fmt.Errorf("%s: %w", name, e.cause)
			}
		}
	}
	return entries, nil
}

// absent is the value of a field until its member is read.
type absent struct{}

func (p *jsonParser) object(plan *jsonPlan) (_ any, err error) {
	out := sdk.NewStruct(plan.Schema)
	for i := range out.Values {
		out.Values[i] = absent{}
	}
	var unknown map[string]bool // whether the member has a value
	for next, more := 0, p.in.Open('}'); more; more = p.in.More('}') {
		i, name := p.field(plan, next)
		if i >= 0 {
			out.Values[i], _ = p.member(plan.fields[i].jsonPlan)
			next = i + 1
			continue
		}
		if !p.ignoreUnknown {
			if unknown == nil {
				unknown = map[string]bool{}
			}
			unknown[string(name)] = p.in.Peek() != 'n'
		}
		p.in.Skip()
	}
	for i, value := range out.Values {
		switch value := value.(type) {
		case absent:
			out.Values[i], err = nullOf(plan.Fields[i].Schema, true)
		case memberError:
			err = value.cause
		}
		if err != nil {
			return nil, fmt.Errorf("%s: %w", plan.Fields[i].Name, err)
		}
	}
	return out, unknownError(unknown)
}

// field consumes the name of a member, and returns the index of its field, or -1 and the name. Most producers
// write the members in the schema's order, so next is tried first.
func (p *jsonParser) field(plan *jsonPlan, next int) (int, []byte) {
	if next < len(plan.fields) {
		prefix := plan.fields[next].prefix
		p.in.Peek()
		if prefix != nil && bytes.HasPrefix(p.in.Data[p.in.Pos:], prefix) {
			p.in.Pos += len(prefix)
			return next, nil
		}
	}
	name := p.in.Name()
	if i, ok := plan.index[string(name)]; ok {
		return i, nil
	}
	return -1, name
}

// unknownError returns the error for the first unknown member that is not null.
func unknownError(unknown map[string]bool) error {
	if unknown == nil {
		return nil
	}
	for _, name := range sdk.SortedKeys(unknown) {
		if unknown[name] {
			return fmt.Errorf("%s: %w", name, avro.ErrUnknownField)
		}
	}
	return nil
}
