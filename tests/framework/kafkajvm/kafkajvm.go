// Package kafkajvm runs Apache Kafka's tools and server as peers for tests and benchmarks. The jars
// are downloaded once from Maven Central into the repository's bin/peers directory.
package kafkajvm

import (
	"bytes"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"sync"
	"testing"

	"github.com/moldau/moldau/internal/testkit/peer"
	"github.com/moldau/moldau/tests/framework/node"
)

// Jars is a directory of Kafka jars.
type Jars struct {
	dir, java string
	quiet     bool         // logging is off
	host      func() *host // returns the shared JVM; if nil, each main class gets its own JVM
}

// Tools fetches the jars of Kafka's tools (4.3.1), or skips the test if Java or Maven is missing.
func Tools(t testing.TB) Jars {
	t.Helper()
	jars := get(t, fetchTools)
	jars.host = toolsHost
	return jars
}

// Server fetches the jars of Kafka's server (4.4.0), or skips the test.
func Server(t testing.TB) Jars {
	t.Helper()
	return get(t, fetchServer)
}

// Server39 fetches the jars of the last Kafka 3 server (3.9.1), or skips the test.
func Server39(t testing.TB) Jars {
	t.Helper()
	return get(t, fetchServer39)
}

var fetchServer39 = sync.OnceValues(func() (string, error) { return fetch("server39", "kafka-3.9.1") })

// Streams fetches the jars of Kafka Streams (4.3.1), or skips the test.
func Streams(t testing.TB) Jars {
	t.Helper()
	return get(t, fetchStreams)
}

// Connect fetches the jars of Kafka Connect and MirrorMaker 2 (4.3.1), or skips the test.
func Connect(t testing.TB) Jars {
	t.Helper()
	return get(t, fetchConnect)
}

// Avro fetches the jars of Apache Avro (1.12.1), or skips the test.
func Avro(t testing.TB) Jars {
	t.Helper()
	return get(t, fetchAvro)
}

// Protobuf fetches the jars of Google's Protobuf library (3.25.5), or skips the test.
func Protobuf(t testing.TB) Jars {
	t.Helper()
	return get(t, fetchProto)
}

func get(t testing.TB, fetch func() (string, error)) Jars {
	t.Helper()
	peer.Heavy(t)
	java := peer.Program(t, "java")
	peer.Program(t, "mvn")
	dir, err := fetch()
	if err != nil {
		peer.Skip(t, "kafka", err.Error())
	}
	return Jars{dir: dir, java: java}
}

var (
	fetchTools   = sync.OnceValues(func() (string, error) { return fetch("tools", "kafka-tools-shell-4.3.1") })
	fetchServer  = sync.OnceValues(func() (string, error) { return fetch("server", "kafka-4.4.0") })
	fetchStreams = sync.OnceValues(func() (string, error) { return fetch("streams", "kafka-streams-4.3.1") })
	fetchConnect = sync.OnceValues(func() (string, error) { return fetch("connect", "kafka-connect-mirror-4.3.1") })
	fetchAvro    = sync.OnceValues(func() (string, error) { return fetch("avro", "avro-1.12.1") })
	fetchProto   = sync.OnceValues(func() (string, error) { return fetch("protobuf", "protobuf-3.25.5") })
)

// fetch copies the dependencies of a POM to a directory below bin/peers. Test packages run
// concurrently, so each downloads into its own directory and then renames it.
func fetch(pom, name string) (string, error) {
	root, err := node.Root()
	if err != nil {
		return "", err
	}
	peers := filepath.Join(root, "bin", "peers")
	dir := filepath.Join(peers, name)
	if _, err := os.Stat(filepath.Join(dir, "complete")); err == nil {
		return dir, nil
	}
	if err := os.MkdirAll(peers, 0o755); err != nil {
		return "", err
	}
	tmp, err := os.MkdirTemp(peers, name+".")
	if err != nil {
		return "", err
	}
	defer os.RemoveAll(tmp)
	cmd := exec.Command("mvn", "-q", "-B", "dependency:copy-dependencies", "-DoutputDirectory="+tmp)
	cmd.Dir = filepath.Join(root, "tests", "peers", "java", pom)
	if out, err := cmd.CombinedOutput(); err != nil {
		return "", fmt.Errorf("fetch jars: %w: %s", err, lastLine(out))
	}
	if err := os.WriteFile(filepath.Join(tmp, "complete"), nil, 0o644); err != nil {
		return "", err
	}
	if err := os.Rename(tmp, dir); err != nil {
		if _, done := os.Stat(filepath.Join(dir, "complete")); done != nil {
			return "", err
		}
	}
	return dir, nil
}

func lastLine(b []byte) string {
	lines := strings.Split(strings.TrimSpace(string(b)), "\n")
	return lines[len(lines)-1]
}

// Command returns a command that runs the main class with args. The heap is limited, because tests
// share the host.
func (j Jars) Command(class string, args ...string) *exec.Cmd {
	level := "WARN"
	if j.quiet {
		level = "OFF"
	}
	all := append([]string{"-Xmx512m", "-XX:TieredStopAtLevel=1", "-Dlog4j2.level=" + level, "-cp", j.dir + "/*", class}, args...)
	return exec.Command(j.java, all...)
}

// Run runs the main class to completion and returns its standard output.
func (j Jars) Run(t testing.TB, stdin, class string, args ...string) string {
	t.Helper()
	out, err := j.Try(stdin, class, args...)
	if err != nil {
		t.Fatalf("%s %s: %v", class, strings.Join(args, " "), err)
	}
	return out
}

// Try is like Run, but returns an error instead of failing the test.
func (j Jars) Try(stdin, class string, args ...string) (string, error) {
	out, errs, err := j.try(stdin, class, args...)
	if err != nil {
		err = fmt.Errorf("%w\n%s%s", err, out, errs)
	}
	return out, err
}

// try returns both streams.
func (j Jars) try(stdin, class string, args ...string) (stdout, stderr string, err error) {
	if e, done := j.run(stdin, class, args); done {
		return e.stdout, e.stderr, e.err
	}
	cmd := j.Command(class, args...)
	var out, errs bytes.Buffer
	cmd.Stdin, cmd.Stdout, cmd.Stderr = strings.NewReader(stdin), &out, &errs
	err = cmd.Run()
	return out.String(), errs.String(), err
}
