// Package kafkajvm runs Apache Kafka's tools and server as peers for tests and benchmarks. The jars
// are downloaded once from Maven Central into the repository's bin/peers directory.
package kafkajvm

import (
	"bytes"
	"fmt"
	"strings"
	"sync"
	"testing"

	"github.com/moldau/moldau/internal/testkit/apachekafka"
	"github.com/moldau/moldau/internal/testkit/install"
	"github.com/moldau/moldau/internal/testkit/node"
	"github.com/moldau/moldau/internal/testkit/peer"
)

// Jars is a directory of Kafka jars.
type Jars struct {
	apachekafka.Launcher
	host func() *host // returns the shared JVM; if nil, each main class gets its own JVM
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

// Clients fetches the jars of Kafka's Java client (4.4.0), or skips the test. They are small, so unlike
// the other jars they do not make the test heavy.
func Clients(t testing.TB) Jars {
	t.Helper()
	return getLight(t, func() (string, error) { return fetch("clients", "kafka-clients-4.4.0") })
}

func get(t testing.TB, fetch func() (string, error)) Jars {
	t.Helper()
	peer.Heavy(t)
	return getLight(t, fetch)
}

func getLight(t testing.TB, fetch func() (string, error)) Jars {
	t.Helper()
	peer.Program(t, "java")
	peer.Program(t, "mvn")
	dir, err := fetch()
	if err != nil {
		peer.Skip(t, "kafka", err.Error())
	}
	return jarsIn(dir)
}

// jarsIn limits the heap and the compiler of each JVM, because tests share the host.
func jarsIn(dir string) Jars {
	return Jars{Launcher: apachekafka.Launcher{Jars: dir, Flags: []string{"-Xmx512m", "-XX:TieredStopAtLevel=1"}}}
}

var (
	fetchTools   = sync.OnceValues(func() (string, error) { return fetch("tools", "kafka-tools-shell-4.3.1") })
	fetchServer  = sync.OnceValues(func() (string, error) { return fetch("server", "kafka-4.4.0") })
	fetchStreams = sync.OnceValues(func() (string, error) { return fetch("streams", "kafka-streams-4.3.1") })
	fetchConnect = sync.OnceValues(func() (string, error) { return fetch("connect", "kafka-connect-mirror-4.3.1") })
	fetchAvro    = sync.OnceValues(func() (string, error) { return fetch("avro", "avro-1.12.1") })
	fetchProto   = sync.OnceValues(func() (string, error) { return fetch("protobuf", "protobuf-3.25.5") })
)

// fetch copies the dependencies of a POM to a directory below bin/peers.
func fetch(pom, name string) (string, error) {
	root, err := node.Root()
	if err != nil {
		return "", err
	}
	return install.Jars(root, name, pom)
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
