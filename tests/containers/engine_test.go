// Package containers tests the image of deploy/Containerfile with the start sequences of Testcontainers'
// Kafka modules and with Compose files. The tests need root on Debian, but no container engine. Each
// container has its own copy of the image's files, runs as the image's user, and has no outside network.
package containers

import (
	"context"
	"encoding/json"
	"fmt"
	"net"
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/moldau/moldau/internal/testkit/node"
	"github.com/moldau/moldau/internal/testkit/peer"
	"github.com/moldau/moldau/internal/testkit/wait"
)

const (
	timeout = 2 * time.Minute
	// address is the IP address of all containers in a network. It exists only in that namespace.
	address = "192.0.2.1"
)

func TestImage(t *testing.T) {
	peer.Heavy(t)
	if out, err := exec.Command("unshare", "--net", "--mount", "--pid", "--fork", "--mount-proc", "true").CombinedOutput(); err != nil {
		peer.LeaveOut(t, "containers", fmt.Sprintf("namespaces are not available: %v: %s", err, out))
	}
	for _, name := range []string{"bash-static", "busybox", "ip", "nsenter", "openssl"} {
		peer.Program(t, name)
	}
	img := build(t)
	for _, m := range modules() {
		t.Run(m.name, func(t *testing.T) { m.test(newNetwork(t, img)) })
	}
	t.Run("node-sasl", func(t *testing.T) { testSecureListener(newNetwork(t, img)) })
	t.Run("compose", func(t *testing.T) { testCompose(newNetwork(t, img)) })
	t.Run("default-ports", func(t *testing.T) { testDefaultPorts(newNetwork(t, img)) })
	t.Run("secured-ports", func(t *testing.T) { testSecuredPorts(newNetwork(t, img)) })
	t.Run("one-container", func(t *testing.T) { testServiceOfNode(newNetwork(t, img)) })
	t.Run("zookeeper-file", func(t *testing.T) { testZooKeeperFile(newNetwork(t, img)) })
}

// image holds the files and the settings of the Containerfile's last stage.
type image struct {
	root, user, group, dir string
	env, command           []string
}

// build runs the Containerfile's step that assembles the files, with the binary under test.
func build(t *testing.T) *image {
	text, err := os.ReadFile("../../deploy/Containerfile")
	must(t, err)
	last := map[string]string{}
	for line := range strings.Lines(string(text)) {
		instruction, arguments, _ := strings.Cut(strings.TrimSpace(line), " ")
		last[instruction] = arguments
	}
	if last["FROM"] != "scratch" || last["COPY"] != "--from=build /out/root/ /" || last["ENTRYPOINT"] != "" {
		t.Fatal("the last stage of the Containerfile has instructions that this test does not apply")
	}
	out := t.TempDir()
	must(t, os.Symlink(node.Binary(t), filepath.Join(out, "moldau")))
	shell(t, `cd ../.. && export GOWORK=off OUT="$1" && `+last["RUN"], out)
	img := &image{root: filepath.Join(out, "root"), dir: last["WORKDIR"], env: strings.Fields(last["ENV"])}
	img.user, img.group, _ = strings.Cut(last["USER"], ":")
	must(t, json.Unmarshal([]byte(last["CMD"]), &img.command))
	return img
}

// network is a network namespace that containers share.
type network struct {
	*testing.T
	image *image
	enter string // nsenter's option
	pid   int    // a process in the namespace
}

func newNetwork(t *testing.T, img *image) *network {
	p := launch(t, "unshare", "--net", "sh", "-ec", "ip link set lo up; ip address add "+address+"/32 dev lo; echo prepared; cat")
	p.await("prepared")
	return &network{t, img, fmt.Sprintf("--net=/proc/%d/ns/net", p.pid), p.pid}
}

// publish forwards a free loopback port to a port in the network, and returns the loopback address.
func (n *network) publish(port string) string {
	l, err := net.ListenTCP("tcp", &net.TCPAddr{IP: net.IPv4(127, 0, 0, 1)})
	must(n.T, err)
	var all sync.WaitGroup
	n.Cleanup(func() {
		l.Close()
		all.Wait()
	})
	all.Go(func() {
		for {
			conn, err := l.AcceptTCP()
			if err != nil {
				return
			}
			all.Go(func() { n.forward(conn, port) })
		}
	})
	return l.Addr().String()
}

func (n *network) forward(conn *net.TCPConn, port string) {
	defer conn.Close()
	socket, err := conn.File()
	if err != nil {
		n.Error(err)
		return
	}
	defer socket.Close()
	relay := exec.CommandContext(n.Context(), "nsenter", n.enter, "busybox", "nc", address, port)
	relay.Stdin, relay.Stdout = socket, socket
	_ = relay.Run() // the client sees a failure as a closed connection
}

// process is a command that exits when its standard input closes.
type process struct {
	t      *testing.T
	pid    int
	output string
	exited chan struct{}
	err    error // valid after exited is closed
}

