package responsemem

import "testing"

func TestReadsShrinkWhileMemoryIsHeld(t *testing.T) {
	var b Budget
	want := func(asked, limit int) {
		t.Helper()
		if got := b.Limit(asked); got != limit {
			t.Errorf("a read of %d bytes is limited to %d, want %d", asked, got, limit)
		}
	}
	want(100, 100)
	want(1<<30, readMax)
	buf := make([]byte, 0, totalMax-1<<20)
	b.Hold(buf)
	want(1<<30, 1<<20)
	b.Hold(buf)
	want(1<<30, readMin)
	b.Free(buf)
	b.Free(buf)
	want(1<<30, readMax)
}
