package convert

import (
	"encoding/json"
	"slices"

	"github.com/moldau/moldau/connect/sdk"
	"github.com/moldau/moldau/serde"
	"github.com/moldau/moldau/serde/schema"
)

// jsonSchemaFormat encodes plain JSON with a JSON Schema in the registry. Connect attributes that
// JSON Schema cannot express are stored in keywords that start with "connect.".
type jsonSchemaFormat struct {
	known  map[*serde.Codec]*sdk.Schema
	parser jsonParser
}

func newJSONSchemaFormat(c *sdk.Config) format {
	parser := jsonParser{ignoreUnknown: c.Bool(ignoreUnknownKey.Name)}
	return &jsonSchemaFormat{known: map[*serde.Codec]*sdk.Schema{}, parser: parser}
}

func (*jsonSchemaFormat) kind() schema.Type { return schema.JSON }

var jsonTypes = map[sdk.Type]string{
	sdk.Int8: "integer", sdk.Int16: "integer", sdk.Int32: "integer", sdk.Int64: "integer", sdk.Float32: "number", sdk.Float64: "number",
	sdk.Boolean: "boolean", sdk.String: "string", sdk.Bytes: "string", sdk.Array: "array", sdk.Map: "object", sdk.Object: "object",
}

func (*jsonSchemaFormat) text(s *sdk.Schema, _ *serde.Codec, _ bool) (string, error) {
	t, err := jsonSchemaOf(s, -1, 0)
	if err != nil {
		return "", err
	}
	b, err := json.Marshal(t)
	return string(b), err
}

func jsonSchemaOf(s *sdk.Schema, index, depth int) (map[string]any, error) {
	if depth > schemaDepthMax {
		return nil, errDeepSchema
	}
	out := map[string]any{"type": jsonTypes[s.Type]}
	var err error
	switch s.Type {
	case sdk.Array:
		out["items"], err = jsonSchemaOf(s.Elem, -1, depth+1)
	case sdk.Map:
		out["connect.type"] = "map"
		out["additionalProperties"], err = jsonSchemaOf(s.Elem, -1, depth+1)
	case sdk.Object:
		properties := map[string]any{}
		for i, f := range s.Fields {
			if properties[f.Name], err = jsonSchemaOf(f.Schema, i, depth+1); err != nil {
				return nil, err
			}
		}
		out["properties"] = properties
	case sdk.Boolean, sdk.String:
	default:
		out["connect.type"] = s.Type.String()
		if s.Name == sdk.DecimalName {
			out["type"] = "number"
		}
	}
	if s.Name != "" {
		out["title"] = s.Name
	}
	if len(s.Parameters) > 0 {
		out["connect.parameters"] = s.Parameters
	}
	if s.Optional {
		out = map[string]any{"oneOf": []any{map[string]any{"type": "null"}, out}}
	}
	if index >= 0 {
		out["connect.index"] = index
	}
	return out, err
}

func (*jsonSchemaFormat) write(codec *serde.Codec, d sdk.Data) ([]byte, error) {
	text, err := sdk.JSON{}.Append(nil, d)
	if err != nil {
		return nil, err
	}
	return codec.FromJSON(text)
}

func (j *jsonSchemaFormat) read(codec *serde.Codec, payload []byte) (sdk.Data, error) {
	s, known := j.known[codec]
	if !known {
		var root jsonPart
		if json.Unmarshal([]byte(codec.Schema().String()), &root) == nil {
			s = root.schema(0)
		}
		remember(j.known, codec, s)
	}
	return j.parser.parse(s, payload) // s is nil if a Connect schema cannot express the JSON schema
}

// jsonPart holds the JSON Schema keywords that Connect schemas can represent.
type jsonPart struct {
	Type       any                  `json:"type"`
	Title      string               `json:"title"`
	Properties map[string]*jsonPart `json:"properties"`
	Required   []string             `json:"required"`
	Items      *jsonPart            `json:"items"`
	Values     any                  `json:"additionalProperties"`
	OneOf      []*jsonPart          `json:"oneOf"`
	Ref        string               `json:"$ref"`
	AllOf      []any                `json:"allOf"`
	AnyOf      []*jsonPart          `json:"anyOf"`
	Kind       string               `json:"connect.type"`
	Index      *int                 `json:"connect.index"`
	Parameters map[string]string    `json:"connect.parameters"`
	Enum       []any                `json:"enum"`
}

// schema returns the equivalent Connect schema, or nil if there is none.
func (p *jsonPart) schema(depth int) *sdk.Schema {
	if p == nil || depth > schemaDepthMax || p.Ref != "" || p.AllOf != nil || p.AnyOf != nil {
		return nil
	}
	if len(p.OneOf) == 2 && p.OneOf[0] != nil && p.OneOf[0].Type == "null" {
		return p.OneOf[1].schema(depth + 1).AsOptional()
	}
	kind, _ := p.Type.(string)
	s := &sdk.Schema{Name: p.Title, Parameters: p.Parameters}
	switch s.Type = sdk.TypeOf(p.Kind); {
	case p.OneOf != nil || kind == "":
		return nil
	case s.Type != 0 && s.Type < sdk.Array: // a primitive type
	case kind == "integer":
		s.Type = sdk.Int64
	case kind == "number":
		s.Type = sdk.Float64
	case kind == "boolean":
		s.Type = sdk.Boolean
	case kind == "string":
		s.Type = sdk.String
	case kind == "array":
		s.Type = sdk.Array
		if s.Elem = p.Items.schema(depth + 1); s.Elem == nil {
			return nil
		}
	case kind == "object" && p.Kind == "map":
		b, err := json.Marshal(p.Values)
		var inner jsonPart
		if err != nil || json.Unmarshal(b, &inner) != nil {
			return nil
		}
		s.Type = sdk.Map
		if s.Elem = inner.schema(depth + 1); s.Elem == nil {
			return nil
		}
	case kind == "object":
		s.Type = sdk.Object
		names := sdk.SortedKeys(p.Properties)
		slices.SortStableFunc(names, func(a, b string) int { return p.Properties[a].index() - p.Properties[b].index() })
		for _, name := range names {
			inner := p.Properties[name].schema(depth + 1)
			if inner == nil {
				return nil
			}
			if p.Properties[name].Index == nil && !slices.Contains(p.Required, name) {
				inner = inner.AsOptional()
			}
			s.Fields = append(s.Fields, sdk.Field{Name: name, Schema: inner})
		}
	default:
		return nil
	}
	if _, err := s.Scale(); s.Name == sdk.DecimalName && err != nil {
		return nil
	}
	if s.Name == sdk.DecimalName || s.Name == sdk.DateName || s.Name == sdk.TimeName || s.Name == sdk.TimestampName {
		s.Version = 1
	}
	return s
}

func (p *jsonPart) index() int {
	if p == nil || p.Index == nil {
		return 1 << 30
	}
	return *p.Index
}
