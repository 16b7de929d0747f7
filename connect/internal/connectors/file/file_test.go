package file_test

import (
	"encoding/json"
	"fmt"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/moldau/moldau/connect/internal/connectors/file"
	"github.com/moldau/moldau/connect/sdk"
	"github.com/moldau/moldau/connect/sdk/sdktest"
)

// TestSourceKilled checks that each line arrives once and in order across a hundred crashes while
// the file is rotated.
func TestSourceKilled(t *testing.T) {
	name := filepath.Join(t.TempDir(), "log")
	lines := func(from, to int) {
		var b strings.Builder
		for n := from; n < to; n++ {
			fmt.Fprintln(&b, "line", n)
		}
		if err := os.WriteFile(name, []byte(b.String()), 0o644); err != nil {
			t.Fatal(err)
		}
	}
	lines(0, 3000)
	b := sdktest.New(t, file.Source(), map[string]string{"file": name, "topic": "t", "batch.size": "20"})
	b.Change = func() {
		if err := os.Rename(name, name+".1"); err != nil {
			t.Fatal(err)
		}
		lines(3000, 5000)
	}
	for i, r := range b.KillSource(100, 1, func(all []sdk.Record) bool { return len(all) >= 5000 }) {
		if want := fmt.Sprint("line ", i); r.Value.Value != want {
			t.Fatalf("%v comes for %s", r.Value.Value, want)
		}
	}
}

// TestRotated covers logrotate creating the new file immediately while the writer still appends to
// the old file.
func TestRotated(t *testing.T) {
	name := filepath.Join(t.TempDir(), "log")
	old, err := os.Create(name)
	if err != nil {
		t.Fatal(err)
	}
	defer old.Close()
	say := func(to *os.File, text string) {
		t.Helper()
		if _, err := to.WriteString(text); err != nil {
			t.Fatal(err)
		}
	}
	say(old, "first\n")
	s := sdktest.New(t, file.Source(), map[string]string{"file": name, "topic": "t"}).Open()
	defer s.Close()
	s.Read(1)
	if err := os.Rename(name, name+".1"); err != nil {
		t.Fatal(err)
	}
	next, err := os.Create(name)
	if err != nil {
		t.Fatal(err)
	}
	defer next.Close()
	for range 2 {
		if records, err := s.Task.Poll(t.Context()); err != nil || len(records) > 0 {
			t.Fatal(records, err)
		}
	}
	say(old, "last of the old\n")
	say(next, "first of the new\n")
	if got := append(s.Read(1), s.Read(1)...); got[0].Value.Value != "last of the old" || got[1].Value.Value != "first of the new" {
		t.Errorf("the source has read %v, %v", got[0].Value.Value, got[1].Value.Value)
	}
}

// TestRotatedInPattern checks that a rotated file whose new name also matches the pattern resumes
// under that name, even if it was renamed while no task was running. Each line must arrive once.
func TestRotatedInPattern(t *testing.T) {
	for _, restarts := range []bool{false, true} {
		t.Run(fmt.Sprint("restarts ", restarts), func(t *testing.T) {
			dir := t.TempDir()
			add := func(name, text string) {
				t.Helper()
				f, err := os.OpenFile(filepath.Join(dir, name), os.O_APPEND|os.O_CREATE|os.O_WRONLY, 0o644)
				if err != nil {
					t.Fatal(err)
				}
				defer f.Close()
				if _, err := f.WriteString(text); err != nil {
					t.Fatal(err)
				}
			}
			b := sdktest.New(t, file.Source(), map[string]string{"file": filepath.Join(dir, "*.log"), "topic": "t"})
			s := b.Open()
			defer func() { s.Close() }()
			var got []string
			read := func(lines int) {
				t.Helper()
				for _, r := range s.Read(lines) {
					got = append(got, fmt.Sprint(r.Value.Value))
				}
				for range 3 {
					s.Wait()
				}
			}
			add("app.log", "1\n2\n")
			read(2)
			for round := range 4 {
				add("app.log", fmt.Sprintf("last of %d\n", round))
				if restarts {
					s.Close()
				}
				for _, names := range [][2]string{{"app-1.log", "app-2.log"}, {"app.log", "app-1.log"}} { // the oldest file is overwritten
					if err := os.Rename(filepath.Join(dir, names[0]), filepath.Join(dir, names[1])); err != nil && !os.IsNotExist(err) {
						t.Fatal(err)
					}
				}
				add("app.log", fmt.Sprintf("first after %d\n", round))
				if restarts {
					s = b.Open()
				}
				read(2)
			}
			want := "1,2,last of 0,first after 0,last of 1,first after 1,last of 2,first after 2,last of 3,first after 3"
			if strings.Join(got, ",") != want {
				t.Errorf("got %q", got)
			}
		})
	}
}

