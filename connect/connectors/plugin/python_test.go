//go:build unix

package plugin

import (
	"fmt"
	"math"
	"math/big"
	"os"
	"os/exec"
	"path/filepath"
	"reflect"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/moldau/moldau/connect/sdk"
	"github.com/moldau/moldau/connect/sdk/sdktest"
	"github.com/moldau/moldau/internal/testkit/peer"
)

// usePython makes the Python library available to plugins, and returns its directory.
func usePython(t *testing.T) string {
	peer.Program(t, "python3")
	dir := must(filepath.Abs("../../python"))
	t.Setenv("PYTHONPATH", dir)
	t.Setenv("PYTHONDONTWRITEBYTECODE", "1")
	return dir
}

func example(t *testing.T, name string) *sdk.Connector {
	return must(Load(filepath.Join(usePython(t), "examples", name)))
}

// kills returns how often a test kills a task. Each kill starts an interpreter.
func kills() int {
	if peer.HeavyEnabled() {
		return 100
	}
	return 5
}

func TestExampleSourceKilled(t *testing.T) {
	n, file := 30*kills(), filepath.Join(t.TempDir(), "in")
	var text strings.Builder
	for i := range n {
		fmt.Fprintf(&text, "{\"id\":%d}\r\n", i)
	}
	writeFile(t, file, "\ufeff"+text.String()+`{"incomplete`)
	b := sdktest.New(t, example(t, "jsonl-source"), map[string]string{"file": file, "topic": "t", "batch.size": "25"})
	all := b.KillSource(kills(), 1, func(all []sdk.Record) bool { return len(all) >= n })
	for i, r := range all {
		if want := (map[string]any{"id": int64(i)}); r.Topic != "t" || !reflect.DeepEqual(r.Value.Value, want) {
			t.Fatalf("record %d is %v", i, r)
		}
	}
}

func TestExampleSourceRejects(t *testing.T) {
	file := filepath.Join(t.TempDir(), "in")
	writeFile(t, file, "1\nbad\n2\n")
	b := sdktest.New(t, example(t, "jsonl-source"), map[string]string{"file": file, "topic": "t"})
	b.Strict = true
	s := b.Open()
	before, err1 := s.Task.Poll(t.Context())
	after, err2 := s.Task.Poll(t.Context())
	s.Close()
	if len(before) != 1 || err1 != nil || len(after) != 0 || !strings.Contains(fmt.Sprint(err2), "before byte 6 is not valid JSON") {
		t.Errorf("got %v, %v and then %v, %v", before, err1, after, err2)
	}
	b.Strict = false
	s = b.Open()
	defer s.Close()
	if got := s.Read(2); len(got) != 2 || len(b.Rejected) != 1 {
		t.Errorf("read %v and rejected %v", got, b.Rejected)
	}
	config, _ := sdk.NewConfig(b.Connector.Config, map[string]string{"file": "in", "topic": "t"})
	if got := b.Connector.Check(t.Context(), config); len(got) != 1 || got[0].Key != "file" {
		t.Errorf("a relative path has the problems %v", got)
	}
}

// sqlite runs a statement and returns the first column of its rows.
func sqlite(t *testing.T, database, statement string) []string {
	t.Helper()
	const script = "import sqlite3, sys\nfor row in sqlite3.connect(sys.argv[1]).execute(sys.argv[2]): print(row[0])"
	out, err := exec.CommandContext(t.Context(), "python3", "-S", "-c", script, database, statement).CombinedOutput()
	if err != nil {
		t.Fatalf("%v: %s", err, out)
	}
	return strings.Fields(string(out))
}

func TestExampleSinkKilled(t *testing.T) {
	n, database := 300, filepath.Join(t.TempDir(), "db")
	b := sdktest.New(t, example(t, "sqlite-sink"), map[string]string{"database": database})
	b.KillSink(sdktest.Records("t", sdktest.Changing(n)...), kills(), 1)
	got := sqlite(t, database, "SELECT count(*) FROM records WHERE json_extract(value, '$.n') = position AND json_extract(value, '$.name') = 'ž' || position")
	if got[0] != fmt.Sprint(n) {
		t.Errorf("the table has %s correct rows, want %d", got, n)
	}
}

