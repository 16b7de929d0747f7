package console

import (
	"fmt"
	"io"
	"net/http"
	"os"
	"runtime"
	"strconv"
	"strings"
	"syscall"
	"testing"

	"github.com/moldau/moldau/internal/testkit/node"
)

// TestConsoleYields checks that all threads of the console have a low priority and that it uses at
// most half of the CPUs.
func TestConsoleYields(t *testing.T) {
	t.Setenv("GOMAXPROCS", "")
	console := node.StartService(t, "console", node.Start(t, node.Options{}).Kafka, "schema.registry.url=", "connect.url=")
	threads, err := os.ReadDir(fmt.Sprintf("/proc/%d/task", console.Process.Pid))
	if err != nil {
		t.Fatal(err)
	}
	for _, thread := range threads {
		id, _ := strconv.Atoi(thread.Name())
		if priority, err := syscall.Getpriority(syscall.PRIO_PROCESS, id); err == nil && 20-priority < 10 {
			t.Errorf("thread %d has the niceness %d, want 10 or more", id, 20-priority)
		}
	}
	resp, err := http.Get(console.URL + "/metrics")
	if err != nil {
		t.Fatal(err)
	}
	defer resp.Body.Close()
	text, _ := io.ReadAll(resp.Body)
	_, rest, _ := strings.Cut(string(text), "\ngo_sched_gomaxprocs_threads ")
	var used int
	if _, err := fmt.Sscan(rest, &used); err != nil || used > max(runtime.NumCPU()/2, 1) {
		t.Errorf("it uses %d of %d processors (%v)", used, runtime.NumCPU(), err)
	}
}
