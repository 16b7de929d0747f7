package kubernetes

import (
	"flag"
	"fmt"
	"os"
	"os/exec"
	"runtime"
	"strings"
	"sync"
	"testing"

	"github.com/moldau/moldau/internal/testkit/peer"
)

// shared is the cluster of this process.
var shared struct {
	once    sync.Once
	cluster *Cluster
	err     error
}

// Start returns the cluster that all tests of the process share, and starts it if necessary. It
// marks the test as heavy, and skips the test if the host cannot run a cluster.
func Start(t testing.TB) *Cluster {
	t.Helper()
	peer.Heavy(t)
	if runtime.GOOS != "linux" || os.Geteuid() != 0 {
		peer.LeaveOut(t, "Kubernetes", "requires root on Linux")
	}
	for name := range strings.FieldsSeq(programs) {
		Program(t, name)
	}
	if out, err := exec.Command(Program(t, "unshare"), "--net", "--mount", "--pid", "--fork", "true").CombinedOutput(); err != nil {
		peer.LeaveOut(t, "Kubernetes", fmt.Sprintf("cannot create namespaces: %v: %s", err, out))
	}
	shared.once.Do(func() { shared.cluster, shared.err = open(os.Getenv(dirEnv)) })
	if shared.err != nil {
		t.Fatal(shared.err)
	}
	return shared.cluster
}

// Main runs the tests, and then stops the cluster and removes its files. Call it from TestMain.
func Main(m *testing.M) int {
	// The tests mostly wait, so their number does not follow the CPUs. The command line takes precedence.
	if err := flag.Set("test.parallel", "6"); err != nil {
		panic(err)
	}
	code := m.Run()
	if c := shared.cluster; c != nil && c.stop != nil {
		if err := c.stop(); err != nil {
			fmt.Fprintln(os.Stderr, "stop Kubernetes:", err)
			return 1
		}
	}
	return code
}
