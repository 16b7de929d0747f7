// Package confluent provides Confluent's clients to tests: Python with confluent-kafka (the
// librdkafka binding), and the Schema Registry clients for JavaScript and Go. Each is installed
// once into the repository's bin/peers directory.
package confluent

import (
	"testing"

	"github.com/moldau/moldau/tests/framework"
)

// Python returns the path of an interpreter with confluent-kafka, or skips the test.
func Python(t testing.TB) string {
	t.Helper()
	return framework.Python(t, "python", "confluent-kafka==2.16.2")
}

// Registry is like Python, but also installs the dependencies of the serializers.
func Registry(t testing.TB) string {
	t.Helper()
	return framework.Python(t, "python-registry",
		"confluent-kafka[avro,json,protobuf,schemaregistry]==2.16.2", "grpcio-tools")
}

// KSQL is like Python, but installs two community clients for ksqlDB.
func KSQL(t testing.TB) string {
	t.Helper()
	// ksql-python-ng imports telnetlib, which Python 3.13 removed, and passes an argument that httpx 0.28 removed.
	return framework.Python(t, "python-ksql",
		"ksqldb==1.0.1", "ksql-python-ng==0.29.0.1", "httpx[http2]<0.28", "standard-telnetlib==3.13.0")
}
