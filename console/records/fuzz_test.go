package records

import (
	"bytes"
	"encoding/json"
	"strconv"
	"testing"
	"time"
	"unicode/utf8"
)

// FuzzScannerMatchesLibrary checks that lookup finds every value that encoding/json finds.
func FuzzScannerMatchesLibrary(f *testing.F) {
	f.Add(` { "a" : [1.50, -2e3, {"b":"c\\\"]"}, [], {}], "\u00fc\ud83d\ude00\ud800":null, "":true } `)
	f.Add(`["\/\b\n", "a:,", false]`)
	f.Add(`{"a":1,"a":2}`)
	f.Fuzz(func(t *testing.T, text string) {
		unescape([]byte(text)) // accepts any text
		var root json.RawMessage
		if utf8.ValidString(text) && json.Unmarshal([]byte(text), &root) == nil {
			checkLookups(t, &Decoded{JSON: []byte(text)}, nil, root)
		}
	})
}

func checkLookups(t *testing.T, d *Decoded, path []string, want json.RawMessage) {
	if from, to, ok := lookup(d, path); !ok || !bytes.Equal(d.JSON[from:to], want) {
		t.Fatalf("%q: got %s, want %s", path, d.JSON[from:to], want)
	}
	library := json.NewDecoder(bytes.NewReader(want))
	first, _ := library.Token()
	if text, ok := first.(string); ok && string(unescape(want[1:len(want)-1])) != text {
		t.Errorf("%s is unescaped to %q", want, unescape(want))
	}
	seen := map[string]bool{}
	for library.More() {
		name := strconv.Itoa(len(seen))
		if first == json.Delim('{') {
			key, _ := library.Token()
			name = key.(string)
		}
		var child json.RawMessage
		if err := library.Decode(&child); err != nil {
			t.Fatal(err)
		}
		if !seen[name] { // the scanner stops at the first of several equal names
			checkLookups(t, d, append(path, name), child)
		}
		seen[name] = true
	}
	next := strconv.Itoa(len(seen))
	if _, _, ok := lookup(d, append(path, next)); ok != seen[next] {
		t.Errorf("%q has a member %s", path, next)
	}
}

// FuzzFilter checks that a filter is rejected or can be evaluated, and that it leaves the record unchanged.
func FuzzFilter(f *testing.F) {
	f.Add(`(value.items[1].sku matches "p.*" or not key startswith cz) and header.source exists`)
	f.Add(`time > "2026-12-24 10:00" and value.total >= 612.50 and offset != 3`)
	f.Fuzz(func(t *testing.T, text string) {
		filter, err := ParseFilter(text, time.UTC)
		if err != nil || filter == nil {
			return
		}
		r := example()
		if first := filter(r); filter(r) != first || !bytes.Equal(r.Value, example().Value) {
			t.Error("the filter changed the record")
		}
	})
}
