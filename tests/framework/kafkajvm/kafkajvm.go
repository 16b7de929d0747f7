// Package kafkajvm runs Apache Kafka's tools and server as peers for tests and benchmarks. The jars
// are downloaded once from Maven Central into the repository's bin/peers directory.
package kafkajvm

import (
	"bytes"
	"fmt"
	"strings"
	"testing"

	"github.com/moldau/moldau/internal/testkit/apachekafka"
	"github.com/moldau/moldau/internal/testkit/install"
	"github.com/moldau/moldau/internal/testkit/jvm"
	"github.com/moldau/moldau/internal/testkit/node"
	"github.com/moldau/moldau/internal/testkit/peer"
)

// Jars is a directory of Kafka jars.
type Jars struct {
	apachekafka.Launcher
	host func() *host // returns the shared JVM; if nil, each main class gets its own JVM
}

// Tools fetches the jars of Kafka's tools, or skips the test if Java or Maven is missing.
func Tools(t testing.TB) Jars {
	t.Helper()
	jars := get(t, "tools")
	jars.host = toolsHost
	return jars
}

// Server fetches the jars of Kafka's server, or skips the test.
func Server(t testing.TB) Jars {
	t.Helper()
	return get(t, "server")
}

// Server43 fetches the jars of the oldest Kafka server whose cluster a broker can join, or skips the test.
func Server43(t testing.TB) Jars {
	t.Helper()
	return get(t, "server43")
}

// LightServer is like Server for the one short test that CI runs with Kafka's server.
func LightServer(t testing.TB) Jars {
	t.Helper()
	return getLight(t, "server")
}

// Server39 fetches the jars of the last Kafka 3 server, or skips the test.
func Server39(t testing.TB) Jars {
	t.Helper()
	return get(t, "server39")
}

// Streams fetches the jars of Kafka Streams, or skips the test.
func Streams(t testing.TB) Jars {
	t.Helper()
	return get(t, "streams")
}

// Streams43 fetches the jars of Kafka Streams 4.3, or skips the test.
func Streams43(t testing.TB) Jars {
	t.Helper()
	return get(t, "streams43")
}

// StreamsTest fetches the jars of Kafka Streams with its TopologyTestDriver, or skips the test.
func StreamsTest(t testing.TB) Jars {
	t.Helper()
	return get(t, "streams-test")
}

// Connect fetches the jars of Kafka Connect and MirrorMaker 2, or skips the test.
func Connect(t testing.TB) Jars {
	t.Helper()
	return get(t, "connect")
}

// Debezium fetches the jars of Debezium's PostgreSQL connector, or skips the test.
func Debezium(t testing.TB) Jars {
	t.Helper()
	return get(t, "debezium")
}

// Avro fetches the jars of Apache Avro, or skips the test.
func Avro(t testing.TB) Jars {
	t.Helper()
	return get(t, "avro")
}

// Protobuf fetches the jars of Google's Protobuf library, or skips the test.
func Protobuf(t testing.TB) Jars {
	t.Helper()
	return get(t, "protobuf")
}

// Micronaut fetches the jars of Micronaut's Kafka module, or skips the test.
func Micronaut(t testing.TB) Jars {
	t.Helper()
	return get(t, "micronaut")
}

// Quarkus fetches the jars of Quarkus's Kafka extension, or skips the test.
func Quarkus(t testing.TB) Jars {
	t.Helper()
	return get(t, "quarkus")
}

// Spring fetches the jars of Spring Boot and of Spring Cloud Stream's Kafka binder, or skips the test.
func Spring(t testing.TB) Jars {
	t.Helper()
	return get(t, "spring")
}

// Clients fetches the jars of Kafka's Java client, or skips the test. They are small, so unlike
// the other jars they do not make the test heavy.
func Clients(t testing.TB) Jars {
	t.Helper()
	return getLight(t, "clients")
}

func get(t testing.TB, project string) Jars {
	t.Helper()
	peer.Heavy(t)
	return getLight(t, project)
}

func getLight(t testing.TB, project string) Jars {
	t.Helper()
	jvm.Program(t)
	peer.Program(t, "mvn")
	dir, err := fetch(project)
	if err != nil {
		peer.Skip(t, "kafka", err.Error())
	}
	return jarsIn(dir)
}

// jarsIn limits the heap and the compiler of each JVM, because tests share the host.
func jarsIn(dir string) Jars {
	return Jars{Launcher: apachekafka.Launcher{Jars: dir, Flags: []string{"-Xmx512m", "-XX:TieredStopAtLevel=1"}}}
}

// fetch copies the dependencies of a Maven project to a directory below bin/peers.
func fetch(project string) (string, error) {
	root, err := node.Root()
	if err != nil {
		return "", err
	}
	return install.Jars(root, project)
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
