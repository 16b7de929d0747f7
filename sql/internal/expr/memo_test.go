package expr

import (
	"bytes"
	"testing"

	"github.com/moldau/moldau/sql/internal/row"
)

func TestMemoRepeatsOnlyForIdenticalArguments(t *testing.T) {
	calls := 0
	pair := func(args []row.Value) (row.Value, error) {
		calls++
		return row.List(row.Row{args[0], args[1]}), nil
	}
	memos := Memos{}
	first, second := memos.share("pair", pair), memos.share("pair", pair)
	var buffer []byte // the memory of the current row
	a, b := row.String("a"), row.String("b")
	for i, args := range []row.Row{
		{row.Null, row.Null}, {row.Int(0), row.Null}, {a, a}, {a, b}, {b, b}, {b, row.List(row.Row{a})}, {b, row.List(row.Row{b})},
		{b, row.Map(row.Row{a, a, b, b})}, {b, row.Map(row.Row{b, b, a, a})},
	} {
		want := row.Append(nil, args)
		for _, apply := range []application{first, second, first} {
			buffer = append(buffer[:0], want...)
			borrowed, _ := row.Decode(nil, buffer)
			v, err := apply(borrowed)
			clear(buffer)
			got := row.Append(nil, v.Elems())
			if err != nil || !bytes.Equal(got, want) || calls != i+1 {
				t.Fatalf("row %d: got %q after %d calls, want %q: %v", i, got, calls, want, err)
			}
		}
	}
}