func TestExampleSinkTrial(t *testing.T) {
	c := example(t, "sqlite-sink")
	for name, fault := range map[string]string{"permanent": "RAISE(ABORT, 'no')", "retriable": "abs(-9223372036854775807 - 1)"} {
		t.Run(name, func(t *testing.T) {
			database, values := filepath.Join(t.TempDir(), "db"), sdktest.Changing(9)
			values[4], values[6] = sdk.Data{Value: "text"}, sdk.Data{}
			var stored []string
			sdktest.Trial{
				Connector: c, Config: map[string]string{"database": database}, Records: sdktest.Records("t", values...), Unwritable: []int64{4, 6},
				Stored: func(r sdk.Record) bool {
					if !slices.Contains(stored, fmt.Sprint(r.Offset)) {
						stored = sqlite(t, database, "SELECT position FROM records")
					}
					return slices.Contains(stored, fmt.Sprint(r.Offset))
				},
				Inject: func() {
					sqlite(t, database, "CREATE TRIGGER fault BEFORE INSERT ON records BEGIN SELECT "+fault+"; END")
				},
				Heal: func() { sqlite(t, database, "DROP TRIGGER fault") },
			}.Run(t)
		})
	}
}

// TestValues passes values of all types to Python and back.
func TestValues(t *testing.T) {
	usePython(t)
	long := must(sdk.ParseDecimal("-123456789012345678901234567890.123456789"))
	row := &sdk.Schema{Type: sdk.Object, Name: "row", Fields: []sdk.Field{{Name: "b", Schema: sdk.Required(sdk.Bytes)}, {Name: "a", Schema: sdk.Optional(sdk.Int8)}}}
	values := []sdk.Data{
		{}, {Value: "ž\n\u2028\x00😀"}, {Value: long}, {Value: map[string]any{"a": []any{int64(math.MaxInt64), 1.0, 1e-9, true, nil}}},
		{Schema: sdk.Required(sdk.Int64), Value: int64(math.MinInt64)},
		{Schema: sdk.Required(sdk.Float32), Value: float32(0.1)},
		{Schema: sdk.Required(sdk.Float64), Value: math.Inf(-1)},
		{Schema: sdk.DecimalSchema(9), Value: long},
		{Schema: sdk.DecimalSchema(2), Value: sdk.Decimal{Unscaled: big.NewInt(150), Scale: 2}},
		{Schema: sdk.DateSchema(), Value: time.Date(1901, 2, 3, 0, 0, 0, 0, time.UTC)},
		{Schema: sdk.TimeSchema(), Value: time.UnixMilli(86_399_999).UTC()},
		{Schema: sdk.TimestampSchema(), Value: time.UnixMilli(-1).UTC()},
		{Schema: &sdk.Schema{Type: sdk.Array, Elem: row}, Value: []any{sdk.NewStruct(row).Set("b", []byte{0, 255})}},
		{Schema: &sdk.Schema{Type: sdk.Map, Elem: sdk.DateSchema()}, Value: map[string]any{"": time.UnixMilli(0).UTC()}},
	}
	tooLate := sdk.Data{Schema: sdk.TimestampSchema(), Value: time.Date(10000, 1, 1, 0, 0, 0, 0, time.UTC)}
	records := sdktest.Records("t", append(slices.Clone(values), tooLate)...)
	for i := range records {
		records[i].Key, records[i].Headers = records[i].Value, []sdk.Header{{Name: "h", Data: sdk.Data{Value: "\xff"}}}
	}
	config := map[string]string{"file": filepath.Join(t.TempDir(), "values")}
	bench := func(kind string) *sdktest.Bench {
		dir := t.TempDir()
		writeFile(t, filepath.Join(dir, manifestName), fmt.Sprintf(`{"protocol":1,"name":"echo","kind":%q,"command":["python3",%q,%[1]q],"config":[{"name":"file"}]}`,
			kind, must(filepath.Abs("testdata/echo.py"))))
		return sdktest.New(t, must(Load(dir)), config)
	}
	sink, source := bench("sink"), bench("source")
	if err := sink.TryPut(records); err != nil || len(sink.Rejected) != 1 {
		t.Fatal(err, sink.Rejected)
	}
	s := source.Open()
	defer s.Close()
	got := s.Read(len(values))
	if len(got) != len(values) || len(source.Rejected) != 7 {
		t.Fatalf("read %d records and rejected %v", len(got), source.Rejected)
	}
	for i, r := range got {
		if !reflect.DeepEqual(r.Value, values[i]) || !reflect.DeepEqual(r.Key, values[i]) || !r.Time.Equal(records[i].Time) || !reflect.DeepEqual(r.Headers[0].Value, []byte{255}) {
			t.Errorf("got %+v, want %+v", r, records[i])
		}
	}
}

func must[T any](value T, err error) T {
	if err != nil {
		panic(err)
	}
	return value
}

func writeFile(t *testing.T, path, text string) {
	t.Helper()
	if err := os.WriteFile(path, []byte(text), 0o755); err != nil {
		t.Fatal(err)
	}
}
