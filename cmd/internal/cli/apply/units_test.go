package apply

import (
	"testing"

	"github.com/moldau/moldau/internal/client/declare/resource"
)

func TestOnlyKnownBrokerPropertiesLoseTheirUnits(t *testing.T) {
	config := resource.Config{"log.retention.ms": {Text: "1s"}, "a.plugin.ms": {Text: "1s"}}
	removeBrokerUnits([]resource.Resource{{Spec: &resource.ConfigSpec{Type: resource.ConfigCluster, Config: config}}})
	if config["log.retention.ms"].Text != "1000" || config["a.plugin.ms"].Text != "1s" {
		t.Errorf("got %v", config)
	}
}
