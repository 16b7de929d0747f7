package tree

import (
	"encoding/json"
	"reflect"
	"strings"
	"testing"
	"unicode/utf8"
)

// FuzzParse compares the parser and the printer with encoding/json.
func FuzzParse(f *testing.F) {
	f.Add(` { "a" : [1.50, -2e3, {"b":"c\\\"]"}, [], {}], "\u00fc\ud83d\ude00":null, "":true } `)
	f.Add(`["\/\b\n", "a:,", false]`)
	f.Add(`{"a":1,"a":2}`)
	f.Fuzz(func(t *testing.T, text string) {
		v, err := Parse(text)
		if err != nil && strings.Contains(err.Error(), "half a surrogate pair") {
			return // encoding/json substitutes U+FFFD
		}
		valid := json.Valid([]byte(text)) && utf8.ValidString(text)
		if valid != (err == nil) && len(text) < depthMax {
			t.Fatalf("valid is %t, but the error is %v", valid, err)
		}
		if err != nil {
			return
		}
		printed := string(v.Append(nil, func(number string) string { return number }))
		if !reflect.DeepEqual(decodeWithLibrary(printed), decodeWithLibrary(text)) {
			t.Errorf("%s became %s", text, printed)
		}
	})
}

func decodeWithLibrary(text string) (value any) {
	d := json.NewDecoder(strings.NewReader(text))
	d.UseNumber()
	if err := d.Decode(&value); err != nil {
		return err
	}
	return value
}
