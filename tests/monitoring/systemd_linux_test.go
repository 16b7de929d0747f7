package monitoring

import (
	"fmt"
	"net"
	"path/filepath"
	"regexp"
	"strings"
	"testing"
	"time"

	"github.com/moldau/moldau/internal/testkit/node"
	"github.com/moldau/moldau/internal/testkit/ports"
)

// manager is the notification socket of a service manager.
type manager struct {
	t    *testing.T
	conn *net.UnixConn
}

func newManager(t *testing.T, socket string) manager {
	conn, err := net.ListenUnixgram("unixgram", &net.UnixAddr{Name: socket})
	check(t, err)
	t.Cleanup(func() { _ = conn.Close() })
	return manager{t, conn}
}

// await returns the messages up to the first one that contains want.
func (m manager) await(want string) (all string) {
	m.t.Helper()
	check(m.t, m.conn.SetReadDeadline(time.Now().Add(scrapeTimeout)))
	for buffer := make([]byte, 4096); !strings.Contains(all, want); {
		n, err := m.conn.Read(buffer)
		if err != nil {
			m.t.Fatalf("no message has %q: %v\n%s", want, err, all)
		}
		all += string(buffer[:n]) + "\n\n"
	}
	return all
}

// At its first start, a node is ready for systemd while it waits for the other voters, and that wait causes
// no warning. At later starts, it is ready only when it has caught up.
func TestReadinessAndFirstStart(t *testing.T) {
	controllers, dir := []string{ports.Address(t), ports.Address(t)}, t.TempDir()
	sockets := []string{filepath.Join(dir, "s"), "@" + dir} // the second is in the abstract namespace
	managers := []manager{newManager(t, sockets[0]), newManager(t, sockets[1])}
	launch := func(i int) *node.Node {
		return node.Launch(t, node.Options{Data: filepath.Join(dir, fmt.Sprint(i)), Env: []string{"NOTIFY_SOCKET=" + sockets[i]}, Listens: true, Flags: []string{
			"--node-id", fmt.Sprint(i), "--listen", ports.Address(t), "--controller-listen", controllers[i], "--voters", "0@" + controllers[0] + ",1@" + controllers[1],
			"--set", "controlled.shutdown.enable=false",
		}})
	}
	const running = "READY=1\nSTATUS=running"
	first := launch(0)
	managers[0].await("READY=1\nSTATUS=waiting for node 1 at " + controllers[1])
	second := launch(1)
	for i, n := range []*node.Node{first, second} {
		managers[i].await(running)
		check(t, n.AwaitReady())
		// A starved process may log other warnings.
		if line := regexp.MustCompile(`.*(--join|WARN.*(connection refused|node=-1|previous log|sending older logs)).*`).FindString(n.Log()); line != "" {
			t.Errorf("a normal first start logs: %s", line)
		}
	}

	second.Kill()
	check(t, first.Stop())
	managers[0].await("STOPPING=1")
	launch(0)
	if messages := managers[0].await("STATUS=waiting for the active controller"); strings.Contains(messages, "READY=1") {
		t.Errorf("the node is ready without a quorum:\n%s", messages)
	}
	launch(1)
	managers[0].await(running)
}

func check(t *testing.T, err error) {
	t.Helper()
	if err != nil {
		t.Fatal(err)
	}
}
