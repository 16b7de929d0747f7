package s3

import (
	"errors"
	"io"

	"github.com/moldau/moldau/connect/avro"
	"github.com/moldau/moldau/connect/internal/connectors/internal/avrofile"
	"github.com/moldau/moldau/connect/sdk"
	"github.com/moldau/moldau/serde/schema"
)

// blockBytesMax is the size at which a block of an Avro file is closed.
const blockBytesMax = 64 << 10

// errNoSchema is returned for a value without a schema, which Avro and Parquet files require.
var errNoSchema = errors.New("the value is not a struct with a schema: use the avro, protobuf or jsonschema converter, or json with schemas.enable=true")

// avroFormat returns the format that writes Avro object container files.
func avroFormat(codec string) *format {
	return &format{extension: ".avro", typed: true, open: func(to io.Writer, name string, s *sdk.Schema) (encoder, error) {
		return newAvroFile(to, codec, name, s)
	}}
}

type avroFile struct {
	to    *avrofile.Writer
	root  *schema.AvroType
	block []byte
	count int
}

func newAvroFile(to io.Writer, codec, name string, s *sdk.Schema) (*avroFile, error) {
	if s == nil || s.Type != sdk.Object {
		return nil, errNoSchema
	}
	row := *s
	row.Optional = false // tombstones are filtered out earlier
	text, err := avro.Text(&row)
	if err != nil {
		return nil, err
	}
	parsed, err := schema.ParseStored(schema.Avro, text)
	if err != nil {
		return nil, err
	}
	w, err := avrofile.NewWriter(to, avrofile.Header{Schema: text, Codec: codec, Seed: []byte(name)})
	return &avroFile{to: w, root: parsed.(*schema.AvroSchema).Root}, err
}

func (f *avroFile) add(d sdk.Data) error {
	block, err := avro.Append(f.block, f.root, d.Schema, d.Value)
	if err != nil {
		return err
	}
	f.block, f.count = block, f.count+1
	if len(f.block) >= blockBytesMax {
		return f.end()
	}
	return nil
}

// end writes the open block.
func (f *avroFile) end() error {
	err := f.to.WriteBlock(f.count, f.block)
	f.block, f.count = f.block[:0], 0
	return err
}

func (f *avroFile) close() error { return f.end() }
