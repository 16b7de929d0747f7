package install

import (
	"cmp"
	"errors"
	"os"
	"path/filepath"
	"sync"
	"sync/atomic"
	"testing"
)

func TestConcurrentCallersInstallOnce(t *testing.T) {
	root := t.TempDir()
	var fills atomic.Int32
	var callers sync.WaitGroup
	for range 16 {
		callers.Go(func() {
			dir, err := once(root, "peer", "1", func(dir string) error {
				fills.Add(1)
				return run("touch", filepath.Join(dir, "file"))
			})
			if err == nil {
				_, err = os.Stat(filepath.Join(dir, "file"))
			}
			if err != nil {
				t.Error(err)
			}
		})
	}
	callers.Wait()
	if fills.Load() != 1 {
		t.Errorf("the peer was installed %d times", fills.Load())
	}
}

func TestFailedOrOutdatedInstallationIsReplaced(t *testing.T) {
	root := t.TempDir()
	for i, step := range []struct {
		version string
		result  error
		fills   bool
	}{{"1", errors.New("interrupted"), true}, {"1", nil, true}, {"1", nil, false}, {"2", nil, true}} {
		filled := false
		_, err := once(root, "peer", step.version, func(dir string) error {
			filled = true
			return cmp.Or(os.Mkdir(filepath.Join(dir, "lib"), 0o755), step.result)
		})
		if !errors.Is(err, step.result) || filled != step.fills {
			t.Errorf("step %d: filled=%t, error %v", i, filled, err)
		}
	}
}
