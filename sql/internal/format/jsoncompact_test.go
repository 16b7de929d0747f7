package format

import (
	"bytes"
	"fmt"
	"math/rand/v2"
	"slices"
	"strings"
	"sync"
	"testing"

	"github.com/moldau/moldau/sql/internal/row"
	"github.com/moldau/moldau/sql/internal/types"
)

// compactColumns has a column of each kind, and two columns whose names differ only in case.
const compactColumns = allColumns + ", U STRUCT<X INT, S STRING>, `l` BIGINT, `Mixed` STRING"

const schemaHeader = "\x00\x00\x00\x00\x01"

// compactTarget returns a target and its used columns. Each bit of options selects a setting or a column.
func compactTarget(options uint32) (g Target, used []bool) {
	next := func() bool {
		set := options&1 != 0
		options >>= 1
		return set
	}
	g = target(JSON, compactColumns)
	if next() {
		g.Spec.Name = JSONSchema
	}
	g.Spec.Sampled = next()
	g.ExactIntegers = next()
	g.Inferred = next()
	for range g.Columns {
		used = append(used, !next())
	}
	return g, used
}

// compareDecoders passes records to a decoder with the fast path and to one without it. It returns how many
// records the fast path has read.
func compareDecoders(g Target, used []bool, records [][]byte) (fast int, err error) {
	d := must(g.NewDecoder(used)).(*compactDecoder)
	reference := must(g.NewDecoder(used)).(*compactDecoder).general
	general := d.general.read
	d.general.read = func(data []byte) (row.Value, error) {
		fast--
		return general(data)
	}
	outcome := func(d Decoder, data []byte) string {
		r := slices.Repeat(row.Row{row.String("stale")}, len(g.Columns))
		present, err := d.Decode(data, r)
		return fmt.Sprintf("%t, %v, %q", present, err, row.Append(nil, r))
	}
	for i, record := range records {
		if record != nil {
			fast++
		}
		data := slices.Clip(bytes.Clone(record))
		got, want := outcome(d, data), outcome(reference, record)
		if got != want || !bytes.Equal(data, record) {
			return fast, fmt.Errorf("%q after %q:\ngot  %s\nwant %s", record, records[max(0, i-2):i], got, want)
		}
		clear(data) // the caller reuses its buffer
	}
	return fast, nil
}

// recordSource generates series of records that mostly repeat the members of the previous record.
type recordSource struct {
	*rand.Rand
	columns []types.Column
}

type generatedMember struct {
	prefix string
	kind   types.Kind
}

func (s recordSource) one(texts ...string) string { return texts[s.IntN(len(texts))] }

func (s recordSource) members() []generatedMember {
	members := make([]generatedMember, s.IntN(7))
	space := s.one("", "", "", " ")
	for i := range members {
		c := s.columns[s.IntN(len(s.columns))]
		escaped := fmt.Sprintf(`\u%04x%s`, c.Name[0], c.Name[1:])
		name := s.one(c.Name, c.Name, c.Name, strings.ToLower(c.Name), strings.ToLower(c.Name), escaped, "other", "ſ", "")
		if s.IntN(100) == 0 {
			name = strings.Repeat("n", prefixMax)
		}
		members[i] = generatedMember{space + `"` + name + `":` + space, c.Type.Kind}
	}
	return members
}

// value returns a value that suits a kind, or rarely any text.
func (s recordSource) value(kind types.Kind) string {
	if s.IntN(20) == 0 {
		return s.unusual()
	}
	switch kind {
	case types.KindBoolean:
		return s.one("true", "false", "null")
	case types.KindString:
		return `"` + strings.Repeat("x", s.IntN(20)) + s.one("", "", "", "ä", `\n`, `\"`, `\\`, ",", "}", "\x7f") + strings.Repeat("y", s.IntN(10)) + `"`
	case types.KindBytes:
		return s.one(`"AP8="`, `""`)
	case types.KindArray:
		return s.one("[]", "[null]", "[1,2]", `[{"X":{"z":1}}]`)
	case types.KindMap:
		return s.one("{}", `{"k":["\t",1],"k":[]}`)
	case types.KindStruct:
		return s.one(`{"X":1,"S":"\u00e4"}`, `{"s":2,"x":3}`, `{"x":"a","X":1}`, "{}")
	case types.KindBigInt, types.KindTimestamp:
		return fmt.Sprint(s.Int64() >> s.IntN(64))
	}
	return fmt.Sprint(s.Int32() >> (4 + s.IntN(28)))
}

