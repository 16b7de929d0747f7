package engine

import (
	"errors"
	"os"
	"path/filepath"
	"testing"
)

// TestWorkersThatDied checks that a worker that was killed while idle is not reused.
func TestWorkersThatDied(t *testing.T) {
	var all workers
	waiting := func(dir string) *process {
		f, err := os.Create(filepath.Join(t.TempDir(), "stderr"))
		if err != nil {
			t.Fatal(err)
		}
		p := &process{stderr: f, ended: make(chan error, 1), workerConfig: workerConfig{dir: dir}}
		if err := all.put(p); err != nil {
			t.Fatal(err)
		}
		return p
	}
	dead, other, alive := waiting("a"), waiting("b"), waiting("a")
	dead.ended <- errors.New("killed")
	if got := all.take(workerConfig{dir: "a"}); got != alive {
		t.Errorf("got %p, want %p; %p is dead", got, alive, dead)
	}
	if got := all.take(workerConfig{dir: "a"}); got != nil {
		t.Errorf("got %p, want no idle worker", got)
	}
	if got := all.take(workerConfig{dir: "b"}); got != other {
		t.Errorf("got %p, want %p", got, other)
	}
}
