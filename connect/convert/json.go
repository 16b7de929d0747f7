package convert

import (
	"bytes"
	"context"
	"encoding/base64"
	"encoding/json"
	"fmt"
	"slices"
	"strconv"

	"github.com/moldau/moldau/connect/avro"
	"github.com/moldau/moldau/connect/sdk"
	"github.com/moldau/moldau/internal/codec/logical"
)

// schemasMax is the maximum number of schemas that a converter caches. The cache is cleared when it
// is full.
const schemasMax = 1000

// jsonConverter implements Kafka's JsonConverter.
type jsonConverter struct {
	schemas bool
	part    string // the part of a record that the converter reads
	write   structWriter
	parser  jsonParser
	fixed   *sdk.Schema // from schema.content
	written map[*sdk.Schema][]byte
	read    map[string]*sdk.Schema
	size    int // size of the last written value, an estimate for the next

	// The last schema that was read, and the bytes before the payload in an envelope that has it.
	last   *sdk.Schema
	prefix []byte
}

func openJSON(c *sdk.Config, o Options) (Converter, error) {
	j := &jsonConverter{
		part:    o.part(),
		schemas: c.Bool("schemas.enable"),
		write:   structWriter{JSON: sdk.JSON{DecimalsAsBytes: c.Lower("decimal.format") == "base64", DefaultForNull: c.Bool("replace.null.with.default")}},
		written: map[*sdk.Schema][]byte{}, read: map[string]*sdk.Schema{},
	}
	j.parser = jsonParser{defaults: j.write.DefaultForNull, ignoreUnknown: c.Bool(ignoreUnknownKey.Name)}
	if text := c.Text("schema.content"); text != "" {
		var err error
		if j.fixed, err = parseSchema([]byte(text), 0); err != nil {
			return nil, fmt.Errorf("schema.content: %w", err)
		}
	}
	return j, nil
}

// sizeSpare is the extra capacity allocated beyond the size of the previous value. sizeMax limits
// this preallocation.
const sizeSpare, sizeMax = 32, 64 << 10

func (j *jsonConverter) Write(_ context.Context, _ string, d sdk.Data) ([]byte, error) {
	return j.Append(nil, d)
}

func (j *jsonConverter) Append(out []byte, d sdk.Data) ([]byte, error) {
	if d.Value == nil && (d.Schema == nil || d.Schema.Optional && d.Schema.Default == nil) {
		return nil, nil
	}
	if cap(out) < j.size-sizeSpare {
		out = make([]byte, 0, j.size)
	}
	if !j.schemas || j.fixed != nil {
		out, err := j.write.Append(out, d)
		j.size = min(len(out)+sizeSpare, sizeMax)
		return out, err
	}
	text := j.written[d.Schema]
	if text == nil {
		var err error
		if text, err = AppendSchema([]byte(`{"schema":`), d.Schema); err != nil {
			return nil, err
		}
		text = append(text, `,"payload":`...)
		if len(j.written) >= schemasMax {
			clear(j.written)
		}
		j.written[d.Schema] = text
	}
	out, err := j.write.Append(append(out, text...), d)
	out = append(out, '}')
	j.size = min(len(out)+sizeSpare, sizeMax)
	return out, err
}

func (j *jsonConverter) Read(_ context.Context, _ string, b []byte) (sdk.Data, error) {
	if len(b) == 0 {
		return sdk.Data{}, nil
	}
	rest, repeats := bytes.CutPrefix(b, j.prefix)
	if repeats && j.last != nil && bytes.HasSuffix(rest, []byte("}")) { // the schema is most of a record
		data, err := j.parser.parse(j.last, rest[:len(rest)-1])
		if err == nil { // otherwise the envelope may have further members
			return data, nil
		}
	}
	payload, s := json.RawMessage(b), j.fixed
	if j.schemas && s == nil {
		var envelope map[string]json.RawMessage
		if err := json.Unmarshal(b, &envelope); err != nil || len(envelope) != 2 || envelope["payload"] == nil || envelope["schema"] == nil {
			return sdk.Data{}, envelopeError(j.part, b)
		}
		payload = envelope["payload"]
		if text := envelope["schema"]; string(text) != "null" {
			if s = j.read[string(text)]; s == nil {
				var err error
				if s, err = parseSchema(text, 0); err != nil {
					return sdk.Data{}, err
				}
				if len(j.read) >= schemasMax {
					clear(j.read)
				}
				j.read[string(text)] = s
			}
			j.last, j.prefix = s, fmt.Appendf(j.prefix[:0], `{"schema":%s,"payload":`, []byte(text))
		}
	}
	data, err := j.parser.parse(s, payload)
	if err != nil {
		return data, adviseConverter(j.part, b, adviseSetting(j.part, err))
	}
	return data, nil
}

// parseWith parses a JSON value with a schema, which may be nil.
func parseWith(s *sdk.Schema, payload []byte) (sdk.Data, error) {
	return jsonParser{}.parse(s, payload)
}

// jsonParser holds the settings for parsing JSON with a schema.
type jsonParser struct {
	defaults      bool // defaults also replace null in optional fields
	ignoreUnknown bool // members that the schema does not have are dropped
}

