package convert_test

import (
	"net/http"
	"testing"

	"github.com/moldau/moldau/connect/convert"
	"github.com/moldau/moldau/connect/internal/conntest"
)

// TestAllocations limits the allocations for each field of the wide sample.
func TestAllocations(t *testing.T) {
	for _, c := range []struct {
		class, sample string
		write, read   float64
	}{
		{"avro", "wide", 0.1, 3},
		{"avro", "wide-schemaless", 3, 3},
		{"jsonschema", "wide", 7, 2},
		{"jsonschema", "wide-schemaless", 9, 2},
		{"protobuf", "wide", 0.1, 2},
		{"protobuf", "wide-schemaless", 3, 2},
	} {
		for _, s := range samples() {
			if s.name != c.sample {
				continue
			}
			keys := map[string]string{"schema.registry.url": fakeRegistry(t)}
			converter, err := convert.New(c.class, keys, convert.Options{HTTP: &http.Client{}})
			conntest.Check(t, err)
			d, fields := s.data(s.fields), float64(len(s.fields))
			var written []byte
			write := testing.AllocsPerRun(5, func() {
				written, err = converter.Write(t.Context(), "t", d)
				conntest.Check(t, err)
			}) / fields
			read := testing.AllocsPerRun(5, func() {
				_, err = converter.Read(t.Context(), "t", written)
				conntest.Check(t, err)
			}) / fields
			if write > c.write || read > c.read {
				t.Errorf("%s, %s: %.1f allocations to write and %.1f to read, want at most %v and %v",
					c.class, s.name, write, read, c.write, c.read)
			}
		}
	}
}
