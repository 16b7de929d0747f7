package convert

import (
	"context"
	"fmt"

	"github.com/moldau/moldau/connect/sdk"
	"github.com/moldau/moldau/internal/codec/jsonscan"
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

	envelope jsonscan.Envelope // of the last record that was read
	last     *sdk.Schema       // in that envelope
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

func (j *jsonConverter) Read(_ context.Context, _ string, b []byte) (data sdk.Data, err error) {
	if len(b) == 0 {
		return sdk.Data{}, nil
	}
	payload, repeats := j.envelope.Match(b) // the schema is most of a record
	if repeats {
		data, err = j.parser.parse(j.last, payload)
		if err == nil { // otherwise the envelope may have further members
			return data, nil
		}
	}
	payload, s := b, j.fixed
	if j.schemas && s == nil {
		payload, s, err = j.unwrap(b)
		if err != nil {
			return sdk.Data{}, err
		}
	}
	data, err = j.parser.parse(s, payload)
	if err != nil {
		return data, adviseConverter(j.part, b, adviseSetting(j.part, err))
	}
	return data, nil
}

// unwrap returns the payload of an envelope and its schema, which may be nil.
func (j *jsonConverter) unwrap(b []byte) (payload []byte, s *sdk.Schema, err error) {
	parts, err := jsonscan.Split(b, jsonscan.StandardDepth)
	if err != nil || parts.Others || parts.Schema == nil || parts.Payload == nil {
		return nil, nil, envelopeError(j.part, b)
	}
	s = j.read[string(parts.Schema)]
	if s == nil && string(parts.Schema) != "null" {
		s, err = parseSchema(parts.Schema, 0)
		if err != nil {
			return nil, nil, err
		}
		if len(j.read) >= schemasMax {
			clear(j.read)
		}
		j.read[string(parts.Schema)] = s
	}
	j.last = s
	j.envelope.Remember(parts)
	return parts.Payload, s, nil
}
