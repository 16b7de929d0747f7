package convert

import (
	"encoding/json"
	"errors"
	"fmt"
	"slices"
	"strings"

	"github.com/moldau/moldau/connect/sdk"
	"github.com/moldau/moldau/serde"
)

// additionalField holds the members of an object that its JSON schema does not declare. Its column is
// _additional, and the dot keeps it apart from a declared member with that name.
const additionalField = ".additional"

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

// openPartsMax limits the parts of a schema, because references can multiply them.
const openPartsMax = 10_000

// openBuilder derives the parts of one schema.
type openBuilder struct {
	Definitions map[string]*jsonPart `json:"definitions"`
	Defs        map[string]*jsonPart `json:"$defs"`

	path  []string // the references that lead to the current part
	parts int
}

// definition returns the part that a reference names in the schema's own definitions, or nil.
func (b *openBuilder) definition(ref string) *jsonPart {
	if name, ok := strings.CutPrefix(ref, "#/definitions/"); ok {
		return b.Definitions[name]
	}
	return b.Defs[strings.TrimPrefix(ref, "#/$defs/")]
}

// withImpliedType returns a part with the type that its properties or its enum imply.
func (p *jsonPart) withImpliedType() *jsonPart {
	typed := *p
	isOther := func(value any) bool {
		_, isText := value.(string)
		return !isText && value != nil
	}
	switch {
	case p.Type != nil:
	case len(p.Properties) > 0:
		typed.Type = "object"
	case len(p.Enum) > 0 && !slices.ContainsFunc(p.Enum, isOther):
		typed.Type = "string"
	}
	return &typed
}

func (b *openBuilder) partOf(p *jsonPart, depth int) *openPart {
	b.parts++
	if p == nil || depth > schemaDepthMax || b.parts > openPartsMax {
		return textPart()
	}
	p = p.withoutNull().withImpliedType()
	if p.Ref != "" && !slices.Contains(b.path, p.Ref) {
		b.path = append(b.path, p.Ref)
		defer func() { b.path = b.path[:len(b.path)-1] }()
		return b.partOf(b.definition(p.Ref), depth+1)
	}
	isPlain := p.Ref == "" && p.Kind == ""
	o := &openPart{schema: &sdk.Schema{Name: p.Title, Optional: true}}
	switch {
	case isPlain && p.Type == "array":
		o.inner = []*openPart{b.partOf(p.Items, depth+1)}
		o.schema.Type, o.schema.Elem = sdk.Array, o.inner[0].schema
	case isPlain && p.Type == "object" && len(p.Properties) == 0:
		return textPart()
	case isPlain && p.Type == "object":
		o.schema.Type = sdk.Object
		names := slices.DeleteFunc(sdk.SortedKeys(p.Properties), func(name string) bool { return name == "" })
		slices.SortStableFunc(names, func(a, b string) int { return p.Properties[a].index() - p.Properties[b].index() })
		for _, name := range names {
			inner := b.partOf(p.Properties[name], depth+1)
			o.inner = append(o.inner, inner)
			o.schema.Fields = append(o.schema.Fields, sdk.Field{Name: name, Schema: inner.schema})
		}
	default:
		o.schema = p.schema(depth).AsOptional()
		if o.schema == nil {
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
		var b openBuilder
		text := []byte(codec.Schema().String())
		_, _ = json.Unmarshal(text, &part), json.Unmarshal(text, &b) // a part of another form has no type
		if j.known == nil || len(j.known) >= schemasMax {
			j.known = map[*serde.Codec]*openPart{}
		}
		root = b.partOf(part, 0)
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