// parse is like parseWith.
func (p jsonParser) parse(s *sdk.Schema, payload []byte) (sdk.Data, error) {
	if s == nil {
		value, err := sdk.ParseJSON(payload)
		return sdk.Data{Value: value}, err
	}
	asText := func(number string) any { return json.Number(number) } // a float64 cannot hold every decimal
	value, err := sdk.ParseJSONWith(payload, asText)
	if err != nil {
		return sdk.Data{}, err
	}
	value, err = p.shape(s, value)
	return sdk.Data{Schema: s, Value: value}, err
}

// shape converts a plain JSON value to the Go types of a schema.
func (p jsonParser) shape(s *sdk.Schema, value any) (any, error) {
	if value == nil {
		if s.Default != nil && (p.defaults || !s.Optional) {
			return s.Default, nil
		}
		if s.Optional {
			return nil, nil
		}
		return nil, fmt.Errorf("null for a required value of type %s", s.Type)
	}
	if n, ok := value.(json.Number); ok && s.Name != sdk.DecimalName {
		var err error
		if value, err = shapeNumber(s, n); err != nil {
			return nil, err
		}
	}
	switch s.Name {
	case sdk.DecimalName:
		return shapeDecimal(s, value)
	case sdk.DateName, sdk.TimeName, sdk.TimestampName:
		n, err := sdk.Cast(value, sdk.Int64)
		if err != nil {
			return nil, err
		}
		return sdk.TimeOf(s, n.(int64)), sdk.CheckTimeNumber(s, n.(int64))
	}
	switch s.Type {
	case sdk.Bytes:
		if text, ok := value.(string); ok {
			return base64.StdEncoding.DecodeString(text)
		}
	case sdk.Array:
		if list, ok := value.([]any); ok {
			for i := range list {
				var err error
				if list[i], err = p.shape(s.Elem, list[i]); err != nil {
					return nil, fmt.Errorf("[%d]: %w", i, err)
				}
			}
			return list, nil
		}
	case sdk.Map:
		if m, ok := value.(map[string]any); ok {
			for name, inner := range m { //det:ok the entries are independent
				var err error
				if m[name], err = p.shape(s.Elem, inner); err != nil {
					return nil, fmt.Errorf("%s: %w", name, err)
				}
			}
			return m, nil
		}
	case sdk.Object:
		if m, ok := value.(map[string]any); ok {
			return p.shapeStruct(s, m)
		}
	default:
		text, isText := value.(string)
		if s.Type == sdk.Float32 || s.Type == sdk.Float64 {
			isText = isText && !slices.Contains([]string{"NaN", "Infinity", "-Infinity"}, text) // JSON cannot represent these as numbers
		}
		if (s.Type == sdk.String) == isText {
			return sdk.Cast(value, s.Type)
		}
	}
	return nil, fmt.Errorf("a value of type %T does not match the schema type %s", value, s.Type)
}

// shapeStruct converts an object, and removes its members.
func (p jsonParser) shapeStruct(s *sdk.Schema, members map[string]any) (_ any, err error) {
	out := sdk.NewStruct(s)
	for i, f := range s.Fields {
		inner, present := members[f.Name]
		delete(members, f.Name)
		field := p
		field.defaults = p.defaults || !present
		out.Values[i], err = field.shape(f.Schema, inner)
		if err != nil {
			return nil, fmt.Errorf("%s: %w", f.Name, err)
		}
	}
	for _, name := range sdk.SortedKeys(members) {
		if members[name] != nil && !p.ignoreUnknown {
			return nil, fmt.Errorf("%s: %w", name, avro.ErrUnknownField)
		}
	}
	return out, nil
}

// shapeNumber parses a number as an int64 or a float64. It rejects a number that s cannot hold.
func shapeNumber(s *sdk.Schema, n json.Number) (any, error) {
	if s.Type == sdk.Float32 || s.Type == sdk.Float64 {
		bits := 64
		if s.Type == sdk.Float32 {
			bits = 32
		}
		f, err := strconv.ParseFloat(string(n), bits)
		if err != nil {
			return nil, fmt.Errorf("%.60s is out of range", n)
		}
		return f, nil
	}
	if whole, err := n.Int64(); err == nil {
		return whole, nil
	}
	d, err := logical.ParseDecimal(string(n))
	if err == nil {
		d, err = d.Rescale(0)
	}
	if err != nil || !d.Unscaled.IsInt64() {
		return nil, fmt.Errorf("%.60s does not fit the schema type %s", n, s.Type)
	}
	return d.Unscaled.Int64(), nil
}

func shapeDecimal(s *sdk.Schema, value any) (any, error) {
	scale, err := s.Scale()
	if err != nil {
		return nil, err
	}
	if text, ok := value.(string); ok {
		b, err := base64.StdEncoding.DecodeString(text)
		return sdk.Decimal{Unscaled: sdk.FromTwosComplement(b), Scale: scale}, err
	}
	text := fmt.Sprint(value) // a json.Number, or a number that sdk.ParseJSON has parsed
	d, err := logical.ParseDecimal(text)
	if err == nil {
		d, err = d.Rescale(scale)
	}
	if err != nil {
		return nil, fmt.Errorf("%.60s is not a valid decimal: %w", text, err)
	}
	return sdk.Decimal(d), nil
}
