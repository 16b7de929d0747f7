package convert

import (
	"bytes"
	"testing"

	"github.com/moldau/moldau/connect/sdk"
)

// FuzzJSON checks that the JSON converter can write each value that it has read, and that a second
// round trip changes nothing.
func FuzzJSON(f *testing.F) {
	for _, seed := range []string{
		`{"schema":null,"payload":{"a":[1,2.5,12345678901234567890,null,"x"]}}`,
		`{"schema":{"type":"struct","fields":[{"field":"a","type":"int8","default":1},{"field":"b","type":"bytes","optional":true}]},"payload":{"b":"AA=="}}`,
		`{"schema":{"type":"map","keys":{"type":"int32"},"values":{"type":"array","items":{"type":"float"}}},"payload":[[1,[0.1]]]}`,
		`{"schema":{"type":"bytes","name":"org.apache.kafka.connect.data.Decimal","parameters":{"scale":"2"}},"payload":1.25}`,
		`{"schema":{"type":"int64","name":"org.apache.kafka.connect.data.Timestamp"},"payload":-1}`,
	} {
		f.Add([]byte(seed))
	}
	f.Fuzz(func(t *testing.T, input []byte) {
		j := &jsonConverter{schemas: true, written: map[*sdk.Schema][]byte{}, read: map[string]*sdk.Schema{}}
		data, err := j.Read(t.Context(), "", input)
		if err != nil {
			return
		}
		first, err := j.Append(nil, data)
		if err != nil {
			t.Fatalf("cannot write what was read: %v", err)
		}
		data, err = j.Read(t.Context(), "", first)
		if err != nil {
			t.Fatalf("cannot read %s: %v", first, err)
		}
		second, err := j.Append(nil, data)
		if err != nil || !bytes.Equal(first, second) {
			t.Errorf("wrote %s, and then %s, %v", first, second, err)
		}
	})
}
