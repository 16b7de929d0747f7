package hosts

import (
	"bufio"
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

// outcomeEnv makes TestCommands end in another way than by passing.
const outcomeEnv = "MOLDAU_HOSTS_OUTCOME"

func namespace(t *testing.T, kind string) string {
	name, err := os.Readlink("/proc/self/ns/" + kind)
	check(t, err)
	return name
}

func TestCommands(t *testing.T) {
	t.Parallel()
	prepare := func() string { return namespace(t, "net") }
	RunPrepared(t, prepare, func(network *Network, original string) {
		host := network.AddHost()
		own := host.Run("readlink", "/proc/self/ns/net")
		if !strings.HasPrefix(original, "net:") || original == namespace(t, "net") || own == original || own == namespace(t, "net") {
			t.Errorf("the machine has %s, the clients have %s, and the host has %s", original, namespace(t, "net"), own)
		}
		addresses := host.Run("ip", "-brief", "address")
		if !strings.Contains(addresses, host.Address()+"/24") {
			t.Errorf("the host does not have %s: %s", host.Address(), addresses)
		}
		_, err := output(host.Command("ls", "run_test.go"))
		check(t, err)

		switch os.Getenv(outcomeEnv) {
		case "fail":
			t.Error("failing as requested")
		case "skip":
			t.Skip("skipping as requested")
		case "hang":
			host.Run("touch", filepath.Join(t.TempDir(), "file"))
			sleeper := host.Command("setsid", "sleep", "infinity")
			check(t, sleeper.Start())
			fmt.Println("hanging in", namespace(t, "pid"))
			check(t, sleeper.Wait())
		}
	})
}

func commandsTest(t *testing.T, outcome string) *exec.Cmd {
	requireNamespaces(t)
	cmd := exec.Command(os.Args[0], "-test.run=^TestCommands$", "-test.v")
	cmd.Env = append(os.Environ(), outcomeEnv+"="+outcome, "MOLDAU_BINARY="+node.Binary(t))
	return cmd
}

func TestRunAdoptsTheResult(t *testing.T) {
	t.Parallel()
	for outcome, want := range map[string]string{"fail": "\n--- FAIL: TestCommands", "skip": "\n--- SKIP: TestCommands"} {
		out, _ := commandsTest(t, outcome).CombinedOutput() // the output has the result
		if !strings.Contains(string(out), want) || !strings.Contains(string(out), "as requested") {
			t.Errorf("want %q and the test's message in:\n%s", want, out)
		}
	}
}

func TestKilledTestLeavesNothing(t *testing.T) {
	t.Parallel()
	cmd := commandsTest(t, "hang")
	temporary := t.TempDir()
	cmd.Env = append(cmd.Env, "TMPDIR="+temporary)
	out, err := cmd.StdoutPipe()
	check(t, err)
	check(t, cmd.Start())
	pidNamespace := ""
	for lines := bufio.NewScanner(out); pidNamespace == "" && lines.Scan(); {
		_, pidNamespace, _ = strings.Cut(lines.Text(), "hanging in ")
	}
	// The open file keeps the kernel from giving the namespace's number to another test.
	processes := processesIn(pidNamespace)
	if len(processes) > 0 {
		held, err := os.Open(processes[0])
		check(t, err)
		defer held.Close()
	}
	check(t, cmd.Process.Kill())
	_ = cmd.Wait() // it was killed
	if len(processes) < 4 {
		t.Fatalf("want the shell, the test, the host and its command in %q: %v", pidNamespace, processes)
	}
	wait.Equal(t, time.Minute, 0, func() int { return len(processesIn(pidNamespace)) })
	wait.For(t, time.Minute, func() error { return os.Remove(temporary) }) // it must be empty
}

// processesIn returns the links of all processes to a PID namespace.
func processesIn(pidNamespace string) (found []string) {
	links, _ := filepath.Glob("/proc/[0-9]*/ns/pid") // the pattern is valid
	for _, link := range links {
		name, err := os.Readlink(link)
		if err == nil && name == pidNamespace {
			found = append(found, link)
		}
	}
	return found
}
