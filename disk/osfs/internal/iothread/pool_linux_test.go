package iothread

import (
	"bytes"
	"errors"
	"os"
	"runtime"
	"slices"
	"sync"
	"testing"

	"go.uber.org/goleak"
	"golang.org/x/sys/unix"
)

func TestMain(m *testing.M) { goleak.VerifyTestMain(m) }

func create(t *testing.T) *os.File {
	t.Helper()
	f, err := os.Create(t.TempDir() + "/f")
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { _ = f.Close() })
	return f
}

func TestConcurrentWritesDuringCollections(t *testing.T) {
	const writers, rounds = 4, 200
	var p Pool
	defer p.Hold()()
	f := create(t)
	want := make([]byte, writers*rounds*3)
	for i := range want {
		want[i] = byte(i % 251)
	}
	var all sync.WaitGroup
	for w := range writers {
		all.Go(func() {
			for r := range rounds {
				at := (r*writers + w) * 3
				if n, err := p.WriteAt(f.Fd(), slices.Clone(want[at:at+3]), int64(at)); n != 3 || err != nil {
					t.Errorf("wrote %d bytes at %d: %v", n, at, err)
				}
				if r%50 == 0 {
					runtime.GC()
				}
			}
		})
	}
	all.Wait()
	if got, err := os.ReadFile(f.Name()); err != nil || !bytes.Equal(got, want) {
		t.Errorf("the file differs: %v", err)
	}
}

func TestFailedWriteLeavesTheThreadUsable(t *testing.T) {
	var p Pool
	defer p.Hold()()
	f := create(t)
	if n, err := p.WriteAt(f.Fd(), []byte("a"), -1); n != 0 || !errors.Is(err, unix.EINVAL) {
		t.Errorf("a negative position: %d bytes, %v", n, err)
	}
	if n, err := p.WriteAt(f.Fd(), []byte("a"), 0); n != 1 || err != nil {
		t.Errorf("the next write: %d bytes, %v", n, err)
	}
}

func TestThreadsEndWithTheLastHold(t *testing.T) {
	var p Pool
	first, second := p.Hold(), p.Hold()
	writing := p.take()
	if writing == nil {
		t.Skip("this architecture has no threads") // the portable fallback writes instead
	}
	p.put(p.take())
	first()
	first()
	if p.idle == nil {
		t.Error("the idle thread has ended although it is held")
	}
	second()
	p.put(writing)
	if p.idle != nil {
		t.Error("a thread remains")
	}
}

func TestWriteWithoutDescriptorsForAThread(t *testing.T) {
	var p Pool
	defer p.Hold()()
	fd := create(t).Fd()
	var limit unix.Rlimit
	if err := unix.Getrlimit(unix.RLIMIT_NOFILE, &limit); err != nil {
		t.Fatal(err)
	}
	if err := unix.Setrlimit(unix.RLIMIT_NOFILE, &unix.Rlimit{Max: limit.Max}); err != nil {
		t.Fatal(err)
	}
	n, err := p.WriteAt(fd, []byte("abc"), 0)
	if err := errors.Join(err, unix.Setrlimit(unix.RLIMIT_NOFILE, &limit)); n != 3 || err != nil || p.idle != nil {
		t.Errorf("wrote %d bytes, with a thread: %t: %v", n, p.idle != nil, err)
	}
}

func TestInterruptedAndShortWritesContinue(t *testing.T) {
	results := []error{unix.EINTR, nil, unix.EINTR, nil, unix.EIO}
	var positions []int64
	n, err := writeAll(func(_ int, _ []byte, off int64) (int, error) {
		positions = append(positions, off)
		return 2, results[len(positions)-1]
	}, 0, make([]byte, 10), 100)
	if n != 4 || !errors.Is(err, unix.EIO) || !slices.Equal(positions, []int64{100, 100, 102, 102, 104}) {
		t.Errorf("wrote %d bytes at %v: %v", n, positions, err)
	}
}
