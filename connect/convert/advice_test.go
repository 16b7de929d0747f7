package convert

import (
	"strings"
	"testing"
)

// The JSON converter recommends the property that can read the record.
func TestJSONAdvice(t *testing.T) {
	for _, c := range []struct {
		key                 bool
		schemas, data, want string
	}{
		{true, "true", "order-7", "key.converter=string"},
		{true, "false", "order-7", "key.converter=string"},
		{true, "true", `{"id":7}`, "key.converter.schemas.enable=false"},
		{false, "true", `{"id":7}`, "value.converter.schemas.enable=false"},
		{false, "true", "\x00\x00\x00\x00\x01\x0e", "value.converter to avro, protobuf or jsonschema"},
		{false, "false", "\xff\xfe", "value.converter=bytes"},
		{false, "true", `{"id":`, "not valid JSON"},
	} {
		converter, err := New("json", map[string]string{"schemas.enable": c.schemas}, Options{Key: c.key})
		if err != nil {
			t.Fatal(err)
		}
		if _, err := converter.Read(t.Context(), "t", []byte(c.data)); err == nil || !strings.Contains(err.Error(), c.want) {
			t.Errorf("%+v: %v", c, err)
		}
	}
}
