package engine

import (
	"slices"
	"testing"

	"github.com/moldau/moldau/sql/internal/row"
)

// rowFunc is a Sink for rows with one number.
type rowFunc func(int64)

func (rowFunc) Start() error      { return nil }
func (rowFunc) Warn(string) error { return nil }

func (f rowFunc) Row(r row.Row, _ bool) error {
	f(r[0].Int())
	return nil
}

// The second scan starts during the first one, as that of a subquery does.
func TestTableIsReadOnceIfItFits(t *testing.T) {
	want := []int64{1, 2, 3, 4, 5}
	for free, readsWant := range map[int]int{copiedBytesMax: 1, 3: 2} {
		copies, reads := &tableCopies{byID: map[string]*tableCopy{}, free: free}, 0
		scan := func(f rowFunc) {
			err := copies.scan("t", f, func(sink Sink) (err error) {
				reads++
				for i := 0; i < len(want) && err == nil; i++ {
					err = sink.Row(row.Row{row.Int(want[i])}, false)
				}
				return err
			})
			if err != nil {
				t.Error(err)
			}
		}
		var outer, inner []int64
		scan(func(n int64) {
			if outer = append(outer, n); n == 1 {
				scan(func(n int64) { inner = append(inner, n) })
			}
		})
		if !slices.Equal(outer, want) || !slices.Equal(inner, want) || reads != readsWant {
			t.Errorf("with %d free bytes, %d reads give %v and %v", free, reads, outer, inner)
		}
	}
}
