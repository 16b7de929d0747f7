package file_test

import (
	"context"
	"encoding/binary"
	"os"
	"path/filepath"
	"strings"
	"testing"
	"time"
	"unicode/utf16"

	"github.com/moldau/moldau/connect/internal/connectors/file"
	"github.com/moldau/moldau/connect/sdk"
	"github.com/moldau/moldau/connect/sdk/sdktest"
)

// save writes a file whose modification time is the given number of minutes ago.
func save(t *testing.T, name, text string, minutes int) {
	t.Helper()
	if err := os.WriteFile(name, []byte(text), 0o644); err != nil {
		t.Fatal(err)
	}
	age(t, name, minutes)
}

func age(t *testing.T, name string, minutes int) {
	t.Helper()
	at := time.Now().Add(-time.Duration(minutes) * time.Minute)
	if err := os.Chtimes(name, at, at); err != nil {
		t.Fatal(err)
	}
}

// bench returns a test bench for a file source with additional properties, given as name=value.
func bench(t *testing.T, name string, keys ...string) *sdktest.Bench {
	t.Helper()
	config := map[string]string{"file": name, "topic": "t", "poll.interval.ms": "1"}
	for _, key := range keys {
		name, value, _ := strings.Cut(key, "=")
		config[name] = value
	}
	return sdktest.New(t, file.Source(), config)
}

// drain reads until the source reaches its end or fails. It returns the values as JSON, followed by
// the error.
func drain(s *sdktest.Source) string {
	var got []string
	for range 5000 {
		records, err := s.Task.Poll(context.Background())
		if err != nil {
			return strings.Join(append(got, err.Error()), " ")
		}
		for _, r := range records {
			if s.Store(&r); r.Topic != "" {
				text, _ := sdk.JSON{}.Append(nil, r.Value)
				got = append(got, string(text))
			}
		}
		if ended, _ := s.Task.(sdk.Ending).AtEnd(context.Background()); ended {
			return strings.Join(got, " ")
		}
	}
	return strings.Join(append(got, "and no end"), " ")
}

// once returns everything that a new task reads.
func once(b *sdktest.Bench) string {
	s := b.Open()
	defer s.Close()
	return drain(s)
}

func wide(order binary.AppendByteOrder, text string) string {
	var b []byte
	for _, unit := range utf16.Encode([]rune(text)) {
		b = order.AppendUint16(b, unit)
	}
	return string(b)
}

// TestAsSaved checks that a table yields the same records regardless of how it was saved and where
// the task restarts.
func TestAsSaved(t *testing.T) {
	const want = `{"id":"1","name":"Müller €"} {"id":"2","name":"a,;\nb"}`
	for name, c := range map[string]struct {
		text string
		keys []string
		want string
	}{
		"no last line break":    {text: "id,name\n1,Müller €\n2,\"a,;\nb\""},
		"semicolons":            {text: "\ufeffid;name\r\n1;Müller €\r\n2;\"a,;\r\nb\"\r\n"},
		"Excel's hint":          {text: "sep=~\r\nid~name\r\n1~Müller €\r\n2~\"a,;\nb\"\r\n"},
		"Excel's Unicode text":  {text: wide(binary.LittleEndian, "\ufeffid\tname\r\n1\tMüller €\r\n2\t\"a,;\nb\"\r\n")},
		"UTF-16 without a mark": {text: wide(binary.BigEndian, "id|name\n1|Müller €\n2|\"a,;\nb\"")},
		"Windows-1252":          {text: "id,name\r\n1,M\xfcller \x80\r\n2,\"a,;\nb\"\r\n", keys: []string{"encoding=cp1252"}},
		"a mark beats the key":  {text: "\ufeffid,name\n1,Müller €\n2,\"a,;\nb\"\n", keys: []string{"encoding=windows-1252"}},
		"old Mac":               {text: "id,name\r1,Müller €\r2,\"a,;\nb\"\r"},
		"empty rows and cells":  {text: ";\n\nid;name\n;\n1;Müller €;;\n \n2;\"a,;\nb\" \n;;\n\x1a"},
		"two files joined":      {text: "\ufeffid,name\n1,Müller €\n\ufeffid,name\n2,\"a,;\nb\"\n"},
		"title":                 {text: "Customers,\n,\nid,name\n1,Müller €\n2,\"a,;\nb\"\n", keys: []string{"csv.skip.lines=2"}},
		"spaces":                {text: "id, \"name\"\n1, Müller €\nid, \"name\"\n2, \"a,;\nb\"\n"},
		"capitals":              {text: "ID, Name \n1,Müller €\n2,\"a,;\nb\"\n", keys: []string{"csv.header.lowercase=true"}},
		"comma in a name":       {text: "id;net, gross\n1;2\n", want: `{"id":"1","net, gross":"2"}`},
		"one column":            {text: "id\n1\na;b\nid\n", want: `{"id":"1"} {"id":"a;b"} {"id":"id"}`},
		"doubled names":         {text: "a,a,column2\n1,2\n", want: `{"a":"1","column2_":"2","column2":null}`},
		"JSON":                  {text: "\ufeff{\"a\":1}\r\n\r\n{\"a\":2}", keys: []string{"format=json"}, want: `{"a":1} {"a":2}`},
		"JSON of PowerShell":    {text: wide(binary.LittleEndian, "\ufeff\"😀Ċ\"\r\n2\r\n"), keys: []string{"format=json"}, want: `"😀Ċ" 2`},
		"lines":                 {text: "\ufeffa\r\n\r\nb\r\nwaits", keys: []string{"format=lines"}, want: `"a" "" "b"`},
	} {
		t.Run(name, func(t *testing.T) {
			if c.want == "" {
				c.want = want
			}
			path := filepath.Join(t.TempDir(), "in")
			save(t, path, c.text, 1)
			b := bench(t, path, append([]string{"format=csv", "batch.size=1"}, c.keys...)...)
			if got := once(b); got != c.want || len(b.Rejected) > 0 {
				t.Fatalf("got %s and %v, want %s", got, b.Rejected, c.want)
			}
			if got := once(b); got != "" {
				t.Errorf("a second task reads %s", got)
			}
			clear(b.Offsets)
			s := b.Open()
			first, _ := sdk.JSON{}.Append(nil, s.Read(1)[0].Value)
			s.Close()
			if got := strings.TrimSpace(string(first) + " " + once(b)); got != c.want {
				t.Errorf("two tasks read %s", got)
			}
		})
	}
}