func launch(t *testing.T, line ...string) *process {
	p := &process{t: t, output: filepath.Join(t.TempDir(), "log"), exited: make(chan struct{})}
	log, err := os.Create(p.output)
	must(t, err)
	defer log.Close()
	cmd := exec.Command(line[0], line[1:]...)
	cmd.Stdout, cmd.Stderr = log, log
	stdin, err := cmd.StdinPipe()
	must(t, err)
	must(t, cmd.Start())
	p.pid = cmd.Process.Pid
	go func() {
		p.err = cmd.Wait()
		close(p.exited)
	}()
	t.Cleanup(func() {
		stdin.Close()
		<-p.exited
		t.Log(p.log())
	})
	return p
}

func (p *process) log() string {
	text, err := os.ReadFile(p.output)
	must(p.t, err)
	return string(text)
}

func (p *process) hasExited() bool {
	select {
	case <-p.exited:
		return true
	default:
		return false
	}
}

// await waits until the output matches a regular expression.
func (p *process) await(pattern string) {
	p.t.Helper()
	wait.For(p.t, timeout, func() error {
		exited := p.hasExited()
		err := wait.Expect(regexp.MustCompile(pattern).MatchString(p.log()), "no line matches %s", pattern)
		if err != nil && exited {
			return wait.Abort(err)
		}
		return err
	})
}

// fails waits until the process has failed with a message.
func (p *process) fails(pattern string) {
	p.t.Helper()
	p.await(pattern)
	wait.True(p.t, timeout, "the container exits", p.hasExited)
	if p.err == nil {
		p.t.Error("the exit status is 0")
	}
}

type container struct {
	*process
	root   string
	inside []string // runs a command with the container's files, user and variables
}

// initScript is process 1 of a container. It provides what an engine provides.
const initScript = `root=$1
hostname "$2"
shift 2
mkdir "$root"/{dev,proc}
mount -t proc proc "$root/proc"
touch "$root/dev/null"
mount --bind /dev/null "$root/dev/null"
printf '127.0.0.1 localhost\n` + address + ` broker schema-registry connect ksqldb rest-proxy\n' >"$root/etc/hosts"
echo prepared
cat <&0 &
"$@" &
wait -n`

// run starts a container. Without a command, it uses the image's default.
func (n *network) run(host string, env []string, command ...string) *container {
	img := n.image
	if command == nil {
		command = img.command
	}
	c := &container{root: filepath.Join(n.TempDir(), "root")}
	shell(n.T, `cp -al "$1" "$2" && rm -r "$2/etc" && cp -a "$1/etc" "$2"`, img.root, c.root) // only etc has writable files
	c.inside = slices.Concat([]string{"env", "-i", "HOME=" + img.dir, "HOSTNAME=" + host}, img.env, env,
		[]string{peer.Program(n.T, "unshare"), "--root", c.root, "--wd", img.dir, "--setuid", img.user, "--setgid", img.group})
	isolate := []string{"nsenter", n.enter, "unshare", "--mount", "--pid", "--uts", "--fork", "--kill-child", "bash", "-ec", initScript, "init", c.root, host}
	c.process = launch(n.T, slices.Concat(isolate, c.inside, command)...)
	c.await("prepared")
	return c
}

// copy adds a file that belongs to root.
func (c *container) copy(path, text, mode string) {
	shell(c.t, `printf %s "$2" >"$1.new" && chmod "$3" "$1.new" && mv "$1.new" "$1"`, filepath.Join(c.root, path), text, mode)
}

// check repeats a command in the container until it succeeds, as a health check does.
func (c *container) check(command string) {
	c.t.Helper()
	ctx, cancel := context.WithTimeout(c.t.Context(), timeout)
	defer cancel()
	enter := []string{"--target", fmt.Sprint(c.pid), "--net", "--mount", "--uts", fmt.Sprintf("--pid=/proc/%d/ns/pid_for_children", c.pid)}
	must(c.t, wait.Every(timeout, time.Second, func() error {
		cmd := exec.CommandContext(ctx, "nsenter", slices.Concat(enter, c.inside, []string{"/bin/sh", "-c", command})...)
		cmd.WaitDelay = time.Second
		out, err := cmd.CombinedOutput()
		err = wait.Expect(err == nil, "%s: %v: %s", command, err, out)
		if err != nil && c.hasExited() {
			return wait.Abort(err)
		}
		return err
	}))
}

// shell runs a script on the host.
func shell(t *testing.T, script string, args ...string) {
	t.Helper()
	if out, err := exec.Command("sh", append([]string{"-ec", script, "sh"}, args...)...).CombinedOutput(); err != nil {
		t.Fatalf("%s: %v: %s", script, err, out)
	}
}

func must(t *testing.T, err error) {
	t.Helper()
	if err != nil {
		t.Fatal(err)
	}
}
