package quickstart

import (
	"bufio"
	"bytes"
	"fmt"
	"io/fs"
	"os"
	"os/exec"
	"path/filepath"
	"runtime"
	"slices"
	"strings"
	"syscall"
	"testing"
	"time"

	"github.com/moldau/moldau/internal/testkit/node"
	"github.com/moldau/moldau/internal/testkit/peer"
	"github.com/moldau/moldau/internal/testkit/wait"
)

// testingPage needs the packages of `make dist`.
const testingPage = "test-an-application.md"

// wrappersVersion has the form of a version between releases. No real build has it.
const wrappersVersion = "0.0.0-dev.20000101000000.g012345678"

// TestWrappers installs the wheel, the npm packages and the jar in new projects. It runs the page's tests there,
// and those in testdata/wrappers. With heavy tests, it also logs the times that docs/benchmarks.md lists.
func TestWrappers(t *testing.T) {
	if runtime.GOOS+"/"+runtime.GOARCH != "linux/amd64" {
		peer.LeaveOut(t, "the test packages", "the page names the jar for linux/amd64")
	}
	peer.Program(t, "mvn")
	t.Parallel()
	root, pages := manualPages(t)
	page, dist := pages[testingPage], buildWrappers(t, root)

	t.Run("Python", func(t *testing.T) {
		p := newProject(t, dist, "python", page)
		p.runSection(t, "Python")
		p.runSection(t, "Cause an incident")
		p.script(t, "checks.sh")
		p.checkKill(t, killBoth, ".venv/bin/pytest", "-qs", "hang.py")
		p.measure(t, ".venv/bin/python measure.py")
	})
	t.Run("Node.js", func(t *testing.T) {
		peer.Program(t, "npm")
		p := newProject(t, dist, "node", page)
		p.runSection(t, "Node.js")
		p.script(t, "checks.sh")
		p.checkKill(t, killBoth, "node", "--test", "--test-isolation=none", "hang.mjs")
		p.measure(t, "node measure.mjs")
	})
	t.Run("Java", func(t *testing.T) {
		peer.Heavy(t)
		p := newProject(t, dist, "java", page)
		p.addDependency(t, page)
		p.runSection(t, "Java")
		p.script(t, "checks.sh")
		hang := []string{"java", "-XX:-UsePerfData", "-Djava.io.tmpdir=tmp", "-cp", dist + "/*:lib/*"}
		p.checkKill(t, killBoth, append(hang, "Hang.java")...)
		p.checkKill(t, []killScope{killRunner}, append(hang, "-Dos.name=Mac OS X", "Hang.java")...)
		p.measure(t, "bash -e measure.sh")
	})
	t.Run("Other languages", func(t *testing.T) {
		s := newSession(t, root, testingPage, "")
		s.run(t, sectionOf(t, page, "Other languages"))
		s.run(t, sectionOf(t, page, "Cause an incident in other languages"))
	})
}

// buildWrappers returns a directory with the packages of all platforms. Those of other platforms have a script
// instead of the binary.
func buildWrappers(t *testing.T, root string) string {
	dist, standIn := t.TempDir(), filepath.Join(t.TempDir(), "moldau")
	writeFile(t, standIn, fmt.Sprintf("#!/bin/sh\n# a stand-in\nexec '%s' \"$@\"\n", node.Binary(t)))
	wrap := exec.CommandContext(t.Context(), "go", "run", "./dist/wrap", root, dist, wrappersVersion,
		"linux/amd64="+node.Binary(t), "linux/arm64="+standIn, "darwin/amd64="+standIn, "darwin/arm64="+standIn)
	wrap.Dir, wrap.Env = filepath.Join(root, "tools"), append(os.Environ(), "GOWORK=off")
	if out, err := wrap.CombinedOutput(); err != nil {
		t.Fatalf("%v\n%s", err, out)
	}
	return dist
}

func sectionOf(t *testing.T, page, title string) string {
	_, rest, found := strings.Cut(page, "\n## "+title+"\n")
	if !found {
		t.Fatalf("%s has no section %q", testingPage, title)
	}
	section, _, _ := strings.Cut(rest, "\n## ")
	return section
}

// project is a user's project outside the checkout.
type project struct {
	session
	page string
}

func newProject(t *testing.T, dist, language, page string) *project {
	p := &project{session{dir: t.TempDir(), extraTime: 10 * time.Minute}, page}
	p.env = slices.DeleteFunc(os.Environ(), func(v string) bool { return strings.HasPrefix(v, "MOLDAU_") })
	p.env = append(p.env, "DIST="+dist, "VERSION="+wrappersVersion, "MAVEN_ARGS=-B --ignore-transitive-repositories")
	if err := os.CopyFS(p.dir, os.DirFS(filepath.Join("testdata", "wrappers", language))); err != nil {
		t.Fatal(err)
	}
	return p
}

