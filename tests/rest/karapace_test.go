package rest

import (
	"os"
	"path/filepath"
	"testing"

	"github.com/moldau/moldau/tests/framework/karapace"
)

// TestKarapace runs Karapace's tests of its REST proxy. Each test gets its own proxy and registry.
func TestKarapace(t *testing.T) {
	source := karapace.Prepare(t)
	source.Replace(t, "tests/integration/conftest.py", "testdata/karapace/conftest.py")
	n := startNode(t)
	t.Run("unmodified", func(t *testing.T) { source.Test(t, n.Kafka, "testdata/karapace/exclusions.txt", "kafka_rest_apis") })

	// Two excluded tests stop early, at one assertion about Karapace's wording and one about its log.
	t.Run("remainders", func(t *testing.T) {
		const file = "kafka_rest_apis/test_rest_consumer.py"
		name := filepath.Join("tests", "integration", file)
		source.Replace(t, name, filepath.Join(source.Dir, name), " str(data)\n", " True or str(data)\n", `assert any("Ignoring`, `assert True or any("Ignoring`)
		source.Test(t, n.Kafka, os.DevNull, file+"::test_subscription", file+"::test_offsets_no_payload")
	})
}
