package clients

import (
	"os/exec"
	"path/filepath"
	"testing"

	"github.com/moldau/moldau/internal/testkit/node"
	"github.com/moldau/moldau/tests/confluent"
)

func TestConfluentKafkaEveryCodecAndGroups(t *testing.T) {
	everywhere(t, confluentKafka("roundtrip.py"))
}

func TestConfluentKafkaRecreatedTopic(t *testing.T) {
	everywhere(t, confluentKafka("recreated_topic.py"))
}

// confluentKafka returns a test that runs a Python program from testdata. The program exits with an
// error if a check fails.
func confluentKafka(program string) func(t *testing.T, n *node.Node, _ int) {
	return func(t *testing.T, n *node.Node, _ int) {
		out, err := exec.Command(confluent.Python(t), filepath.Join("testdata", program), n.Kafka).CombinedOutput()
		if err != nil {
			t.Fatalf("%v\n%s", err, out)
		}
	}
}
