package registry

import (
	"testing"

	"github.com/moldau/moldau/internal/testkit/node"
	"github.com/moldau/moldau/tests/framework/karapace"
)

// TestKarapace runs Karapace's unmodified tests of a running registry, except those in
// testdata/karapace/exclusions.txt. Each test gets its own registry.
func TestKarapace(t *testing.T) {
	source := karapace.Prepare(t)
	n := node.Start(t, node.Options{Flags: []string{"--set", "group.initial.rebalance.delay.ms=0"}})
	source.Test(t, n.Kafka, "testdata/karapace/exclusions.txt",
		"test_client.py", "test_client_protobuf.py", "test_dependencies_compatibility_protobuf.py", "test_jsonschema.py", "test_schema.py",
		"test_schema_avro_references.py", "test_schema_compatibility.py", "test_schema_protobuf.py", "test_schema_registry_mode.py")
}
