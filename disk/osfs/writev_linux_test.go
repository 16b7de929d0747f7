package osfs

import (
	"bytes"
	"testing"

	"github.com/moldau/moldau/disk/vfs"
)

// TestAfterPartialWrite checks that the remainder of a partial write is written next, that nothing
// is written twice, and that the caller's list is unchanged.
func TestAfterPartialWrite(t *testing.T) {
	bufs := [][]byte{[]byte("abc"), nil, []byte("de"), []byte("fghi")}
	whole := bytes.Join(bufs, nil)
	for n := range len(whole) + 1 {
		rest := after(bufs, n)
		if got := bytes.Join(rest, nil); !bytes.Equal(got, whole[n:]) {
			t.Errorf("after %d bytes %q is left", n, got)
		}
		if !bytes.Equal(bytes.Join(bufs, nil), whole) {
			t.Fatalf("after %d bytes the caller's list was changed", n)
		}
	}
}

// TestCallsAreBounded checks that no call is empty or exceeds writeCallBytesMax, and that the calls
// together write the whole list.
func TestCallsAreBounded(t *testing.T) {
	const most = writeCallBytesMax
	for _, sizes := range [][]int{{1}, {most}, {most + 1}, {most, 1}, {1, most}, {1 << 20, 1 << 20, 5}, {5 << 20}, {most / 2, most / 2, most / 2, 0, 7}} {
		var bufs [][]byte
		for i, n := range sizes {
			bufs = append(bufs, bytes.Repeat([]byte{byte('a' + i)}, n))
		}
		whole, calls := bytes.Join(bufs, nil), 0
		for at := 0; len(bufs) > 0; calls++ {
			part := bytes.Join(front(bufs, int64(at), writeCallBytesMax), nil)
			if len(part) == 0 || len(part) > most || !bytes.Equal(part, whole[at:at+len(part)]) {
				t.Fatalf("%v: call %d writes %d bytes from %d", sizes, calls, len(part), at)
			}
			at += len(part)
			if len(part) < len(bufs[0]) && at%vfs.PageBytes != 0 {
				t.Errorf("%v: call %d ends at %d, within a buffer and within a page", sizes, calls, at)
			}
			if bufs = after(bufs, len(part)); len(bufs) == 0 && at != len(whole) {
				t.Fatalf("%v: %d of %d bytes", sizes, at, len(whole))
			}
		}
		if calls > len(sizes)+len(whole)/most+1 {
			t.Errorf("%v: %d calls", sizes, calls)
		}
	}
}
