package responsemem

import "testing"

func TestReadsShrinkWhileMemoryIsLent(t *testing.T) {
	var p Pool
	want := func(asked, limit int) {
		t.Helper()
		if got := p.Limit(asked); got != limit {
			t.Errorf("a read of %d bytes is limited to %d, want %d", asked, got, limit)
		}
	}
	want(100, 100)
	want(1<<30, readMax)
	large := p.Borrow(sizeDefault/lentShare - 1<<20)
	want(1<<30, 1<<20)
	small := p.Borrow(1 << 20)
	want(1<<30, readMin)
	p.Return(large)
	p.Return(small)
	want(1<<30, readMax)
}

func TestIdleBuffersFollowTheSize(t *testing.T) {
	var p Pool
	p.SetSize(16 << 20)
	for range 10 {
		p.Put(make([]byte, 1<<20))
	}
	if _, idle := p.Size(); idle != 4<<20 {
		t.Errorf("%d bytes are kept", idle)
	}
}
