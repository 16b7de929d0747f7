package postgres

import (
	"reflect"
	"testing"

	"github.com/jackc/pgx/v5/pgtype"
)

// FuzzArray checks that the parser survives any text, and that it reads what pgx writes.
func FuzzArray(f *testing.F) {
	f.Add(`[2:3]={"a\"",NULL}`, "NULL")
	f.Add("", " ")
	m := pgtype.NewMap()
	asText := func(text string) (any, error) { return text, nil }
	f.Fuzz(func(t *testing.T, a, b string) {
		_, _ = parseArray(a, ',', asText)
		text, err := m.Encode(pgtype.TextArrayOID, pgtype.TextFormatCode, []*string{&a, nil, &b}, nil)
		if err != nil {
			t.Fatal(err)
		}
		if got, err := parseArray(string(text), ',', asText); err != nil || !reflect.DeepEqual(got, []any{a, nil, b}) {
			t.Errorf("%s: got %q, %v", text, got, err)
		}
	})
}

// FuzzTuple checks that a pgoutput row is rejected unless it is complete.
func FuzzTuple(f *testing.F) {
	f.Add([]byte("\x00\x03nut\x00\x00\x00\x02ab"))
	f.Fuzz(func(t *testing.T, data []byte) {
		whole := decoder{b: data}
		whole.tuple(nil)
		if whole.err != nil {
			return
		}
		truncated := decoder{b: data[:len(data)-len(whole.b)-1]}
		if cells := truncated.tuple(nil); truncated.err == nil {
			t.Errorf("a truncated row has the cells %v", cells)
		}
	})
}
