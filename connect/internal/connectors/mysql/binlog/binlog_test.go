package binlog

import (
	"math/rand/v2"
	"reflect"
	"testing"
)

const testUUID = "3e11fa47-71ca-11e1-9e33-c80aa9429562"

// TestSet compares a Set with a model, and with its text and binary forms.
func TestSet(t *testing.T) {
	random := rand.New(rand.NewPCG(1, 1))
	pick := func() GTID {
		return GTID{[]string{testUUID, testUUID + ":tag"}[random.IntN(2)], 1 + random.Uint64N(40)}
	}
	s, model := Set{}, map[GTID]bool{}
	for range 100 {
		g, probe, one := pick(), pick(), Set{}
		s.Add(g)
		model[g] = true
		if one.Add(probe); s.Contains(one) != model[probe] {
			t.Fatalf("%s contains %s: got %t", s, probe, !model[probe])
		}
		parsed, err := ParseSet(s.String())
		decoded, err2 := ParsePreviousGTIDs(s.encode())
		if err != nil || err2 != nil || !reflect.DeepEqual(parsed, s) || !reflect.DeepEqual(decoded, s) {
			t.Fatalf("%s became %s (%v) and %s (%v)", s, parsed, err, decoded, err2)
		}
	}
}

func TestParseSet(t *testing.T) {
	for text, want := range map[string]string{
		" 3E11FA47-71CA-11E1-9E33-C80AA9429562:7:1-5:6:t:2,\n": testUUID + ":1-7," + testUUID + ":t:2-2", "1-2-3, 0-1-9": "0-1-9,1-2-3",
		"0-1": "", "0-1-2'": "", "x:1": "", testUUID + ":5-1": "", testUUID + ":": "",
	} {
		if s, err := ParseSet(text); s.String() != want || (err != nil) != (want == "") {
			t.Errorf("%q: got %q, %v", text, s, err)
		}
	}
}

func TestPositionOrder(t *testing.T) {
	if (Position{File: "bin.999999", Pos: 9}).Includes(Position{File: "bin.1000000", Pos: 4}) {
		t.Error("file numbers are compared as text")
	}
	r, event := &Reader{file: "bin.000001", pos: 1<<32 - 10}, make([]byte, headerBytes)
	event[4], event[13] = byte(xidEvent), 9
	if e, err := r.decode(event); err != nil || e.End != 1<<32+9 {
		t.Errorf("an event beyond 4 GiB ends at %d: %v", e.End, err)
	}
}

// FuzzEvents checks that no input causes a panic or an endless loop.
func FuzzEvents(f *testing.F) {
	random := rand.New(rand.NewPCG(2, 2))
	for _, t := range []ColumnType{TypeJSON, TypeDecimal, TypeTime, TypeDatetime, TypeString, TypeBit, TypeCompressedBlob} {
		for range 20 {
			body := []byte{0, 0, 0, 0, 0, 0, 0, 0, 1, 1, 0}
			for range random.IntN(40) {
				body = append(body, byte(random.IntN(16)))
			}
			f.Add([]byte{1, byte(t), 2, byte(1 + random.IntN(6)), byte(random.IntN(3)), 0}, byte(23), body)
		}
	}
	f.Fuzz(func(_ *testing.T, layout []byte, kind byte, body []byte) {
		e := &Event{Type: EventType(kind), Body: body}
		_, _ = ParseQuery(e)
		_, _ = ParseTableMap(e)
		_, _ = ParsePreviousGTIDs(body)
		_, _ = new(Sources).ParseBegin(e)
		_, _ = jsonText(body)
		columns, err := ParseColumns(layout)
		if err != nil {
			return
		}
		rows, err := ParseRows(e, columns)
		for err == nil && rows.More() {
			err = rows.Next(make([]Value, len(columns)))
		}
	})
}
