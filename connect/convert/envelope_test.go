package convert

import (
	"fmt"
	"testing"

	"github.com/moldau/moldau/connect/sdk"
)

// A converter remembers the last schema, which must not change what it reads.
func TestRepeatedEnvelope(t *testing.T) {
	const prefix = `{"schema":{"type":"int32","optional":true},"payload":`
	open := func() *jsonConverter { return &jsonConverter{schemas: true, read: map[string]*sdk.Schema{}} }
	used := open()
	for _, text := range []string{
		prefix + "1}", prefix + "2}", prefix + " null }", prefix + "3} ", prefix + "}", prefix + "4", prefix + "5}}",
		prefix + `6,"more":7}`, prefix + `8,"payload":9}`, prefix + `"text"}`,
		`{"schema":{"type":"string"},"payload":"text"}`, `{"schema":null,"payload":1.5}`, prefix + "10}",
	} {
		read := func(j *jsonConverter) string {
			data, err := j.Read(t.Context(), "t", []byte(text))
			return fmt.Sprintf("%T %[1]v %v", data.Value, err)
		}
		got, want := read(used), read(open())
		if got != want {
			t.Errorf("%s: got %s, want %s", text, got, want)
		}
	}
}
