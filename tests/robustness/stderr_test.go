package robustness

import (
	"os"
	"path/filepath"
	"syscall"
	"testing"

	"github.com/moldau/moldau/internal/testkit/node"
)

// A node keeps running and stops cleanly after the reader of its log output is gone.
func TestLogWithoutAReader(t *testing.T) {
	pipe := filepath.Join(t.TempDir(), "stderr")
	if err := syscall.Mkfifo(pipe, 0o600); err != nil {
		t.Fatal(err)
	}
	reader, err := os.OpenFile(pipe, os.O_RDONLY|syscall.O_NONBLOCK, 0) // does not wait for the node
	if err != nil {
		t.Fatal(err)
	}
	defer reader.Close()
	n := node.Start(t, node.Options{Env: []string{"STDERR=" + pipe}, Wrap: []string{"sh", "-c", `exec "$0" "$@" 2>"$STDERR"`}})
	if err := reader.Close(); err != nil {
		t.Fatal(err)
	}
	mustDial(t, n.Kafka).createTopic(t, "t", 1) // the node logs the new topic
	if err := n.Stop(); err != nil {            // and the signal
		t.Fatalf("the node exited with %v", err)
	}
	if _, err := os.Stat(filepath.Join(n.Data, ".kafka_cleanshutdown")); err != nil {
		t.Error(err)
	}
}
