package connect

import (
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"github.com/moldau/moldau/internal/testkit/node"
	"github.com/moldau/moldau/internal/testkit/wait"
)

// TestRestoredConnectors restores a cluster while it runs, as a drill, and after it was lost.
func TestRestoredConnectors(t *testing.T) {
	t.Parallel()
	dir := t.TempDir()
	store := "file://" + filepath.Join(dir, "store")
	if err := os.Mkdir(filepath.Join(dir, "store"), 0o700); err != nil {
		t.Fatal(err)
	}
	await := func(want string, args ...string) {
		t.Helper()
		wait.For(t, 2*time.Minute, func() error {
			out, err := exec.CommandContext(t.Context(), node.Binary(t), args...).CombinedOutput()
			return wait.Expect(err == nil && strings.Contains(string(out), want), "%v: want %q: %v: %s", args, want, err, out)
		})
	}
	start := func(more ...string) *node.Node {
		return node.Start(t, node.Options{Flags: append(node.SetFlags("group.initial.rebalance.delay.ms=0", "group.min.session.timeout.ms=1000",
			"offsets.topic.num.partitions=1", "transaction.state.log.num.partitions=1"), more...)})
	}
	worker := func(n *node.Node) *node.ServiceProcess {
		return node.StartService(t, "connect", n.Kafka, "offset.storage.partitions=1", "status.storage.partitions=1", "session.timeout.ms=3000", "heartbeat.interval.ms=300")
	}
	expect := func(n *node.Node, paused bool) *node.ServiceProcess {
		t.Helper()
		w := worker(n)
		await(map[bool]string{false: "RUNNING", true: "PAUSED"}[paused], "connector", "list", "--connect", w.URL)
		got := fmt.Sprint(strings.Contains(n.Log(), "restore-drill"), strings.Contains(w.Log(), "connectors are paused"))
		if got != fmt.Sprint(paused, paused) {
			t.Errorf("the node and the worker report a drill: %s, want %t", got, paused)
		}
		return w
	}

	original := start(node.SetFlags("moldau.store.url="+store, "moldau.backup.enable=true", "moldau.backup.interval.ms=1000")...)
	file := filepath.Join(dir, "out.properties")
	if err := os.WriteFile(file, []byte("name=out\nconnector.class=file-sink\ntopics=t\nfile="+filepath.Join(dir, "out.txt")), 0o600); err != nil {
		t.Fatal(err)
	}
	await("", "topic", "create", "t", "-b", original.Kafka)
	await("", "connector", "create", file, "--connect", worker(original).URL)
	await("stored", "backup", "now", "-b", original.Kafka)

	copied := start("--restore", store)
	first := expect(copied, true)
	await("", "connector", "resume", "out", "--connect", first.URL)
	if strings.Contains(worker(copied).Log(), "connectors are paused") {
		t.Error("a further worker has paused the connector again")
	}
	await("RUNNING", "connector", "list", "--connect", first.URL)

	original.Kill()
	expect(start("--restore", store, "--drill"), true)
	expect(start("--restore", store), false)
}
