package kubernetes

import (
	"context"
	_ "embed"
	"errors"
	"fmt"
	"io"
	"os"
	"os/exec"
	"path/filepath"
	"strconv"
	"strings"
	"syscall"
	"testing"
	"time"

	"github.com/moldau/moldau/internal/testkit/peer"
	"github.com/moldau/moldau/internal/testkit/wait"
)

const (
	// NodeName, NodeIP and Zone describe the cluster's only node.
	NodeName = "node"
	NodeIP   = "10.88.0.1"
	Zone     = "zone-a"
	// OutsideIP is the address of clients in the network of Cluster.Outside.
	OutsideIP = "10.91.0.2"

	// Timeout limits each command and each wait.
	Timeout = 6 * time.Minute

	// searchPath starts with the directory in which .ci/peers installs Kubernetes.
	searchPath = "/usr/local/lib/kubernetes/bin:/usr/local/sbin:/usr/local/bin:/usr/sbin:/usr/bin:/sbin:/bin"
	// programs are the programs that up.sh and the tests run.
	programs = "etcd kube-apiserver kube-controller-manager kube-scheduler kubelet kube-proxy coredns kubectl helm " +
		"containerd ctr crun nft ip busybox openssl unshare nsenter pgrep /usr/lib/cni/bridge"
	// dirEnv names the directory of a cluster that outlives the test process.
	dirEnv = "KUBERNETES_DIR"
)

//go:embed up.sh
var upScript []byte

// Cluster is a running Kubernetes cluster. It is safe for concurrent use.
type Cluster struct {
	Network
	dir string
	pid int // the first process in the cluster's namespaces
	// stop stops the cluster. It is nil if the cluster outlives the test process.
	stop func() error
}

// Program returns the path of one of the cluster's programs, such as helm, or skips the test.
func Program(t testing.TB, name string) string {
	t.Helper()
	return peer.Program(t, find(name))
}

// find returns the path of a program in searchPath, or else its name.
func find(name string) string {
	for dir := range strings.SplitSeq(searchPath, ":") {
		if path, err := exec.LookPath(filepath.Join(dir, name)); err == nil {
			return path
		}
	}
	return name
}

// open returns the cluster that runs in dir, or starts a cluster there. If dir is empty, it starts
// a cluster that stops with this process.
func open(dir string) (c *Cluster, err error) {
	if dir == "" {
		if dir, err = os.MkdirTemp("", "kubernetes"); err != nil {
			return nil, err
		}
		return launch(dir, true)
	}
	if dir, err = filepath.Abs(dir); err != nil {
		return nil, err
	}
	if err := os.MkdirAll(dir, 0o700); err != nil {
		return nil, err
	}
	unlock, err := lock(dir)
	if err != nil {
		return nil, err
	}
	defer unlock()
	text, _ := os.ReadFile(filepath.Join(dir, "pid")) // a missing file means that no cluster runs
	pid, _ := strconv.Atoi(string(text))
	if cwd, _ := os.Readlink(fmt.Sprintf("/proc/%d/cwd", pid)); cwd == filepath.Join(dir, "state") {
		return &Cluster{Network: nodeNetwork(pid), dir: dir, pid: pid}, nil
	}
	return launch(dir, false)
}

// lock excludes other tests that use the directory, until unlock is called.
func lock(dir string) (unlock func(), err error) {
	file, err := os.Open(dir)
	if err != nil {
		return nil, err
	}
	if err := syscall.Flock(int(file.Fd()), syscall.LOCK_EX); err != nil {
		return nil, errors.Join(err, file.Close())
	}
	return func() { _ = file.Close() }, nil
}

// launch starts a new cluster and waits until it is ready. An attached cluster stops when this
// process exits.
func launch(dir string, attached bool) (*Cluster, error) {
	c := &Cluster{dir: dir}
	if err := c.prepare(); err != nil {
		return nil, err
	}
	log, err := os.Create(c.path("up.log"))
	if err != nil {
		return nil, err
	}
	defer log.Close()
	cmd := exec.Command(find("unshare"), "--net", "--mount", "--pid", "--uts", "--fork", "--mount-proc", "--kill-child", "bash", "up.sh")
	cmd.Dir, cmd.Env, cmd.Stdout, cmd.Stderr = c.path(""), []string{"PATH=" + searchPath}, log, log
	cmd.SysProcAttr = &syscall.SysProcAttr{Setsid: true}
	var stdin io.Closer
	if attached {
		cmd.Args = append(cmd.Args, "attached")
		if stdin, err = cmd.StdinPipe(); err != nil {
			return nil, err
		}
	}
	if err := cmd.Start(); err != nil {
		return nil, err
	}
	running, exited := context.WithCancel(context.Background())
	go func() { _ = cmd.Wait(); exited() }()
	if attached {
		c.stop = func() error {
			_ = stdin.Close()
			<-running.Done()
			return os.RemoveAll(dir)
		}
	}
	err = poll(running, func() error { _, err := os.Stat(c.path("ready")); return err })
	if err == nil {
		err = c.record(cmd.Process.Pid)
	}
	if err != nil {
		_ = cmd.Process.Kill()
		text, _ := os.ReadFile(log.Name())
		return nil, fmt.Errorf("the cluster did not start; its logs are in %s: %w\n%s", c.path("log"), err, text)
	}
	return c, nil
}

