package quickstart

import (
	"bufio"
	"bytes"
	"context"
	"fmt"
	"io/fs"
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"strings"
	"syscall"
	"testing"
	"time"

	"github.com/moldau/moldau/internal/testkit/node"
	"github.com/moldau/moldau/internal/testkit/peer"
	"github.com/moldau/moldau/tests/framework/kafkajvm"
)

// waitTimeout is generous, because a busy host must not fail the test.
const waitTimeout = 6 * time.Minute

// kafkaPrograms maps the Kafka scripts that the README uses to their main classes.
var kafkaPrograms = map[string]string{
	"kafka-topics.sh":           "org.apache.kafka.tools.TopicCommand",
	"kafka-console-producer.sh": "org.apache.kafka.tools.ConsoleProducer",
	"kafka-console-consumer.sh": "org.apache.kafka.tools.consumer.ConsoleConsumer",
	"kafka-consumer-groups.sh":  "org.apache.kafka.tools.consumer.group.ConsumerGroupCommand",
}

// includedTool matches a call of one of Kafka's tools in the binary. TestQuickStart runs Apache's
// script instead, and TestFirstHour runs the call as written.
var includedTool = regexp.MustCompile(`bin/moldau (kafka-[a-z-]+)`)

// running maps the addresses in the README to those of the test's node.
type running struct {
	root, path  string
	kafka, http string
	hints       []string
}

// makeRun starts the node with `make run` and stops it when the test ends.
func makeRun(t *testing.T) *running {
	t.Helper()
	root, err := node.Root()
	if err != nil {
		t.Fatal(err)
	}
	data := filepath.Join(t.TempDir(), "data")
	var log bytes.Buffer
	cmd := exec.Command(peer.Program(t, "make"), "run", "DATA="+data, "ARGS=--listen 127.0.0.1:0 "+
		"--controller-listen 127.0.0.1:0 --http 127.0.0.1:0 --set group.initial.rebalance.delay.ms=0")
	cmd.Dir, cmd.Stderr = root, &log
	cmd.SysProcAttr = &syscall.SysProcAttr{Setpgid: true} // a shell also gives each job its own process group
	out, err := cmd.StdoutPipe()
	if err != nil {
		t.Fatal(err)
	}
	if err := cmd.Start(); err != nil {
		t.Fatal(err)
	}
	r := &running{root: root, path: os.Getenv("PATH")}
	lines := make(chan string)
	go func() {
		defer close(lines)
		for s := bufio.NewScanner(out); s.Scan(); {
			lines <- s.Text()
		}
	}()
	t.Cleanup(func() { interrupt(t, cmd, lines, &log, data) })
	timeout := time.After(waitTimeout)
	for len(r.hints) < 3 {
		select {
		case line, open := <-lines:
			if !open {
				t.Fatal("`make run` exited before the node was ready")
			}
			r.take(line)
		case <-timeout:
			t.Fatal("the node is not ready")
		}
	}
	return r
}

func (r *running) take(line string) {
	switch {
	case strings.HasPrefix(line, "ready "):
		for _, field := range strings.Fields(line) {
			if address, ok := strings.CutPrefix(field, "kafka="); ok {
				r.kafka = address
			}
			if address, ok := strings.CutPrefix(field, "http="); ok {
				r.http = address
			}
		}
	case r.kafka != "":
		r.hints = append(r.hints, strings.TrimSpace(line))
	}
}

// interrupt stops the job as Ctrl-C does and checks for a clean shutdown.
func interrupt(t *testing.T, cmd *exec.Cmd, lines <-chan string, log *bytes.Buffer, data string) {
	if err := syscall.Kill(-cmd.Process.Pid, syscall.SIGINT); err != nil {
		t.Error(err)
	}
	late := time.AfterFunc(waitTimeout, func() { _ = syscall.Kill(-cmd.Process.Pid, syscall.SIGKILL) })
	defer late.Stop()
	for line := range lines {
		if !strings.HasPrefix(line, "make: ") && !strings.HasPrefix(line, "ready ") {
			t.Errorf("unexpected output after the ready line and the three example commands: %q", line)
		}
	}
	_ = cmd.Wait() // after an interrupt, make exits with 130 or with the node's status
	if _, err := os.Stat(filepath.Join(data, ".kafka_cleanshutdown")); err != nil {
		t.Errorf("no clean stop: %v", err)
	}
	for line := range strings.Lines(log.String()) {
		// `make run` tries the default ports of the services, which any program on the host may be using.
		if strings.Contains(line, "the default port is in use") {
			continue
		}
		if strings.Contains(line, "level=WARN") || strings.Contains(line, "connection-refused") {
			t.Errorf("the quick start logged a warning: %s", line)
		}
	}
	if t.Failed() {
		t.Logf("log of the node:\n%s", log)
	}
}

