package moves

import (
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"syscall"
	"testing"

	"github.com/moldau/moldau/tests/framework/kafkajvm"
	"github.com/moldau/moldau/tests/framework/node"
)

// cluster starts and stops brokers that have two log directories each.
type cluster struct {
	t     testing.TB
	root  string
	seed  string
	start func(id int)
	stop  map[int]func()
}

func (c *cluster) dir(id int, name string) string { return filepath.Join(c.root, fmt.Sprint(id), name) }

func freeAddress(t testing.TB) string {
	address, err := node.FreeAddress()
	if err != nil {
		t.Fatal(err)
	}
	return address
}

// moldauCluster returns a cluster whose first node is the controller.
func moldauCluster(t testing.TB) *cluster {
	c := &cluster{t: t, root: t.TempDir(), stop: map[int]func(){}}
	controller := freeAddress(t)
	c.start = func(id int) {
		flags := []string{"--node-id", fmt.Sprint(id), "--listen", freeAddress(t), "--join", controller}
		if id == 1 {
			flags[4] = "--controller-listen"
		}
		n := node.Start(t, node.Options{Data: c.dir(id, "a") + "," + c.dir(id, "b"), Listens: true, Flags: flags})
		if id == 1 {
			c.seed = n.Kafka
		}
		c.stop[id] = func() {
			if err := n.Stop(); err != nil {
				t.Errorf("stop node %d: %v", id, err)
			}
		}
	}
	return c
}

// kafkaCluster is like moldauCluster for Apache Kafka. Its start does not wait for the broker.
func kafkaCluster(t testing.TB) *cluster {
	jars, controller := kafkajvm.Server(t), freeAddress(t)
	c := &cluster{t: t, root: t.TempDir(), stop: map[int]func(){}}
	c.start = func(id int) {
		address, file := freeAddress(t), filepath.Join(c.root, fmt.Sprint(id, ".properties"))
		roles, listeners := "broker", "PLAINTEXT://"+address
		if id == 1 {
			c.seed, roles, listeners = address, "broker,controller", listeners+",CONTROLLER://"+controller
		}
		err := os.WriteFile(file, []byte(strings.Join([]string{
			"process.roles=" + roles, fmt.Sprint("node.id=", id), "listeners=" + listeners, "controller.quorum.voters=1@" + controller,
			"controller.listener.names=CONTROLLER", "listener.security.protocol.map=PLAINTEXT:PLAINTEXT,CONTROLLER:PLAINTEXT",
			"log.dirs=" + c.dir(id, "a") + "," + c.dir(id, "b"), "log.cleaner.dedupe.buffer.size=4000000", "initial.broker.registration.timeout.ms=300000", "",
		}, "\n")), 0o644)
		if err != nil {
			t.Fatal(err)
		}
		jars.Run(t, "", "kafka.tools.StorageTool", "format", "-t", "AAAAAAAAAAAAAAAAAAAAAQ", "-c", file)
		cmd := jars.Command("kafka.Kafka", file)
		if err := cmd.Start(); err != nil {
			t.Fatal(err)
		}
		t.Cleanup(func() { _, _ = cmd.Process.Kill(), cmd.Wait() }) // it may have exited
		c.stop[id] = func() { _ = cmd.Process.Signal(syscall.SIGTERM) }
	}
	return c
}

func (c *cluster) command(args ...string) *exec.Cmd {
	return exec.CommandContext(c.t.Context(), node.Binary(c.t), append(args, "-b", c.seed, "--timeout", "60s")...)
}

// moldau runs a command that must succeed and print want.
func (c *cluster) moldau(want string, args ...string) string {
	c.t.Helper()
	out, err := c.command(args...).CombinedOutput()
	if err != nil || !strings.Contains(string(out), want) {
		c.t.Fatalf("moldau %s: %v, want %q in:\n%s", strings.Join(args, " "), err, want, out)
	}
	return string(out)
}