// prepare creates the state directory of a new cluster.
func (c *Cluster) prepare() error {
	if err := errors.Join(os.RemoveAll(c.path("")), os.Mkdir(c.path(""), 0o755)); err != nil {
		return err
	}
	return errors.Join(
		os.WriteFile(c.path("up.sh"), upScript, 0o755),
		writeImage(c.path("pause.tar"), "localhost/pause:1", "busybox", find("busybox"), "sleep", "2147483647"))
}

// record finds the child of the unshare process, and writes the files pid, run and stop.
func (c *Cluster) record(unshare int) error {
	out, err := exec.Command("pgrep", "--parent", strconv.Itoa(unshare)).Output()
	if err != nil {
		return fmt.Errorf("pgrep: %w", err)
	}
	if c.pid, err = strconv.Atoi(strings.TrimSpace(string(out))); err != nil {
		return err
	}
	c.Network = nodeNetwork(c.pid)
	run := fmt.Sprintf("#!/bin/sh\nexport PATH=%s KUBECONFIG=%q HOME=%q\nunset http_proxy https_proxy HTTP_PROXY HTTPS_PROXY\n"+
		"exec nsenter --target %d --net --mount --pid --uts env --chdir \"$PWD\" \"$@\"\n", searchPath, c.path("kubeconfig"), c.path(""), c.pid)
	stop := fmt.Sprintf("#!/bin/sh\n[ \"$(readlink /proc/%d/cwd)\" = %q ] && kill %[1]d\n", c.pid, c.path(""))
	return errors.Join(
		os.WriteFile(filepath.Join(c.dir, "run"), []byte(run), 0o755),
		os.WriteFile(filepath.Join(c.dir, "stop"), []byte(stop), 0o755),
		os.WriteFile(filepath.Join(c.dir, "pid"), []byte(strconv.Itoa(c.pid)), 0o644))
}

// path returns the path of a file in the cluster's state directory.
func (c *Cluster) path(name string) string { return filepath.Join(c.dir, "state", name) }

// Command returns a command that runs on the node, with the cluster's network, DNS and kubeconfig.
// The command sees the host's files. It is killed when ctx is done or the cluster stops.
func (c *Cluster) Command(ctx context.Context, program string, args ...string) *exec.Cmd {
	cmd := exec.CommandContext(ctx, filepath.Join(c.dir, "run"), append([]string{program}, args...)...)
	cmd.SysProcAttr = &syscall.SysProcAttr{Setpgid: true} // nsenter forks
	cmd.Cancel = func() error { return syscall.Kill(-cmd.Process.Pid, syscall.SIGKILL) }
	return cmd
}

// Run runs a program on the node and returns its trimmed standard output. An error includes the
// standard error output. Run repeats a program that could not connect to an overloaded API server.
func (c *Cluster) Run(stdin, program string, args ...string) (string, error) {
	ctx, cancel := context.WithTimeout(context.Background(), Timeout)
	defer cancel()
	for {
		out, err := c.runOnce(ctx, stdin, program, args)
		if err == nil || ctx.Err() != nil || !strings.Contains(err.Error(), "TLS handshake timeout") {
			return out, err
		}
	}
}

func (c *Cluster) runOnce(ctx context.Context, stdin, program string, args []string) (string, error) {
	var stdout, stderr strings.Builder
	cmd := c.Command(ctx, program, args...)
	cmd.Stdin, cmd.Stdout, cmd.Stderr = strings.NewReader(stdin), &stdout, &stderr
	err := cmd.Run()
	if err != nil {
		err = fmt.Errorf("%s %s: %w: %s", program, strings.Join(args, " "), err, strings.TrimSpace(stderr.String()))
	}
	return strings.TrimSpace(stdout.String()), err
}

// Eventually calls check until it returns nil. It fails the test after Timeout.
func Eventually(t testing.TB, what string, check func() error) {
	t.Helper()
	if err := poll(context.Background(), check); err != nil {
		t.Fatalf("waiting for %s: %v", what, err)
	}
}

// poll calls check until it returns nil, ctx is done or Timeout has passed. It returns the last
// error. The interval is long, because most checks start a process.
func poll(ctx context.Context, check func() error) error {
	return wait.Every(Timeout, time.Second, func() error {
		err := check()
		if err != nil && ctx.Err() != nil {
			return wait.Abort(err)
		}
		return err
	})
}