func (p *project) runSection(t *testing.T, title string) { p.run(t, sectionOf(t, p.page, title)) }

func (p *project) script(t *testing.T, name string) { p.run(t, "```sh\nsource "+name+"\n```") }

// addDependency copies the page's dependency to the POM.
func (p *project) addDependency(t *testing.T, page string) {
	_, dependency, _ := strings.Cut(page, "```xml\n")
	dependency, _, _ = strings.Cut(dependency, "```")
	path := filepath.Join(p.dir, "pom.xml")
	pom, err := os.ReadFile(path)
	if err != nil {
		t.Fatal(err)
	}
	dependency = strings.Replace(dependency, "VERSION", wrappersVersion, 1)
	writeFile(t, path, strings.Replace(string(pom), "</dependencies>", dependency+"</dependencies>", 1))
	t.Cleanup(func() { // the page installs the jar there
		home, _ := os.UserHomeDir()
		_ = os.RemoveAll(filepath.Join(home, ".m2/repository/io/github/moldau/moldau-junit", wrappersVersion))
	})
}

func (p *project) command(t *testing.T, args ...string) *exec.Cmd {
	cmd := exec.CommandContext(t.Context(), args[0], args[1:]...)
	cmd.Dir, cmd.Env = p.dir, slices.Clone(p.env)
	return cmd
}

// measure logs the output of a script, if heavy tests are enabled.
func (p *project) measure(t *testing.T, script string) {
	t.Run("times", func(t *testing.T) {
		peer.Heavy(t)
		out, err := p.command(t, "bash", "-c", script).CombinedOutput()
		if t.Logf("%s", out); err != nil {
			t.Error(err)
		}
	})
}

// killScope is the factor that turns a process ID into the argument of kill.
type killScope int

const (
	killRunner killScope = 1
	killGroup  killScope = -1
)

var killBoth = []killScope{killRunner, killGroup}

// checkKill runs a test that starts a broker and a simulation, prints "started" and hangs. After SIGKILL, no
// process and no temporary file may remain.
func (p *project) checkKill(t *testing.T, scopes []killScope, args ...string) {
	tmp := filepath.Join(p.dir, "tmp")
	if err := os.MkdirAll(tmp, 0o755); err != nil {
		t.Fatal(err)
	}
	for _, scope := range scopes {
		cmd := p.command(t, args...)
		cmd.Env = append(cmd.Env, "TMPDIR="+tmp)
		cmd.SysProcAttr = &syscall.SysProcAttr{Setpgid: true}
		awaitLine(t, cmd, "started")
		if running := processesWith("TMPDIR=" + tmp); len(running) < 3 {
			t.Errorf("%s: found only the processes %q", args, running)
		}
		if err := syscall.Kill(int(scope)*cmd.Process.Pid, syscall.SIGKILL); err != nil {
			t.Fatal(err)
		}
		_ = cmd.Wait() // it reports the signal
		wait.True(t, time.Minute, "no process", func() bool { return len(processesWith("TMPDIR="+tmp)) == 0 })
		if files, _ := fs.Glob(os.DirFS(tmp), "*"); len(files) > 0 {
			t.Errorf("%s: the files %q remain", args, files)
		}
	}
}

// awaitLine starts a command, and returns when it has printed a line.
func awaitLine(t *testing.T, cmd *exec.Cmd, want string) {
	out, err := cmd.StdoutPipe()
	if err == nil {
		cmd.Stderr = cmd.Stdout
		err = cmd.Start()
	}
	if err != nil {
		t.Fatal(err)
	}
	var log []string
	for lines := bufio.NewScanner(out); lines.Scan(); {
		if lines.Text() == want {
			return
		}
		log = append(log, lines.Text())
	}
	t.Fatalf("%s exited: %v\n%s", cmd, cmd.Wait(), strings.Join(log, "\n"))
}

// processesWith returns the directories in /proc of the processes that have an environment variable.
func processesWith(variable string) (found []string) {
	files, _ := filepath.Glob("/proc/[0-9]*/environ") // the pattern is valid
	for _, file := range files {
		if environment, _ := os.ReadFile(file); bytes.Contains(environment, []byte(variable+"\x00")) {
			found = append(found, filepath.Dir(file))
		}
	}
	return found
}
