// Package confluent provides Confluent's clients to tests: Python with confluent-kafka (the
// librdkafka binding), and the Schema Registry clients for JavaScript and Go. Each is installed
// once into the repository's bin/peers directory.
package confluent

import (
	"os/exec"
	"path/filepath"
	"sync"
	"testing"

	"github.com/moldau/moldau/internal/testkit/peer"
	"github.com/moldau/moldau/tests/framework/node"
)

// Python returns the path of an interpreter with confluent-kafka, or skips the test.
func Python(t testing.TB) string {
	t.Helper()
	peer.Program(t, "python3")
	bin, err := python()
	if err != nil {
		peer.Skip(t, "confluent-kafka", err.Error())
	}
	return bin
}

// Registry is like Python, but also installs the dependencies of the serializers.
func Registry(t testing.TB) string {
	t.Helper()
	peer.Program(t, "python3")
	bin, err := registry()
	if err != nil {
		peer.Skip(t, "confluent-kafka[schemaregistry]", err.Error())
	}
	return bin
}

// KSQL is like Python, but installs two community clients for ksqlDB.
func KSQL(t testing.TB) string {
	t.Helper()
	peer.Program(t, "python3")
	bin, err := environment("python-ksql", "import ksql, ksqldb, h2", "ksqldb==1.0.1", "ksql-python-ng==0.29.0.1", "httpx[http2]<0.28")
	if err != nil {
		peer.Skip(t, "ksqldb", err.Error())
	}
	return bin
}

var (
	python = sync.OnceValues(func() (string, error) {
		return environment("python", "import confluent_kafka", "confluent-kafka==2.16.0")
	})
	registry = sync.OnceValues(func() (string, error) {
		return environment("python-registry", "import confluent_kafka.schema_registry.protobuf, grpc_tools, fastavro, jsonschema",
			"confluent-kafka[avro,json,protobuf,schemaregistry]==2.16.0", "grpcio-tools")
	})
)

// environment returns an interpreter that can run imports. It installs the packages into a separate
// directory below bin/peers.
func environment(name, imports string, packages ...string) (string, error) {
	root, err := node.Root()
	if err != nil {
		return "", err
	}
	venv := filepath.Join(root, "bin", "peers", name)
	bin := filepath.Join(venv, "bin", "python")
	if exec.Command(bin, "-c", imports).Run() == nil {
		return bin, nil
	}
	if err := exec.Command("python3", "-m", "venv", venv).Run(); err != nil {
		return "", err
	}
	return bin, exec.Command(bin, append([]string{"-m", "pip", "install", "-q"}, packages...)...).Run()
}
