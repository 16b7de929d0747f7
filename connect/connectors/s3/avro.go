package s3

import (
	"bytes"
	"compress/flate"
	"crypto/sha256"
	"encoding/binary"
	"errors"
	"fmt"
	"hash/crc32"
	"io"

	"github.com/klauspost/compress/s2"

	"github.com/moldau/moldau/connect/avro"
	"github.com/moldau/moldau/connect/sdk"
	"github.com/moldau/moldau/internal/codec/avrobin"
	"github.com/moldau/moldau/serde/schema"
)

// blockBytesMax is the size at which a block of an Avro file is closed.
const blockBytesMax = 64 << 10

// errNoSchema is returned for a value without a schema, which Avro and Parquet files require.
var errNoSchema = errors.New("the value is not a struct with a schema: use the avro, protobuf or jsonschema converter, or json with schemas.enable=true")

// avroFormat returns the format that writes Avro object container files:
//
//	"Obj" 1, map of avro.codec and avro.schema, sync marker
//	blocks of: count long, size long, values, sync marker
func avroFormat(codec string) *format {
	return &format{extension: ".avro", typed: true, open: func(to io.Writer, name string, s *sdk.Schema) (encoder, error) {
		return newAvroFile(to, codec, name, s)
	}}
}

type avroFile struct {
	to     io.Writer
	codec  string
	root   *schema.AvroType
	marker []byte
	block  []byte
	count  int64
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
	sum := sha256.Sum256([]byte(name)) // a random marker would produce a different file after a restart
	f := &avroFile{to: to, codec: codec, root: parsed.(*schema.AvroSchema).Root, marker: sum[:16]}
	head := avrobin.AppendItemsStart([]byte("Obj\x01"), 2)
	for _, s := range []string{"avro.codec", codec, "avro.schema", text} {
		head = avrobin.AppendBytes(head, s)
	}
	_, err = to.Write(append(avrobin.AppendItemsEnd(head), f.marker...))
	return f, err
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
	if f.count == 0 {
		return nil
	}
	compressed := f.block
	switch f.codec {
	case "deflate":
		var b bytes.Buffer
		w, err := flate.NewWriter(&b, flate.DefaultCompression)
		if err == nil {
			_, err = w.Write(f.block)
		}
		if err == nil {
			err = w.Close()
		}
		if err != nil {
			return fmt.Errorf("pack a block: %w", err)
		}
		compressed = b.Bytes()
	case "snappy":
		compressed = binary.BigEndian.AppendUint32(s2.EncodeSnappy(nil, f.block), crc32.ChecksumIEEE(f.block))
	}
	out := avrobin.AppendBytes(avrobin.AppendLong(nil, f.count), compressed)
	_, err := f.to.Write(append(out, f.marker...))
	f.block, f.count = f.block[:0], 0
	return err
}

func (f *avroFile) close() error { return f.end() }