// run runs one command line in the repository's root directory.
func (r *running) run(t *testing.T, line string) string {
	t.Helper()
	ctx, cancel := context.WithTimeout(t.Context(), waitTimeout)
	defer cancel()
	here := strings.NewReplacer("127.0.0.1:9092", r.kafka, "127.0.0.1:9644", r.http).Replace(line)
	cmd := exec.CommandContext(ctx, "bash", "-o", "pipefail", "-c", here)
	cmd.Dir = r.root
	cmd.Env = append(os.Environ(), "MOLDAU_BROKERS="+r.kafka, "PATH="+r.path)
	var out, errs bytes.Buffer
	cmd.Stdout, cmd.Stderr = &out, &errs
	if err := cmd.Run(); err != nil {
		t.Fatalf("%s: %v\n%s%s", line, err, out.String(), errs.String())
	}
	return out.String()
}

// withKafkaPrograms puts Kafka's console programs on the path.
func (r *running) withKafkaPrograms(t *testing.T) {
	t.Helper()
	jars := kafkajvm.Tools(t)
	dir := t.TempDir()
	for name, class := range kafkaPrograms {
		var words []string
		for _, arg := range jars.Command(class).Args {
			words = append(words, "'"+arg+"'")
		}
		script := fmt.Sprintf("#!/bin/sh\nexec %s \"$@\"\n", strings.Join(words, " "))
		if err := os.WriteFile(filepath.Join(dir, name), []byte(script), 0o755); err != nil {
			t.Fatal(err)
		}
	}
	r.path = dir + string(filepath.ListSeparator) + r.path
}

// TestQuickStart runs the three example commands that a node prints at startup, twice to simulate a
// second start. It then runs the commands in the README.
func TestQuickStart(t *testing.T) {
	r := makeRun(t)
	for range 2 {
		var out string
		for _, line := range r.hints {
			out = r.run(t, line)
		}
		if out != "hello\n" {
			t.Errorf("%q printed %q", r.hints, out)
		}
	}
	all, err := blocks(r.root)
	if err != nil || len(all) < 3 {
		t.Fatalf("%d blocks: %v", len(all), err)
	}
	for i, block := range all {
		t.Run(strings.Fields(block[0].line)[0], func(t *testing.T) {
			for _, c := range block {
				for _, program := range []string{"kcat", "curl"} {
					if strings.Contains(c.line, program+" ") {
						peer.Program(t, program)
					}
				}
			}
			if strings.Contains(block[0].line, "kafka-") {
				r.withKafkaPrograms(t)
			}
			for _, c := range block {
				out := strings.TrimSpace(r.run(t, includedTool.ReplaceAllString(c.line, "$1.sh")))
				lines := strings.Split(out, "\n")
				if c.hasOutput && lines[len(lines)-1] != c.prints {
					t.Errorf("block %d: %s\nprinted %q, but the README expects %q", i+1, c.line, out, c.prints)
				}
			}
		})
	}
}

// The installation page contains the first commands of the quick start, adapted for an installed
// binary.
func TestInstalled(t *testing.T) {
	root, err := node.Root()
	if err != nil {
		t.Fatal(err)
	}
	page, err := os.ReadFile(filepath.Join(root, "docs", "install.md"))
	if err != nil {
		t.Fatal(err)
	}
	all, err := blocks(root)
	if err != nil {
		t.Fatal(err)
	}
	var want strings.Builder
	for _, c := range all[0] {
		want.WriteString(strings.TrimSpace(strings.ReplaceAll(c.line, "bin/moldau", "moldau")) + "\n")
	}
	if !strings.Contains(string(page), "```\n"+want.String()+"```\n") {
		t.Errorf("docs/install.md is missing the lines\n%s", want.String())
	}
}

// The architecture page links to every source directory.
func TestArchitectureListsDirectories(t *testing.T) {
	root, err := node.Root()
	if err != nil {
		t.Fatal(err)
	}
	page, err := os.ReadFile(filepath.Join(root, "docs", "ARCHITECTURE.md"))
	if err != nil {
		t.Fatal(err)
	}
	listed := func(dir string) bool { return dir == "docs" || strings.Contains(string(page), "](../"+dir+")") }
	for _, pattern := range []string{"*", "broker/*"} {
		dirs, err := fs.Glob(os.DirFS(root), pattern)
		if err != nil {
			t.Fatal(err)
		}
		for _, dir := range dirs {
			tracked := exec.Command("git", "ls-files", "--error-unmatch", dir)
			tracked.Dir = root
			info, err := os.Stat(filepath.Join(root, dir))
			if err == nil && info.IsDir() && !strings.HasPrefix(dir, ".") && dir != "cmd" && filepath.Base(dir) != "testdata" && tracked.Run() == nil && !listed(dir) {
				t.Errorf("docs/ARCHITECTURE.md does not list %s", dir)
			}
		}
	}
}
