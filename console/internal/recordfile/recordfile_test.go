package recordfile

import (
	"bytes"
	"encoding/csv"
	"fmt"
	"strings"
	"testing"

	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/moldau/moldau/console/records"
)

func shown(key, value []byte, headers []kgo.RecordHeader) string {
	part := func(b []byte) string {
		if b == nil {
			return "null"
		}
		return "<" + string(b) + ">"
	}
	text := part(key) + part(value)
	for _, h := range headers {
		text += h.Key + "=" + part(h.Value)
	}
	return text
}

func read(text string, whole bool) string {
	var all []string
	f, err := Open([]byte(text), whole)
	if err == nil {
		err = f.Each(func(e Entry) error {
			all = append(all, shown(e.Key, e.Value, e.Headers))
			return nil
		})
	}
	if err != nil {
		return "error: " + err.Error()
	}
	return strings.Join(all, " ")
}

func TestReadFileVariants(t *testing.T) {
	for text, want := range map[string]string{
		"key,value\na,1\nb,\n":                          "<a><1> <b>null",
		"\ufeffKey;Value\r\na;1,5\r\n;\r\n":             "<a><1,5>",
		"sep=;\r\nkey;value\r\na;1\r\n":                 "<a><1>",
		"Orders, May\n\n,key,value,\n,a,1,\n":           "<a><1>",
		"key\tvalue\na\t'=2":                            "<a><=2>",
		"key,value\na,1\nTotal\n":                       "error: line 3 ends before",
		"key,value\ra,1\rb,2":                           "<a><1> <b><2>",
		"key, value\na, \"x, y\"\n":                     "<a><x, y>",
		"key;value;note, long\na;1;x\n":                 "<a><1>",
		"key|value\na|{\"n\":1}\n":                      `<a><{"n":1}>`,
		"\xff\xfev\x00a\x00l\x00u\x00e\x00\n\x00\r\x01": "null<č>",
		"key,value\na,one, two\n":                       "error: line 2 has a cell in column 3",
		"key,value\na,\"1\n\n2\"\nb,\"open\nc,3\n":      "error: line 5 has an unterminated quote",
		"key,value\na,caf\xe9\n":                        "error: line 2 is not UTF-8",
		"key,value,value\na,1,2\n":                      "error: duplicate column",
		"id,name\n1,tea\n":                              "error: the file has no header row",
		"key,value\n":                                   "error: the file has no messages",

		`{"key":"a","value":"1"}{"key":"b","value":null}`:        "<a><1> <b>null",
		`{"key":7,"value":{"id":9007199254740993}}`:              `<7><{"id":9007199254740993}>`,
		`{"key":"a","value":"1","headers":{"h":"x"}}`:            "<a><1>h=<x>",
		"[\r\n {\r\n  \"id\": 1\r\n },\r\n {\"id\": 2}\r\n]\r\n": `null<{"id":1}> null<{"id": 2}>`,
		`{"offset":5}` + "\n\n" + `{"value":5}`:                  `null<{"offset":5}> null<5>`,
		"{\"id\":1}\n\n{\"id\":\n":                               "error: line 3 is not valid JSON",
		"{\"id\":1}\n}\n{\"id\":2}":                              "error: line 2 is not valid JSON",

		`{"topic":"t","timestampType":"CreateTime","key":"a","value":"1"}`: "error: line 1 comes from moldau consume",
	} {
		if got := read(text, false); got != want && !(strings.HasPrefix(want, "error") && strings.HasPrefix(got, want)) {
			t.Errorf("%q: got %s, want %s", text, got, want)
		}
	}
	for text, want := range map[string]string{"id;name\n007;<tea>\n": `null<{"id":"007","name":"<tea>"}>`, `{"key":"a","value":"1"}`: `null<{"key":"a","value":"1"}>`} {
		if got := read(text, true); got != want {
			t.Errorf("%q as a whole: got %s, want %s", text, got, want)
		}
	}
}

func written(t *testing.T, list []*records.Record, masks records.Masks) (lines, table string) {
	t.Helper()
	a, b := new(bytes.Buffer), bytes.NewBufferString(CSVHead)
	if err := WriteLines(a, list, masks); err != nil {
		t.Fatal(err)
	}
	if err := WriteCSV(b, list, masks); err != nil {
		t.Fatal(err)
	}
	return a.String(), b.String()
}

// FuzzRoundTrip checks that an exported record is imported unchanged and that no exported cell is a
// formula.
func FuzzRoundTrip(f *testing.F) {
	for _, seed := range []string{"", "=1+1", "@SUM(A1)", "-5+cmd", "'=1", " =1", "-5", "-inf", "\t", "'\t", "a\r\nb\rc\n", `say "hi", ok`, "\x00\x00\x00\x01", "\xff", "čau"} {
		f.Add([]byte(seed))
	}
	f.Fuzz(func(t *testing.T, data []byte) {
		data = append([]byte{}, data...)
		rec := &records.Record{Key: data, Value: data, Headers: []kgo.RecordHeader{{Key: "none"}, {Key: "some", Value: data}}}
		lines, table := written(t, []*records.Record{rec, {}}, nil)
		for _, file := range []string{lines, table} {
			if got, want := read(file, false), shown(rec.Key, rec.Value, rec.Headers)+" nullnull"; got != want {
				t.Errorf("%q: got %q, want %q", file, got, want)
			}
		}
		all, err := csv.NewReader(strings.NewReader(table)).ReadAll()
		if err != nil {
			t.Fatal(err)
		}
		if text := strings.TrimSpace(all[1][4]); strings.IndexAny(text, "=+-@") == 0 && !plainNumber.MatchString(text) {
			t.Errorf("a spreadsheet would run %q", all[1][4])
		}
	})
}

func TestMaskedRecordsAreNotImported(t *testing.T) {
	lines, table := written(t, []*records.Record{{Value: []byte(`{"email":"jana@example.com"}`)}}, records.Masks{{"value", "email"}})
	for _, file := range []string{lines, table} {
		if got := read(file, false); strings.Contains(file, "jana") || !strings.HasSuffix(got, fmt.Sprint(errMasked)) {
			t.Errorf("%q: got %s", file, got)
		}
	}
}
