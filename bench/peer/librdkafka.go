package peer

import (
	"github.com/moldau/moldau/internal/testkit/install"
)

// FindLibrdkafka returns a Python interpreter with confluent-kafka, which pip installs once into
// bin/peers.
func FindLibrdkafka(root string) (string, error) {
	return install.Python(root, "python", "confluent-kafka==2.16.2")
}
