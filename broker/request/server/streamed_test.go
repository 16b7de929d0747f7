package server

import (
	"bytes"
	"fmt"
	"math/rand/v2"
	"slices"
	"testing"

	"github.com/moldau/moldau/disk/memfs"
	"github.com/moldau/moldau/disk/vfs"
)

// parts is a response that is partly stored in files.
type parts []Chunk

func (p parts) AppendTo([]byte) []byte   { panic("a streamed response is not encoded") }
func (p parts) Chunks() []Chunk          { return p }
func (p parts) Verify() bool             { return true }
func (p parts) Unread(int, int64, error) {}
func (p parts) Sent()                    {}

// recordingConn is a connection that records how it is written to.
type recordingConn struct {
	closeOnly
	calls []string
	bytes int64
	wrote []byte
}

func (s *recordingConn) Write(p []byte) (int, error) {
	s.calls = append(s.calls, fmt.Sprintf("write %d", len(p)))
	s.bytes += int64(len(p))
	s.wrote = append(s.wrote, p...)
	return len(p), nil
}

func (s *recordingConn) SendFile(_ vfs.File, off, n int64) (int64, error) {
	s.calls = append(s.calls, fmt.Sprintf("send file %d+%d", off, n))
	s.bytes += n
	return n, nil
}

// cut is a response whose file range is truncated while it is sent.
type cut struct{ parts }

func (cut) Verify() bool { return false }

// Bytes left by a rolled-back write never form a complete response, even if the response ends with
// them.
func TestTruncatedRangesAbortResponse(t *testing.T) {
	f := zeros(t)
	for _, records := range []Chunk{{File: onDisk{f}, N: 64 << 10}, {File: f, N: 64 << 10}, {File: f, N: 2*gatherBytesMax - 18}} {
		checkAborts(t, records)
	}
}

func checkAborts(t *testing.T, records Chunk) {
	t.Helper()
	for _, end := range []parts{nil, {{}}, {{Bytes: []byte{0}}}} {
		tc := &recordingConn{}
		body := cut{append(parts{{Bytes: make([]byte, 10)}, records}, end...)}
		if _, err := sendStreamed(tc, response{}, body, &gatherPool{lentMax: 1}); err == nil {
			t.Error("the response was sent")
		}
		size := int64(8) // the header
		for _, c := range body.parts {
			size += c.size()
		}
		if tc.bytes >= size {
			t.Errorf("%d of %d bytes have left: %q", tc.bytes, size, tc.calls)
		}
	}
}

// onDisk is a file that has a descriptor.
type onDisk struct{ vfs.File }

func (onDisk) WithFd(func(fd uintptr) error) error { panic("only a real socket uses the descriptor") }

// zeros returns a 1 MiB file of zeros.
func zeros(t *testing.T) vfs.File {
	t.Helper()
	f, err := memfs.New().Create("segment")
	if err != nil {
		t.Fatal(err)
	}
	if err := f.Truncate(1 << 20); err != nil {
		t.Fatal(err)
	}
	return f
}

// Large file ranges go to the socket without being copied into the process. Small ranges are sent
// in one write with the surrounding bytes.
func TestLargeRangesGoBySendFile(t *testing.T) {
	f := onDisk{zeros(t)}
	tc := &recordingConn{}
	body := parts{
		{Bytes: make([]byte, 10)}, {File: f, Off: 5, N: 1000}, {Bytes: make([]byte, 20)}, {File: f, Off: 2000, N: 2000},
		{File: f, Off: 4096, N: 100 << 10}, {Bytes: make([]byte, 30)},
	}
	if _, err := sendStreamed(tc, response{}, body, &gatherPool{lentMax: 1}); err != nil {
		t.Fatal(err)
	}
	const header = 8
	want := []string{fmt.Sprintf("write %d", header+10+1000+20+2000), "send file 4096+102400", "write 30"}
	if !slices.Equal(tc.calls, want) {
		t.Errorf("%q, want %q", tc.calls, want)
	}
}

// Ranges of files without a descriptor fill whole writes together with the surrounding bytes.
func TestRangesInMemoryAreGathered(t *testing.T) {
	f, data := zeros(t), make([]byte, 1<<20)
	_, _ = rand.NewChaCha8([32]byte{1}).Read(data) // never fails
	if _, err := f.WriteAt(data, 0); err != nil {
		t.Fatal(err)
	}
	const n = gatherBytesMax
	body := parts{{Bytes: data[:10]}, {File: f, Off: 5, N: n - 20}, {Bytes: data[50:70]}, {File: f, Off: n, N: n + 1000}, {Bytes: data[:30]}}
	want := slices.Concat(data[:10], data[5:n-15], data[50:70], data[n:2*n+1000], data[:30])
	tc := &recordingConn{}
	sent, err := sendStreamed(tc, response{}, body, &gatherPool{lentMax: 1})
	if err != nil {
		t.Fatal(err)
	}
	if sent != tc.bytes || !bytes.Equal(tc.wrote[8:], want) {
		t.Errorf("the %d written bytes differ from the response of %d bytes", tc.bytes, sent)
	}
	full := fmt.Sprintf("write %d", n)
	if calls := []string{full, full, "write 1048"}; !slices.Equal(tc.calls, calls) {
		t.Errorf("%q, want %q", tc.calls, calls)
	}
}

// While stalled clients hold all buffers of the pool, a response is sent in smaller writes.
func TestGatheringWithoutAPooledBuffer(t *testing.T) {
	data := make([]byte, 2*gatherBytesMin)
	_, _ = rand.NewChaCha8([32]byte{1}).Read(data) // never fails
	pool, tc := &gatherPool{lentMax: 1}, &recordingConn{}
	pool.borrow()
	if _, err := sendStreamed(tc, response{}, parts{{Bytes: data}}, pool); err != nil {
		t.Fatal(err)
	}
	small := fmt.Sprintf("write %d", gatherBytesMin)
	if want := []string{small, small, "write 8"}; !slices.Equal(tc.calls, want) || !bytes.Equal(tc.wrote[8:], data) {
		t.Errorf("%q, want %q with the response", tc.calls, want)
	}
}
