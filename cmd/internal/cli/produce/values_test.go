package produce

import (
	"bytes"
	"errors"
	"fmt"
	"strings"
	"testing"
)

func TestValuesForASchema(t *testing.T) {
	p := &producer{encodeValue: func(text []byte) ([]byte, error) {
		if text[0] == '[' && string(text) != "[0]" {
			return nil, errors.New("not a record")
		}
		return text, nil
	}}
	for input, want := range map[string]string{
		"{}\n\n  \n{}\n\n":                        "1:{} 4:{} ",
		`[{"a":[1,2]}, {"b":"],\"\\"}]`:           `1:{"a":[1,2]} 1:{"b":"],\"\\"} `,
		"\n[\n  {\n\"a\": 1},\n  2\n]\n3":         "3:{\n\"a\": 1} 5:2 7:3 ",
		"[0]\n[1,2]":                              "1:[0] 2:[1,2] ",
		"{\n  \"a\": {\n    \"b\": 1\n  }\n}\n{}": `1:{"a":{"b":1}} 6:{} `,
		"{}\n{\n1": "1:{} unfinished",
		"[]":       "",
		"[1,\n2":   "1:1 unfinished",
	} {
		var got strings.Builder
		s := valueSplitter{p: p, emit: func(line inputLine) { fmt.Fprintf(&got, "%d:%s ", line.number, bytes.TrimSpace(line.text)) }}
		if err := readLines(t.Context(), strings.NewReader(input), s.add); err != nil {
			t.Fatal(err)
		}
		if s.err() != nil {
			got.WriteString("unfinished")
		}
		if got.String() != want {
			t.Errorf("%q: got %q, want %q", input, got.String(), want)
		}
	}
}

func TestArrayOfRecords(t *testing.T) {
	var got []string
	emit := func(line inputLine) { got = append(got, strings.Join(strings.Fields(string(line.text)), "")) }
	s := valueSplitter{p: &producer{inputFormat: "json"}, emit: emit}
	const input = "[\n  {\n    \"value\": 1\n  },\n  {\n    \"value\": 2\n  }\n]\n"
	if err := errors.Join(readLines(t.Context(), strings.NewReader(input), s.add), s.err()); err != nil {
		t.Fatal(err)
	}
	if fmt.Sprint(got) != `[{"value":1} {"value":2}]` {
		t.Errorf("got %q", got)
	}
}
