package serde

import (
	"bytes"
	"fmt"
	"strings"
	"testing"

	"github.com/santhosh-tekuri/jsonschema/v6"

	"github.com/moldau/moldau/internal/schema/tree"
	"github.com/moldau/moldau/serde/schema"
)

// A key's bytes select its partition, so both ways must give the same payload.
func FuzzNormalizeJSON(f *testing.F) {
	for _, seed := range []string{
		`{"a":[1,-2,0,1.50,"x y",true,null],"b":{"c":"ž\n\"\\"}}`, `{"a": 1}`, `["a" ,"b"]`,
		`{"a":1,"a":2}`, `"\u00e9"`,
		`"\/"`, `"ž\\" `, `["ž" ]`, `-0`, `-0.0`, `1e3`, `1E+3`, `0.00000001`, `1 2`, `"\`, "\"\xff\"", "\ufeff1", ``,
		strings.Repeat("9", 1001), strings.Repeat("[", 1001) + strings.Repeat("]", 1001),
	} {
		f.Add(seed)
	}
	f.Fuzz(func(t *testing.T, text string) {
		var want []byte
		v, wantErr := tree.Parse(text)
		if wantErr == nil {
			want = v.Append(nil, tree.Decimal)
		}
		got, _, err := normalizeJSON([]byte(text))
		if !bytes.Equal(got, want) || (err == nil) != (wantErr == nil) {
			t.Errorf("%q: got %q (%v), want %q (%v)", text, got, err, want, wantErr)
		}
	})
}

func TestNullableKeepsVerdicts(t *testing.T) {
	values := strings.Fields(`null 1 1.5 7 "a" "abc" [] [1] ["a"] {} {"a":1} {"a":"x"} {"b":1}`)
	for _, first := range []string{`{"type":"null"}`, `{"type":"null","not":{}}`, `{"type":["null","string"]}`, `{}`} {
		for _, second := range []string{
			`{"type":"integer"}`, `{"type":"integer","minimum":5}`, `{"type":"string","maxLength":2}`, `{}`, `false`,
			`{"type":["null","number"]}`, `{"type":"string","enum":["a"]}`,
			`{"type":"array","items":{"type":"integer"}}`,
			`{"type":"object","properties":{"a":{"type":"integer"}},"required":["a"],"additionalProperties":false}`,
		} {
			choice := fmt.Sprintf(`"oneOf":[%s,%s]`, first, second)
			for _, text := range []string{
				`{` + choice + `}`, `{` + choice + `,"maximum":3}`,
				`{"allOf":[{` + choice + `},{"$ref":"#/allOf/0/oneOf/1"}]}`,
				`{"$schema":"https://json-schema.org/draft/2020-12/schema",` +
					`"allOf":[{` + choice + `}],"unevaluatedProperties":false}`,
			} {
				compareVerdicts(t, text, values)
			}
		}
	}
}

// compareVerdicts compares a codec with the unaided library.
func compareVerdicts(t *testing.T, text string, values []string) {
	s, err := schema.Parse(schema.JSON, text)
	if err != nil {
		t.Fatal(text, err)
	}
	codec, err := NewCodec(s)
	if err != nil {
		t.Fatal(text, err)
	}
	unaided, _ := s.(*schema.JSONSchema).Compiled() // the codec has compiled it
	for _, value := range values {
		document, _ := jsonschema.UnmarshalJSON(strings.NewReader(value)) // the values are valid
		_, got := codec.FromJSON([]byte(value))
		want := unaided.Validate(document)
		if (got == nil) != (want == nil) {
			t.Errorf("%s for %s: got %v, want %v", value, text, got, want)
		}
	}
}
