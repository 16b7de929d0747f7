package hosts

import (
	"bytes"
	"fmt"
	"io"
	"os"
	"os/exec"
	"regexp"
	"runtime"
	"slices"
	"strings"
	"testing"

	"github.com/moldau/moldau/internal/testkit/node"
	"github.com/moldau/moldau/internal/testkit/peer"
)

const (
	// testEnv holds the name of the test in the process that Run has started for it.
	testEnv = "MOLDAU_HOSTS_TEST"
	// preparedEnv holds the result of the prepare function.
	preparedEnv = "MOLDAU_HOSTS_PREPARED"
	// adminPrograms holds nft and mkfs. It is not in the PATH of an ordinary user.
	adminPrograms = "/usr/sbin"
	// lifelineFD is a pipe that closes when the original test process exits.
	lifelineFD = 3
)

// Run runs body in a second process, with a new network. It skips the test if the privileges or the programs are
// missing.
//
// The code before Run is executed in both processes, so it should only skip the test or call t.Parallel. Run must be
// the last statement of a test or subtest.
func Run(t *testing.T, body func(*Network)) {
	t.Helper()
	RunPrepared(t, func() string { return "" }, func(network *Network, _ string) { body(network) })
}

// RunPrepared is like Run, but first calls prepare in the original process, and passes its result to body. Only
// prepare can download something, such as the modules of an earlier release.
func RunPrepared(t *testing.T, prepare func() string, body func(network *Network, prepared string)) {
	t.Helper()
	if os.Getenv(testEnv) == t.Name() {
		go exitWithParent()
		body(newNetwork(t), os.Getenv(preparedEnv))
		return
	}
	requireNamespaces(t)
	runAgain(t, testEnv+"="+t.Name(), "MOLDAU_BINARY="+node.Binary(t), preparedEnv+"="+prepare())
}

func exitWithParent() {
	_, _ = io.Copy(io.Discard, os.NewFile(lifelineFD, "lifeline")) // an error also means that the parent has exited
	os.Exit(1)
}

// isolated returns a command that runs in new namespaces, with its own temporary directory.
func isolated(command ...string) *exec.Cmd {
	// This shell outlives a killed test, and removes the directory after the last process has exited.
	const janitor = `trap : INT TERM HUP; dir=$(mktemp -d) || exit; TMPDIR=$dir "$@"; status=$?; rm -rf "$dir"; exit $status`
	// This shell is the first process of the PID namespace, and reaps the orphans.
	const reaper = `"$@"; exit $?`
	args := []string{"-c", janitor, "janitor", "unshare", "--net", "--mount", "--pid", "--fork", "--kill-child", "--mount-proc"}
	if os.Geteuid() != 0 {
		args = append(args, "--user", "--map-root-user")
	}
	cmd := exec.Command("sh", slices.Concat(args, []string{"sh", "-c", reaper, "reaper"}, command)...)
	cmd.Env = append(os.Environ(), "PATH="+os.Getenv("PATH")+":"+adminPrograms)
	return cmd
}

func requireNamespaces(t *testing.T) {
	t.Helper()
	if runtime.GOOS != "linux" {
		peer.LeaveOut(t, "test hosts", "they need Linux")
	}
	requirePrograms(t, "unshare", "nsenter", "ip", "nft")
	const probe = "ip link add probe type bridge && ip link add type veth && nft add table ip probe"
	out, err := isolated("sh", "-c", probe).CombinedOutput()
	if err != nil {
		peer.LeaveOut(t, "test hosts", "they need root or user namespaces, and a kernel with bridges, veth and nftables: "+firstLine(out))
	}
}

func requirePrograms(t *testing.T, names ...string) {
	t.Helper()
	for _, name := range names {
		_, err := exec.LookPath(adminPrograms + "/" + name)
		if err != nil {
			peer.Program(t, name)
		}
	}
}

func firstLine(out []byte) string {
	line, _, _ := strings.Cut(string(out), "\n")
	return line
}

// runAgain runs only this test in new namespaces, and adopts its output and its result.
func runAgain(t *testing.T, env ...string) {
	t.Helper()
	self, err := os.Executable()
	check(t, err)
	lifeline, held, err := os.Pipe()
	check(t, err)
	defer lifeline.Close()
	defer held.Close()

	overrides := []string{"-test.run=" + exactPattern(t.Name()), "-test.count=1", "-test.v=true", "-test.testlogfile=", "-test.coverprofile="}
	cmd := isolated(slices.Concat([]string{self}, os.Args[1:], overrides)...)
	cmd.Env = append(cmd.Env, env...)
	cmd.ExtraFiles = []*os.File{lifeline}
	var output bytes.Buffer
	cmd.Stdout = io.MultiWriter(&output, t.Output())
	cmd.Stderr = cmd.Stdout
	err = cmd.Run()
	reported := func(result string) bool {
		return strings.Contains(output.String(), fmt.Sprintf("--- %s: %s (", result, t.Name()))
	}
	switch {
	case err != nil:
		t.Fatalf("the test failed in its namespaces: %v", err)
	case reported("SKIP"):
		t.Skip("the test was skipped in its namespaces")
	case !reported("PASS"):
		t.Fatal("the test did not run in its namespaces")
	}
}

// exactPattern returns the value of -test.run that selects one test or subtest.
func exactPattern(name string) string {
	return "^" + strings.ReplaceAll(regexp.QuoteMeta(name), "/", "$/^") + "$"
}

func check(t *testing.T, err error) {
	t.Helper()
	if err != nil {
		t.Fatal(err)
	}
}
