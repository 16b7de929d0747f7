package disk

import (
	"errors"
	"fmt"
	"strings"
	"sync/atomic"
	"syscall"
	"testing"

	"github.com/cockroachdb/pebble/v2/vfs"

	"github.com/moldau/moldau/streams"
)

// fullDisk cannot create SSTables while full is set.
type fullDisk struct {
	vfs.FS
	full atomic.Bool
}

func (d *fullDisk) Create(name string, category vfs.DiskWriteCategory) (vfs.File, error) {
	if d.full.Load() && strings.HasSuffix(name, ".sst") {
		return nil, syscall.ENOSPC
	}
	return d.FS.Create(name, category)
}

func TestFailedFlushIsReturned(t *testing.T) {
	for name, size := range map[string]int{"batch": 1 << 20, "ingestion": tableBytesMin} {
		t.Run(name, func(t *testing.T) {
			dir, fs := t.TempDir(), &fullDisk{FS: vfs.Default}
			s, err := open(dir, fs)
			if err != nil {
				t.Fatal(err)
			}
			fs.full.Store(true)
			err = s.Apply([]streams.Entry{{Key: []byte("d"), Value: []byte("small")}}, 1)
			for i := 0; err == nil && i*size < 4*memTableBytes; i++ {
				err = s.Apply([]streams.Entry{{Key: fmt.Append(nil, "d", i), Value: make([]byte, size)}}, int64(i+2))
			}
			_, getErr := s.Get([]byte("d"))
			for call, err := range map[string]error{"Apply": err, "Get": getErr, "Close": s.Close()} {
				if !errors.Is(err, syscall.ENOSPC) {
					t.Errorf("%s returned %v", call, err)
				}
			}
			fs.full.Store(false)
			if s, err = open(dir, fs); err != nil {
				t.Fatal(err)
			}
			if value, err := s.Get([]byte("d")); string(value) != "small" || err != nil {
				t.Errorf("after the disk has space again: %q, %v", value, err)
			}
			if err := s.Close(); err != nil {
				t.Error(err)
			}
		})
	}
}

func TestFailedFlushWhileOpeningIsReturned(t *testing.T) {
	fs := &fullDisk{FS: vfs.NewMem()}
	s, err := open("store", fs)
	if err != nil {
		t.Fatal(err)
	}
	if err := errors.Join(s.Apply(nil, 1), s.Close()); err != nil {
		t.Fatal(err)
	}
	fs.full.Store(true)
	defer fs.full.Store(false) // Pebble then stops retrying
	if _, err := open("store", fs); !errors.Is(err, syscall.ENOSPC) {
		t.Errorf("open returned %v", err)
	}
}

func open(path string, fs vfs.FS) (*kv, error) { return NewEngine(streams.NewMemory()).open(path, fs) }
