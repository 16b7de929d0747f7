package sdk_test

import (
	"strings"
	"testing"

	"github.com/moldau/moldau/connect/sdk"
)

func FuzzReprint(f *testing.F) {
	for _, text := range []string{
		``, `{`, `{}`, ` { } `, `[]`, `null`, `"a"`, `{"a"}`, `{"a":}`, `{"a":1,}`, `{,}`, `{"a":1}}`, `{"a":1} 2`,
		`{"b":1, "a" : [ ], "":[{"z":null,"y":[true,false]},{}]}`, `{"a":1,"b":2,"\u0061":[3],"a ":4,"a\"":5,"\n":6}`,
		`{"n":[-0,-0.0,1.0,1e2,1E400,1e-7,0.10,9223372036854775807,9223372036854775808,900719925474099.31]}`,
		"{\"a\":\"\xff\"}", "{\"é\":\"\u2028\x7f\"}", `{"a":"\ud800\u0041\ud83d\ude00\n\b\/"}`, "{\"a\":\"\t\"}",
		`{"a":","}`, `{"a":[1,`, `{"a":tru}`, `{"a":01}`,
		`{"a":` + strings.Repeat("[", 300) + strings.Repeat("]", 300) + `}`,
	} {
		f.Add(text)
	}
	var printer sdk.Reprinter
	f.Fuzz(func(t *testing.T, text string) {
		got, ok := printer.Reprint([]byte(text))
		value, err := sdk.ParseJSON([]byte(text))
		var want []byte
		if err == nil {
			want, err = sdk.JSON{}.Append(nil, sdk.Data{Value: value})
		}
		_, isObject := value.(map[string]any)
		isShallow := strings.Count(text, "{")+strings.Count(text, "[") <= 16
		mustConvert := err == nil && isObject && isShallow && strings.HasSuffix(text, "}")
		switch {
		case ok && (err != nil || string(got) != string(want)):
			t.Fatalf("got %s, want %s, %v", got, want, err)
		case !ok && mustConvert:
			t.Fatalf("%s was not converted", text)
		}
	})
}

func TestReprintBuildsNoMap(t *testing.T) {
	var printer sdk.Reprinter
	input := []byte(`{"id":123456,"city":"Prague","lines":[{"paid":true,"item":7000}]}`)
	allocations := testing.AllocsPerRun(10, func() { printer.Reprint(input) })
	if allocations > 0 {
		t.Errorf("%v allocations", allocations)
	}
}
