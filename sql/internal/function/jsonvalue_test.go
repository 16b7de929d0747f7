package function

import (
	"encoding/json"
	"reflect"
	"strings"
	"testing"

	"github.com/moldau/moldau/sql/internal/row"
)

// FuzzJSONValue compares the scanner with encoding/json.
func FuzzJSONValue(f *testing.F) {
	f.Add(` { "a" : [1.50, -2e3, {"b":"c\\\"]"}, [], {}], "\u00fc\ud83d\ude00\ud800":null, "":true } `)
	f.Add(`["\/\b\n", "a:,", false]`)
	f.Add(`{"a":1,"a":2}`)
	f.Add(`12 rest`)
	f.Fuzz(func(t *testing.T, text string) {
		text = strings.ToValidUTF8(text, "") // like every SQL string
		j, err := parseJSON(row.String(text))
		if err != nil || j == "" {
			if json.Valid([]byte(text)) {
				t.Fatalf("valid JSON is rejected: %v", err)
			}
			return
		}
		want := decodeWithLibrary(text)
		if got := decodeWithScanner(j); !reflect.DeepEqual(got, want) {
			t.Errorf("got %#v, want %#v", got, want)
		}
		if !reflect.DeepEqual(decodeWithLibrary(j.compact()), want) {
			t.Errorf("the compact form is %s, want %#v", j.compact(), want)
		}
	})
}

func decodeWithScanner(j jsonValue) any {
	members, elements := map[string]any{}, []any{}
	for key, child := range j.children() {
		members[key] = decodeWithScanner(child)
		elements = append(elements, members[key])
	}
	switch {
	case j.isObject():
		return members
	case j.isArray():
		return elements
	case j.isString():
		return j.text()
	}
	return decodeWithLibrary(string(j))
}

func decodeWithLibrary(text string) (value any) {
	d := json.NewDecoder(strings.NewReader(text))
	d.UseNumber()
	if err := d.Decode(&value); err != nil {
		return err
	}
	return value
}