// TestOverwritten checks that a file that is overwritten in place is read from the start, even if
// it has become longer.
func TestOverwritten(t *testing.T) {
	name := filepath.Join(t.TempDir(), "days")
	write := func(text string) {
		t.Helper()
		if err := os.WriteFile(name, []byte(text), 0o644); err != nil {
			t.Fatal(err)
		}
	}
	write("monday 1\nmonday 2\n")
	s := sdktest.New(t, file.Source(), map[string]string{"file": name, "topic": "t"}).Open()
	defer s.Close()
	s.Read(2)
	write("tuesday 1\ntuesday 2\ntuesday 3\n")
	if got := s.Read(3); got[0].Value.Value != "tuesday 1" || got[2].Value.Value != "tuesday 3" {
		t.Errorf("the source has read %v to %v", got[0].Value.Value, got[2].Value.Value)
	}
}

// TestQuotes checks that a row ends where encoding/csv ends it, for any placement of quotes.
func TestQuotes(t *testing.T) {
	name := filepath.Join(t.TempDir(), "csv")
	text := "\ufeff\"id\",size\n1,5\" disk\n2,3\" disk\n\"3\",\"a \"\"b\"\",\nc\"\r\n4,\"\"\r\n5,\"a\"b\nc\"\n6,end\n"
	if err := os.WriteFile(name, []byte(text), 0o644); err != nil {
		t.Fatal(err)
	}
	var got []string
	for _, r := range sdktest.New(t, file.Source(), map[string]string{"file": name, "topic": "t", "format": "csv"}).Open().Read(6) {
		row := r.Value.Value.(*sdk.Struct)
		got = append(got, fmt.Sprintf("%s=%q", row.Get("id"), row.Get("size")))
	}
	if want := `1="5\" disk" 2="3\" disk" 3="a \"b\",\nc" 4="" 5="a\"b\nc" 6="end"`; strings.Join(got, " ") != want {
		t.Errorf("got\n%s\nwant\n%s", strings.Join(got, " "), want)
	}
}

// TestLargeNumbers checks that integers of any size in JSON lines stay exact.
func TestLargeNumbers(t *testing.T) {
	name := filepath.Join(t.TempDir(), "json")
	const line = `{"large":12345678901234567890,"less":-12345678901234567890,"part":1.5,"small":7}`
	if err := os.WriteFile(name, []byte(line+"\n"), 0o644); err != nil {
		t.Fatal(err)
	}
	s := sdktest.New(t, file.Source(), map[string]string{"file": name, "topic": "t", "format": "json"}).Open()
	defer s.Close()
	value := s.Read(1)[0].Value
	for _, bytes := range []bool{false, true} { // true is the converter's default
		if got, err := (sdk.JSON{DecimalsAsBytes: bytes}).Append(nil, value); err != nil || string(got) != line {
			t.Errorf("got %s, %v", got, err)
		}
	}
}

// TestSinkKilled checks that each record, with any schema, is written at least once across a
// hundred crashes.
func TestSinkKilled(t *testing.T) {
	name := filepath.Join(t.TempDir(), "out")
	b := sdktest.New(t, file.Sink(), map[string]string{"file": name})
	b.KillSink(sdktest.Records("t", sdktest.Changing(3000)...), 100, 1)
	text, err := os.ReadFile(name)
	if err != nil {
		t.Fatal(err)
	}
	got := map[int]bool{}
	for line := range strings.Lines(string(text)) {
		var row struct{ ID int }
		if err := json.Unmarshal([]byte(line), &row); err != nil {
			t.Fatal(line, err)
		}
		got[row.ID] = true
	}
	if len(got) != 3000 {
		t.Errorf("%d of 3000 records have a line", len(got))
	}
}

// TestSinkAfterTruncatedLine checks that the first record after a crash is not joined to a line
// that the crash truncated.
func TestSinkAfterTruncatedLine(t *testing.T) {
	name := filepath.Join(t.TempDir(), "out")
	save(t, name, "fir", 0)
	if err := sdktest.New(t, file.Sink(), map[string]string{"file": name}).TryPut(sdktest.Records("t", sdk.Data{Value: "first"})); err != nil {
		t.Fatal(err)
	}
	if text, err := os.ReadFile(name); err != nil || string(text) != "fir\nfirst\n" {
		t.Errorf("the file has %q, %v", text, err)
	}
}
