package buffer

import (
	"testing"

	"github.com/moldau/moldau/clock"
)

// TestSizeClasses checks that the classes cover every size with little waste and that each class
// size maps back to its class.
func TestSizeClasses(t *testing.T) {
	for class := range classCount {
		size := classBytes(class)
		if got, ok := classOf(size); !ok || got != class {
			t.Fatalf("class %d of %d bytes is found as %d, %v", class, size, got, ok)
		}
		for _, n := range []int{size - 1, size} {
			if got := ClassSize(n); got != size && n > 1<<classBitsMin {
				t.Fatalf("%d bytes get %d, want %d", n, got, size)
			}
		}
		if class > 0 && size > 0 && classBytes(class-1)*2 < size {
			t.Fatalf("class %d is more than twice the one below", class)
		}
	}
	if ClassSize(SizeMax+1) != 17<<20 {
		t.Fatalf("the first size without a class gets %d", ClassSize(SizeMax+1))
	}
}

// TestTrimKeepsReusedBuffers checks that Trim frees unused buffers and retains the buffers that are
// reused.
func TestTrimKeepsReusedBuffers(t *testing.T) {
	const size, most = 1 << 20, 1 << 30
	var k Kept
	now := clock.Mono(0).Add(TrimEvery)
	k.Trim(now)
	idle, busy := make([]byte, size), make([]byte, size)
	k.Put(idle, most)
	k.Put(busy, most)
	k.Put(make([]byte, 2*size), most)
	for round, want := range []int64{4 * size, size, size} { // the first trim only starts counting
		got := k.Take(size)
		if &got[0] != &busy[0] {
			t.Fatalf("round %d: another buffer than the last that came back", round)
		}
		k.Put(got[:10], most) // the full capacity is cached
		now = now.Add(TrimEvery - 1)
		before := k.Size()
		if k.Trim(now); k.Size() != before {
			t.Fatalf("round %d: %d of %d bytes are kept too early", round, k.Size(), before)
		}
		now = now.Add(1)
		if k.Trim(now); k.Size() != want {
			t.Fatalf("round %d: %d bytes are kept, want %d", round, k.Size(), want)
		}
	}
	now = now.Add(TrimEvery)
	if k.Trim(now); k.Size() != 0 || k.Take(size) != nil {
		t.Errorf("%d unused bytes are still cached", k.Size())
	}
}

// TestRetainedBuffersAreLimited checks that Shrink frees the largest buffers first and that Put discards
// buffers that exceed the limit or have no class.
func TestRetainedBuffersAreLimited(t *testing.T) {
	var k Kept
	for _, size := range []int{1 << 20, 4 << 20, 2 << 20, 3<<20 + 1, SizeMax + 1<<20} {
		k.Put(make([]byte, size), 7<<20)
	}
	if k.Put(make([]byte, 1<<11), 7<<20); k.Size() != 7<<20 {
		t.Fatalf("%d bytes are kept", k.Size())
	}
	k.Shrink(5 << 20)
	if k.Size() != 3<<20 || k.Least(1<<20, SizeMax) != 1<<20 || k.Least(1<<20+1, SizeMax) != 2<<20 {
		t.Errorf("%d bytes are kept, want those of the smaller two", k.Size())
	}
	if n := k.Least(1<<20+1, 2<<20-1); n != 0 {
		t.Errorf("%d bytes are more than allowed", n)
	}
}