func TestExplicitSeparatorKeepsSpaces(t *testing.T) {
	path := filepath.Join(t.TempDir(), "a.csv")
	save(t, path, "id, name\n1, Ann\n", 0)
	if got := once(bench(t, path, "format=csv", "csv.separator=,")); got != `{"id":"1","name":" Ann"}` {
		t.Errorf("got %s", got)
	}
}

// TestWrongFiles checks that errors name the line and the remedy, that the preceding rows are
// delivered, and that errors.tolerance skips an invalid row.
func TestWrongFiles(t *testing.T) {
	for _, c := range []struct{ format, text, before, message, tolerated string }{
		{"csv", "a,b\n1,2\n3,4,5\n6,7\n", `{"a":"1","b":"2"}`, "line 3: the row has 3 columns", `{"a":"1","b":"2"} {"a":"6","b":"7"}`},
		{"csv", "a\n1\nM\xfcller\n", `{"a":"1"}`, "line 3: the text is not UTF-8: set encoding", `{"a":"1"}`},
		{"csv", "a,b\n1,2\n3,\"4\n5,6\n", `{"a":"1","b":"2"}`, "line 3: a quote in this row is not closed", `{"a":"1","b":"2"}`},
		{"csv", "Report;;\n;;\na;b;c\n1;2;3\n", "", "line 1 looks like a title", ""},
		{"csv", "Report\na;b\n1;2\n", "", "line 1 looks like a title", ""},
		{"csv", "Place,,Sales\nid,city,sum\n1,Bern,7\n", "", "line 1 looks like the upper row", ""},
		{"csv", "PK\x03\x04\x14\x00\n", "", "workbook", ""},
		{"json", "1\n{\n2\n", "1", "line 2: the JSON value does not end on this line", "1 2"},
		{"json", "1\n{}}\n", "1", "line 2: the value is not valid JSON", "1"},
	} {
		path := filepath.Join(t.TempDir(), "in")
		save(t, path, c.text, 1)
		b := bench(t, path, "format="+c.format)
		b.Strict = true
		if got := once(b); !strings.HasPrefix(got, strings.TrimSpace(c.before+" "+path)) || !strings.Contains(got, c.message) {
			t.Errorf("%q gives %s", c.text, got)
		}
		if got := once(bench(t, path, "format="+c.format)); c.tolerated != "" && got != c.tolerated {
			t.Errorf("where errors are tolerated, %q gives %s", c.text, got)
		}
	}
}

// TestLastLineGrows checks that an unterminated last line is held back while the file is being
// written. If the line grows after it was read, it is delivered again in full. If only its line
// break follows, it is not.
func TestLastLineGrows(t *testing.T) {
	path := filepath.Join(t.TempDir(), "in")
	save(t, path, "a,b\n1,2", 0)
	b := bench(t, path, "format=csv", "last.line.wait.ms=3600000")
	s := b.Open()
	s.Wait()
	if ended, _ := s.Task.(sdk.Ending).AtEnd(t.Context()); ended {
		t.Error("the source is at its end while a row waits")
	}
	s.Close()
	for _, step := range [][2]string{{"a,b\n1,2", `{"a":"1","b":"2"}`}, {"a,b\n1,25", `{"a":"1","b":"25"}`}, {"a,b\n1,25\r\n3,4\r\n", `{"a":"3","b":"4"}`}} {
		save(t, path, step[0], 61)
		if got := once(b); got != step[1] {
			t.Errorf("%q gives %s", step[0], got)
		}
	}
}
