package connector

import (
	"fmt"
	"os"
	"path/filepath"
	"strings"
	"testing"
)

// A connector file is either parsed as intended, or the error names the line and the mistake.
func TestReadConnectorFile(t *testing.T) {
	for text, want := range map[string]string{
		"\xff\xfe{\x00\"\x00a\x00\"\x00:\x001\x00}\x00":                  "map[a:1 name:c]",
		`{"name":"n","initial_state":"paused","config":{"a":true}}`:      "map[a:true name:n] PAUSED",
		`{"name":"n","config":{},"tasks":[],"type":"sink","_note":"a."}`: "map[name:n]",
		"{\n\"a\": \"M\xfcller\"}":                                       "c.json: line 2 is not UTF-8",
		"{\n\"a\": 1,\n}":                                                "c.json:3: invalid JSON: remove the comma",
		"{\n\"a\": 1\n\"b\": 2}":                                         "c.json:3: invalid JSON: a comma is missing",
		"// orders\n{}":                                                  "c.json:1: invalid JSON: JSON does not allow comments",
		"{\n“a”: 1}":                                                     "c.json:2: invalid JSON: strings must be enclosed in straight",
		`{"a": "public\.orders"}`:                                        "a backslash must be escaped",
		"{\"a\": 1}\n{\"a\": 2}":                                         "c.json:2: unexpected text after the closing brace",
		`[{"a": 1}]`:                                                     "a separate file",
		`{"topics": ["a"]}`:                                              "one comma-separated string",
		`{"config": {}, "errors.tolerance": "all"}`:                      `errors.tolerance is outside "config"`,
		`{"a": 1`: "unexpected end of JSON",
	} {
		name := filepath.Join(t.TempDir(), "c.json")
		if err := os.WriteFile(name, []byte(text), 0o600); err != nil {
			t.Fatal(err)
		}
		f, err := readConnectorFile(name)
		if got := fmt.Sprintln(f.config, f.state, err); !strings.Contains(got, want) {
			t.Errorf("%q gives %s", text, got)
		}
	}
}
