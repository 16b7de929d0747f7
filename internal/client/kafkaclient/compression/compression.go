// Package compression maps the values of a producer's compression.type to the codecs of the Kafka
// client, for the commands and services that have this property.
package compression

import (
	"strings"

	"github.com/twmb/franz-go/pkg/kgo"
)

// Codec returns the codec with the given name, ignoring case. It reports whether the name is one of
// none, gzip, snappy, lz4 and zstd.
func Codec(name string) (kgo.CompressionCodec, bool) {
	codec, ok := map[string]kgo.CompressionCodec{
		"none": kgo.NoCompression(), "gzip": kgo.GzipCompression(), "snappy": kgo.SnappyCompression(),
		"lz4": kgo.Lz4Compression(), "zstd": kgo.ZstdCompression(),
	}[strings.ToLower(name)]
	return codec, ok
}
