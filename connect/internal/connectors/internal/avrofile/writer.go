package avrofile

import (
	"bytes"
	"compress/flate"
	"crypto/sha256"
	"encoding/binary"
	"errors"
	"fmt"
	"hash/crc32"
	"io"
	"maps"
	"slices"

	"github.com/klauspost/compress/s2"

	"github.com/moldau/moldau/internal/codec/avrobin"
)

// Header describes a file.
type Header struct {
	Schema   string
	Codec    string            // null, deflate or snappy
	Metadata map[string]string // further entries
	Seed     []byte            // determines the sync marker, which other writers choose at random
}

// Writer writes the blocks of a file.
type Writer struct {
	to     io.Writer
	codec  string
	marker []byte
}

// NewWriter writes the header of a file.
func NewWriter(to io.Writer, h Header) (*Writer, error) {
	metadata := map[string]string{"avro.codec": h.Codec, "avro.schema": h.Schema}
	maps.Copy(metadata, h.Metadata)
	out := avrobin.AppendItemsStart([]byte("Obj\x01"), len(metadata))
	for _, name := range slices.Sorted(maps.Keys(metadata)) {
		out = avrobin.AppendBytes(avrobin.AppendBytes(out, name), metadata[name])
	}
	sum := sha256.Sum256(h.Seed)
	w := &Writer{to: to, codec: h.Codec, marker: sum[:16]}
	_, err := to.Write(append(avrobin.AppendItemsEnd(out), w.marker...))
	return w, err
}

// WriteBlock writes count encoded values. It omits an empty block.
func (w *Writer) WriteBlock(count int, values []byte) error {
	if count == 0 {
		return nil
	}
	compressed, err := w.compress(values)
	if err != nil {
		return fmt.Errorf("compress an Avro block: %w", err)
	}
	out := avrobin.AppendBytes(avrobin.AppendLong(nil, int64(count)), compressed)
	_, err = w.to.Write(append(out, w.marker...))
	return err
}

func (w *Writer) compress(values []byte) ([]byte, error) {
	switch w.codec {
	case "null":
		return values, nil
	case "snappy":
		return binary.BigEndian.AppendUint32(s2.EncodeSnappy(nil, values), crc32.ChecksumIEEE(values)), nil
	case "deflate":
		var b bytes.Buffer
		deflater, err := flate.NewWriter(&b, flate.DefaultCompression)
		if err != nil {
			return nil, err
		}
		_, err = deflater.Write(values)
		err = errors.Join(err, deflater.Close())
		return b.Bytes(), err
	}
	return nil, fmt.Errorf("unknown codec %q", w.codec)
}
