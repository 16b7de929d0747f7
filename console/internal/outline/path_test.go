package outline

import (
	"strings"
	"testing"

	"github.com/moldau/moldau/serde/schema"
)

func TestHasPath(t *testing.T) {
	for _, c := range []struct {
		kind             schema.Type
		text, has, lacks string
	}{
		{
			schema.Avro, `{"type":"record","name":"R","fields":[{"name":"email","type":"string"},
				{"name":"tags","type":{"type":"map","values":"string"}},
				{"name":"cards","type":["null",{"type":"array","items":
					{"type":"record","name":"C","fields":[{"name":"number","type":"string"}]}}]}]}`,
			"email * tags.any cards.number cards.0.number cards.*.number *.number",
			"emial Email email.domain cards.nummer number",
		},
		{
			schema.Protobuf, `syntax = "proto3"; import "google/protobuf/struct.proto";
				message A { string card_number = 1; google.protobuf.Struct more = 2; } message B { string pin = 1; }`,
			"card_number cardNumber more.any pin", "cardnumber card_number.x",
		},
		{
			schema.JSON, `{"properties":{"a":{"properties":{"b":{"type":"string"}}},"free":{"type":"object"}}}`,
			"a.b free.any", "b a.c",
		},
	} {
		s, err := schema.Parse(c.kind, c.text)
		if err != nil {
			t.Fatal(err)
		}
		for paths, want := range map[string]bool{c.has: true, c.lacks: false} {
			for _, path := range strings.Fields(paths) {
				has, known := HasPath(s, strings.Split(path, "."))
				if has != want || !known {
					t.Errorf("%s, %s: got %t, %t", c.kind, path, has, known)
				}
			}
		}
	}
}
