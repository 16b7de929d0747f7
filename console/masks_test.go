package console

import (
	"slices"
	"strings"
	"testing"
)

// TestMaskPaths checks that the masks of version 0.4.0 keep their paths, and that an ambiguous mask
// hides each field that it can mean.
func TestMaskPaths(t *testing.T) {
	for text, want := range map[string]string{
		"*:value":                     "value",
		"a.b-c_D9*:key":               "key",
		"orders.*:header":             "header",
		"t:header.*":                  "header.*",
		"t:header.X-Api-Key":          "header.X-Api-Key",
		"t:header.trace.id":           "header.trace.id",
		"t:key.value.key":             "key.value.key",
		"t:value.*.card_number":       "value.*.card_number",
		"t:value.items[].sku":         "value.items.*.sku",
		"t:value[0][*][][12].a[b]":    "value.0.*.*.12.a.b",
		"t:value.příjmení.氏名":         "value.příjmení.氏名",
		"t:value.@id.$ref.#text":      "value.@id.$ref.#text",
		"t:value.api key":             "value.api key,value.api,value.key",
		"t:value.dc:title":            "value.dc:title,value.dc,value.title",
		"t:value.owner's":             "value.owner's,value.owner,value.s",
		"t:value.card (PCI)":          "value.card (PCI),value.card,value.PCI",
		"t:value.card#production":     "value.card#production,value.card,value.production",
		"t:value.user.name+home.city": "value.user.name+home.city,value.user.name,value.home.city,value.user.home.city",
	} {
		masks, err := parseMasks([]string{text})
		var got []string
		for _, mask := range masks {
			for _, path := range mask.Paths {
				got = append(got, mask.Topic+":"+strings.Join(path, "."))
			}
		}
		topic, _, _ := strings.Cut(text, ":")
		if err != nil || !slices.Equal(got, strings.Split(topic+":"+strings.ReplaceAll(want, ",", ","+topic+":"), ",")) {
			t.Errorf("%s: got %q, %v; want %s", text, got, err, want)
		}
	}
}
