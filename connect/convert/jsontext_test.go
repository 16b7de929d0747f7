package convert_test

import (
	"fmt"
	"testing"

	"github.com/moldau/moldau/connect/convert"
)

func TestAsText(t *testing.T) {
	for _, test := range []struct{ schemas, input, want string }{
		{"false", `{"b": 1.50, "a": "x"}`, `string {"a":"x","b":1.5}`},
		{"false", `{"op": "\u0074", "source": {}}`, "map[string]interface {} map[op:t source:map[]]"},
		{"false", `[1]`, "[]interface {} [1]"},
		{"false", ``, "<nil> <nil>"},
		{"true", `{"schema": null, "payload": {"a": 1}}`, "map[string]interface {} map[a:1]"},
	} {
		c, err := convert.New("json", map[string]string{"schemas.enable": test.schemas}, convert.Options{})
		if err != nil {
			t.Fatal(err)
		}
		d, err := convert.AsText(c).Read(t.Context(), "topic", []byte(test.input))
		got := fmt.Sprintf("%T %[1]v", d.Value)
		if err != nil || got != test.want {
			t.Errorf("%s: got %s, %v; want %s", test.input, got, err, test.want)
		}
	}
}
