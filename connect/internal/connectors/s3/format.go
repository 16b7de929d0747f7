package s3

import (
	"compress/gzip"
	"io"

	"github.com/moldau/moldau/connect/sdk"
)

// encoder writes the values of one object.
type encoder interface {
	// add writes a value. If it fails, no part of the value has been written.
	add(d sdk.Data) error
	// close writes the trailer.
	close() error
}

// format describes how values are encoded into objects.
type format struct {
	extension string
	// typed means that an object has a single schema, so a schema change starts a new object.
	typed bool
	// line, if set, returns the bytes to write for a record instead of its value.
	line func(r *sdk.Record) ([]byte, error)
	// open starts an object. The same name and values always produce the same bytes.
	open func(to io.Writer, name string, s *sdk.Schema) (encoder, error)
}

// newFormat returns the configured format.
func newFormat(c *sdk.Config, v vendor) *format {
	if isAivens(c) {
		return aivenFormat(c, v)
	}
	kind := shortClassName(c.Text("format.class"), formats...)
	switch kind {
	case "Avro":
		return avroFormat(c.Lower("avro.codec"))
	case "Parquet":
		return parquetFormat(c.Lower("parquet.codec"), c.Number(v.partSizeKey))
	}
	f := &format{extension: ".json"}
	encode := func(d sdk.Data) ([]byte, error) { return sdk.JSON{}.Append(nil, d) }
	if kind == "ByteArray" {
		f.extension, encode = ".bin", asBytes
	}
	compressed := c.Lower(v.compressionKey) == "gzip"
	if compressed {
		f.extension += ".gz"
	}
	f.open = func(to io.Writer, _ string, _ *sdk.Schema) (encoder, error) {
		return newLines(to, compressed, encode), nil
	}
	return f
}

func asBytes(d sdk.Data) ([]byte, error) {
	value, err := sdk.Cast(d.Value, sdk.Bytes)
	b, _ := value.([]byte) // nil for a null value
	return b, err
}

// lines is an encoder that writes one value per line.
type lines struct {
	to         io.Writer
	compressor *gzip.Writer
	encode     func(d sdk.Data) ([]byte, error)
	array      bool // the lines are the elements of a JSON array
	begun      bool
}

func newLines(to io.Writer, compressed bool, encode func(d sdk.Data) ([]byte, error)) *lines {
	l := &lines{to: to, encode: encode}
	if compressed {
		l.compressor = gzip.NewWriter(to)
		l.to = l.compressor
	}
	return l
}

func (l *lines) add(d sdk.Data) error {
	line, err := l.encode(d)
	if err != nil {
		return err
	}
	switch {
	case !l.array:
		line = append(line, '\n')
	case l.begun:
		line = append([]byte(",\n"), line...)
	default:
		line = append([]byte("[\n"), line...)
	}
	l.begun = true
	_, err = l.to.Write(line) // writes to memory
	return err
}

func (l *lines) close() error {
	if l.array {
		if _, err := io.WriteString(l.to, "\n]"); err != nil {
			return err
		}
	}
	if l.compressor == nil {
		return nil
	}
	return l.compressor.Close()
}
