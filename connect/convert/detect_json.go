package convert

import (
	"encoding/json"
	"errors"
	"fmt"
	"slices"

	"github.com/moldau/moldau/connect/sdk"
	"github.com/moldau/moldau/serde"
)

// additionalField holds the members of an object that its JSON schema does not declare.
const additionalField = "_additional"

// openJSONFormat reads all documents that a JSON schema allows. A part without a Connect type becomes its JSON text.
type openJSONFormat struct {
	format
	parser jsonParser
	known  map[*serde.Codec]*openPart
}

// openPart is a part of a JSON schema.
type openPart struct {
	schema *sdk.Schema
	// hasText means that the part or an inner one is JSON text.
	hasText bool
	// inner holds the parts for the fields of an object, or for the elements of an array.
	inner []*openPart
}

func textPart() *openPart { return &openPart{schema: sdk.Optional(sdk.String), hasText: true} }

// withoutNull returns the other alternative of a part that allows null and one type, or else the part.
func (p *jsonPart) withoutNull() *jsonPart {
	if types, _ := p.Type.([]any); len(types) == 2 && slices.Contains(types, "null") {
		other := *p
		other.Type = types[1-slices.Index(types, "null")]
		return &other
	}
	alternatives := slices.Concat(p.OneOf, p.AnyOf)
	at := slices.IndexFunc(alternatives, func(a *jsonPart) bool { return a != nil && a.Type == "null" })
	if len(alternatives) == 2 && at >= 0 && alternatives[1-at] != nil {
		return alternatives[1-at]
	}
	return p
}

func openPartOf(p *jsonPart, depth int) *openPart {
	if p == nil || depth > schemaDepthMax {
		return textPart()
	}
	p = p.withoutNull()
	isCombined := p.AllOf != nil || p.AnyOf != nil || p.OneOf != nil
	isPlain := !isCombined && p.Ref == "" && p.Kind == ""
	o := &openPart{schema: &sdk.Schema{Name: p.Title, Optional: true}}
	switch {
	case isPlain && p.Type == "array":
		o.inner = []*openPart{openPartOf(p.Items, depth+1)}
		o.schema.Type, o.schema.Elem = sdk.Array, o.inner[0].schema
	case isPlain && p.Type == "object" && len(p.Properties) == 0:
		return textPart()
	case isPlain && p.Type == "object":
		o.schema.Type = sdk.Object
		names := slices.DeleteFunc(sdk.SortedKeys(p.Properties), func(name string) bool { return name == "" })
		slices.SortStableFunc(names, func(a, b string) int { return p.Properties[a].index() - p.Properties[b].index() })
		for _, name := range names {
			inner := openPartOf(p.Properties[name], depth+1)
			o.inner = append(o.inner, inner)
			o.schema.Fields = append(o.schema.Fields, sdk.Field{Name: name, Schema: inner.schema})
		}
	default:
		if o.schema = p.schema(depth).AsOptional(); o.schema == nil {
			return textPart()
		}
	}
	o.hasText = slices.ContainsFunc(o.inner, func(inner *openPart) bool { return inner.hasText })
	return o
}

func (j *openJSONFormat) read(codec *serde.Codec, payload []byte) (sdk.Data, error) {
	root := j.known[codec]
	if root == nil {
		var part *jsonPart
		_ = json.Unmarshal([]byte(codec.Schema().String()), &part) // a part of another form has no type
		if j.known == nil || len(j.known) >= schemasMax {
			j.known = map[*serde.Codec]*openPart{}
		}
		root = openPartOf(part, 0)
		j.known[codec] = root
	}
	if !root.hasText {
		if data, err := j.parser.parse(root.schema, payload); err == nil {
			return data, nil
		}
	}
	value, err := j.readPart(root, payload)
	return sdk.Data{Schema: root.schema, Value: value}, err
}

// readPart is slower than the parser, because it scans a text once for each level.
func (j *openJSONFormat) readPart(p *openPart, text json.RawMessage) (any, error) {
	switch {
	case text == nil || string(text) == "null":
		return nil, nil
	case p.inner == nil && p.hasText:
		return string(text), json.Unmarshal(text, new(json.RawMessage))
	case p.inner == nil:
		data, err := j.parser.parse(p.schema, text)
		return data.Value, err
	case p.schema.Type == sdk.Object:
		return j.readObject(p, text)
	}
	var elements []json.RawMessage
	err := json.Unmarshal(text, &elements)
	values := make([]any, len(elements))
	for i := 0; i < len(elements) && err == nil; i++ {
		values[i], err = j.readPart(p.inner[0], elements[i])
	}
	return values, err
}

func (j *openJSONFormat) readObject(p *openPart, text json.RawMessage) (_ any, err error) {
	var members map[string]json.RawMessage
	if err := json.Unmarshal(text, &members); err != nil {
		return nil, errors.New("the value is not a JSON object")
	}
	object := &sdk.Struct{Schema: p.schema, Values: make([]any, len(p.inner))}
	for i, f := range p.schema.Fields {
		if object.Values[i], err = j.readPart(p.inner[i], members[f.Name]); err != nil {
			return nil, fmt.Errorf("%s: %w", f.Name, err)
		}
		delete(members, f.Name)
	}
	if len(members) == 0 {
		return object, nil
	}
	extended := *p.schema
	extended.Fields = append(slices.Clip(extended.Fields), sdk.Field{Name: additionalField, Schema: textPart().schema})
	rest, err := json.Marshal(members)
	return &sdk.Struct{Schema: &extended, Values: append(object.Values, string(rest))}, err
}