func (s recordSource) unusual() string {
	if s.IntN(100) == 0 {
		return strings.Repeat("[", depthMax+1) + strings.Repeat("]", depthMax+1)
	}
	return s.one("", "null", "nul", "true", "0", "00", "01", "-0", "-1", "-", "+1", "1.", "1.0", "1.5", "1e2", "1E2", "1e", "1e999", "1 ", "1x", "1/", "1:",
		"86400000", "86400001", "2147483647", "2147483648", "-2147483648", "-2147483649", "9007199254740993", "999999999999999999",
		"9223372036854775807", "9223372036854775808", "-9223372036854775808", "18446744073709551617", "01234567", "012345678",
		`""`, `"`, `"12"`, `"1.5"`, `"20240101"`, `"\"`, `"\x"`, `"\ud83d"`, `"\ud83d\ude00"`, "\"\xff\"", "\"long enough\xc3\"", "\"\x00\"", "\"\x1f\"",
		"[", "[1,]", "{", `{"x":"a"}`, `{"x":1,"y":2}`, `[{"key":"k","value":[]}]`)
}

// damage changes the text of a record.
func (s recordSource) damage(text string) string {
	at := s.IntN(len(text))
	inserted := s.one(" ", "\n", ",", "}", "{", "]", `"`, ":", "0", `\`, "\x00", "\x80", "{}", "\uFEFF")
	return s.one(text[:at], text+inserted, inserted+text, text[:at]+text[at+1:], text[:at]+inserted+text[at:], text[:at]+inserted+text[at+1:],
		text[:len(text)-1]+inserted, text[:len(text)-1]+inserted+"}")
}

// series returns the records of two producers, as a decoder gets them from the tasks of two partitions.
func (s recordSource) series(header string, n int) (records [][]byte) {
	current, other := s.members(), s.members()
	for range n {
		if s.IntN(20) == 0 {
			current, other = other, current
		}
		var parts []string
		for _, m := range current {
			if s.IntN(100) > 0 {
				parts = append(parts, m.prefix+s.value(m.kind))
			}
		}
		text := header + "{" + strings.Join(parts, ",") + "}"
		if s.IntN(8) == 0 {
			text = s.damage(text)
		}
		records = append(records, []byte(text))
		if s.IntN(50) == 0 {
			records = append(records, nil, []byte(header+"null"))
		}
	}
	return records
}

// TestCompactJSONEqualsGeneral compares the rows and the errors of the fast path with those of the general decoder.
// Two decoders of each target run concurrently, as they do in different queries.
func TestCompactJSONEqualsGeneral(t *testing.T) {
	const seeds, recordsPerSeed = 400, 60
	var fast [2]int
	for seed := range uint64(seeds) {
		rng := rand.New(rand.NewPCG(seed, 0))
		g, used := compactTarget(rng.Uint32() & rng.Uint32())
		header := ""
		if g.Spec.Name == JSONSchema {
			header = schemaHeader
		}
		var wg sync.WaitGroup
		for i := range fast {
			records := recordSource{rng, g.Columns}.series(header, recordsPerSeed)
			wg.Go(func() {
				n, err := compareDecoders(g, used, records)
				fast[i] += n
				if err != nil {
					t.Errorf("seed %d: %v", seed, err)
				}
			})
		}
		wg.Wait()
		if t.Failed() {
			return
		}
	}
	if min(fast[0], fast[1]) < seeds*recordsPerSeed/5 {
		t.Errorf("the fast path has read only %v of %d records each", fast, seeds*recordsPerSeed)
	}
}

func TestCompactJSONIsUsed(t *testing.T) {
	spaced := strings.NewReplacer(`":`, `": `, `,"`, `, "`).Replace(bid) + "\n"
	for name, header := range map[Name]string{JSON: "", JSONSchema: schemaHeader} {
		var records [][]byte
		for _, text := range []string{bid, spaced, `{"price":-1,"other":[{}],"url":"ä\n","extra":null}`} {
			records = append(records, slices.Repeat([][]byte{[]byte(header + text)}, 10)...)
		}
		fast, err := compareDecoders(target(name, bidColumns), nil, records)
		if err != nil || fast != 3*8 { // the decoder adopts the members after two records
			t.Errorf("%s: the fast path has read %d records: %v", name, fast, err)
		}
	}
}

// FuzzCompactJSON is like TestCompactJSONEqualsGeneral. The decoder learns its members from the first record.
func FuzzCompactJSON(f *testing.F) {
	f.Add(uint32(0), []byte(allValues), []byte(allValues+" "))
	f.Add(uint32(1), []byte(schemaHeader+`{"i":1,"s":"a"}`), []byte(schemaHeader+`{"i":2147483648,"s":"\u00e4"}`))
	f.Add(uint32(2), []byte(`{"I":1,"i":2,"u":{"x":1}}`), []byte(`{"I":1,"i":"x","u":{"y":1}}`))
	f.Add(uint32(0xff4), []byte(`{"l":1,"P":2,"other":"text"}`), []byte(`{"l":1,"P":9223372036854775808,"other":"text"}`))
	f.Fuzz(func(t *testing.T, options uint32, first, second []byte) {
		g, used := compactTarget(options)
		_, err := compareDecoders(g, used, [][]byte{first, first, second, first, second, second, second, first})
		if err != nil {
			t.Fatal(err)
		}
	})
}
