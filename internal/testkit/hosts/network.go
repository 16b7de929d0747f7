package hosts

import (
	"bufio"
	"fmt"
	"os"
	"os/exec"
	"slices"
	"strconv"
	"strings"
	"testing"
)

const (
	// subnet is the start of all addresses. The hosts count from 1, in the order of their creation.
	subnet = "10.77.0."
	// clientsNumber is the last part of the address of the test's own process.
	clientsNumber = 254
	bridge        = "bridge0"
)

// Network is a bridge with hosts. Only the test's goroutine may call its methods and those of its hosts.
type Network struct {
	// Clients is the host of the test's own process, and of the commands that it starts directly.
	Clients *Host

	t     *testing.T
	hosts int
	rules int
}

// Host is a machine with one address. It implements node.Host.
type Host struct {
	t       *testing.T
	address string
	// pid is a process that keeps the host's namespaces alive.
	pid int
}

func newNetwork(t *testing.T) *Network {
	t.Helper()
	clients := &Host{t: t, address: subnet + strconv.Itoa(clientsNumber), pid: os.Getpid()}
	// Without its own MAC address, a bridge takes the lowest one of its ports. A new host would then interrupt the clients.
	clients.ip("link add " + bridge + " address 02:00:00:00:00:fe type bridge")
	clients.bringUp(bridge)
	return &Network{Clients: clients, t: t}
}

// AddHost creates a host, which exists until the test ends.
func (n *Network) AddHost() *Host {
	n.t.Helper()
	n.hosts++
	host := &Host{t: n.t, address: subnet + strconv.Itoa(n.hosts), pid: holdNamespaces(n.t)}
	n.Clients.ip(
		fmt.Sprintf("link add host%d type veth peer name eth0 netns %d", n.hosts, host.pid),
		fmt.Sprintf("link set host%d master %s up", n.hosts, bridge),
	)
	host.bringUp("eth0")
	return host
}

// holdNamespaces starts a process in new network and mount namespaces, and returns its PID.
func holdNamespaces(t *testing.T) int {
	t.Helper()
	holder := exec.Command("unshare", "--net", "--mount", "sh", "-c", "echo && exec sleep infinity")
	holder.Stderr = os.Stderr
	out, err := holder.StdoutPipe()
	check(t, err)
	check(t, holder.Start())
	t.Cleanup(func() {
		_ = holder.Process.Kill() // it may have failed
		_ = holder.Wait()         // it was killed
	})
	_, err = bufio.NewReader(out).ReadString('\n')
	if err != nil {
		t.Fatalf("create the namespaces of a host: %v", err)
	}
	return holder.Process.Pid
}

func (h *Host) bringUp(device string) {
	h.t.Helper()
	h.ip("link set lo up", "address add "+h.address+"/24 dev "+device, "link set "+device+" up")
}

func (h *Host) ip(commands ...string) {
	h.t.Helper()
	cmd := h.Command("ip", "-batch", "-")
	cmd.Stdin = strings.NewReader(strings.Join(commands, "\n") + "\n")
	_, err := output(cmd)
	check(h.t, err)
}

// Address returns the host's IP address.
func (h *Host) Address() string { return h.address }

// Wrap returns the prefix of a command line that runs on the host. The program keeps the PID and the working directory
// of the prefix, so signals reach it.
func (h *Host) Wrap() []string {
	return []string{"sh", "-c", fmt.Sprintf(`exec nsenter --target %d --net --mount env -C "$PWD" "$@"`, h.pid), "host"}
}

// Command is like exec.Command for a program that runs on the host.
func (h *Host) Command(program string, args ...string) *exec.Cmd {
	line := slices.Concat(h.Wrap(), []string{program}, args)
	return exec.Command(line[0], line[1:]...)
}

// Run runs a program on the host and returns its output. It fails the test if the program fails.
func (h *Host) Run(program string, args ...string) string {
	h.t.Helper()
	out, err := output(h.Command(program, args...))
	check(h.t, err)
	return out
}

func output(cmd *exec.Cmd) (string, error) {
	out, err := cmd.CombinedOutput()
	if err != nil {
		return "", fmt.Errorf("%s: %w: %s", cmd, err, out)
	}
	return strings.TrimSpace(string(out)), nil
}
