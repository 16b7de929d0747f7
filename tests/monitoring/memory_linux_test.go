package monitoring

import (
	"fmt"
	"net"
	"net/http"
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"strconv"
	"strings"
	"testing"

	"github.com/moldau/moldau/internal/testkit/node"
	"github.com/moldau/moldau/internal/testkit/peer"
	"github.com/moldau/moldau/internal/testkit/ports"
	"github.com/moldau/moldau/internal/testkit/wait"
)

// The node runs in a mount namespace in which a directory of the test replaces the cgroup file system.
func TestSharedMemoryBudget(t *testing.T) {
	peer.Heavy(t)
	cgroup, registry := t.TempDir(), ports.Address(t)
	wrap := []string{peer.Program(t, "unshare"), "--user", "--map-root-user", "--mount", "sh", "-c", `mount --bind "$0" /sys/fs/cgroup && exec "$@"`, cgroup}
	if out, err := exec.Command(wrap[0], append(wrap[1:], "true")...).CombinedOutput(); err != nil {
		peer.Skip(t, "unshare", fmt.Sprintf("cannot create a mount namespace: %v: %s", err, out))
	}
	check(t, os.Mkdir(filepath.Join(cgroup, "memory"), 0o755))
	setLimit := func(bytes float64) {
		for _, name := range []string{"memory.max", "memory/memory.limit_in_bytes"} {
			writeFile(t, cgroup, name, fmt.Sprintf("%.0f\n", bytes))
		}
	}
	setLimit(1000e6)
	n := node.Start(t, node.Options{Wrap: wrap, Flags: []string{"--with", "registry=" + writeFile(t, t.TempDir(), "p", "listeners=http://"+registry)}})
	metric := func(address, name string) float64 {
		_, body := get(http.DefaultClient, "http://"+address+"/metrics", "")
		_, rest, _ := strings.Cut(body, "\n"+name+" ")
		value, _ := strconv.ParseFloat(regexp.MustCompile(`^\S*`).FindString(rest), 64)
		return value
	}
	awaitShares := func(nodeBytes, serviceBytes float64) {
		t.Helper()
		wait.Equal(t, scrapeTimeout, [2]float64{nodeBytes, serviceBytes}, func() [2]float64 {
			return [2]float64{metric(n.HTTP, "go_gc_gomemlimit_bytes"), metric(registry, "go_gc_gomemlimit_bytes")}
		})
	}
	awaitShares(450e6, 450e6)
	score, err := os.ReadFile(fmt.Sprintf("/proc/%d/oom_score_adj", children(t, n.PID)["registry"]))
	if string(score) != "1000\n" {
		t.Errorf("the service's oom_score_adj is %q (%v)", score, err)
	}
	setLimit(2000e6)
	awaitShares(1800e6-512<<20, 512<<20)

	// The kernel does not enforce this limit, so only the node can kill the service.
	setLimit(100e6)
	awaitShares(45e6, 45e6)
	for range 10 { // the registry holds the unfinished requests in memory
		conn, err := net.Dial("tcp", registry)
		if err != nil {
			break // it is already gone
		}
		defer conn.Close()
		fmt.Fprintf(conn, "POST /subjects/s/versions HTTP/1.1\r\nHost: localhost\r\nContent-Type: application/json\r\nContent-Length: 16000000\r\n\r\n{\"schema\":\"%s", strings.Repeat("x", 15e6))
	}
	wait.Contains(t, scrapeTimeout, "killing a service, because", n.Log)
	wait.True(t, scrapeTimeout, "the node restarts the service", func() bool {
		status, _ := get(http.DefaultClient, "http://"+registry+"/readyz", "")
		return status == http.StatusOK && metric(n.HTTP, `moldau_service_exits_total{service="registry"}`) > 0
	})
}
