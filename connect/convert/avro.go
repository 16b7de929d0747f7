package convert

import (
	"github.com/moldau/moldau/connect/avro"
	"github.com/moldau/moldau/connect/sdk"
	"github.com/moldau/moldau/internal/codec/timeunit"
	"github.com/moldau/moldau/serde"
	"github.com/moldau/moldau/serde/schema"
)

// avroFormat encodes and decodes Avro. It converts each Avro schema to a Connect schema only once.
type avroFormat struct {
	schemas map[*serde.Codec]*sdk.Schema
	encoder avro.Encoder
}

var timeUnitKey = sdk.Key{Name: "time.unit", OneOf: timeunit.Names(),
	Doc: "The unit of a bare number for a date or time field of a registered schema. By default it is rejected."}

func newAvroFormat(c *sdk.Config) format {
	encoder := avro.Encoder{
		IgnoreUnknownFields: c.Bool(ignoreUnknownKey.Name), TimeUnit: timeunit.Unit(c.Lower(timeUnitKey.Name)),
	}
	return &avroFormat{schemas: map[*serde.Codec]*sdk.Schema{}, encoder: encoder}
}

func (*avroFormat) kind() schema.Type { return schema.Avro }

func (*avroFormat) text(s *sdk.Schema, _ *serde.Codec, _ bool) (string, error) {
	return avro.Text(s)
}

func (a *avroFormat) write(codec *serde.Codec, d sdk.Data) ([]byte, error) {
	return a.encoder.Append(nil, codec.Schema().(*schema.AvroSchema).Root, d.Schema, d.Value)
}

func (a *avroFormat) read(codec *serde.Codec, payload []byte) (sdk.Data, error) {
	root := codec.Schema().(*schema.AvroSchema).Root
	s := a.schemas[codec]
	if s == nil {
		var err error
		if s, err = avro.SchemaOf(root); err != nil {
			return sdk.Data{}, err
		}
		remember(a.schemas, codec, s)
	}
	value, err := avro.Read(root, s, payload)
	return sdk.Data{Schema: s, Value: value}, err
}
