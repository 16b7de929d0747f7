package apply

import (
	"github.com/moldau/moldau/broker/config"
	"github.com/moldau/moldau/internal/client/declare/resource"
)

// removeBrokerUnits converts values such as 7d in the configs of brokers. Package resource cannot do that, because
// it cannot tell a broker's properties from those of a plugin. The cluster reports an invalid value.
func removeBrokerUnits(resources []resource.Resource) {
	for _, r := range resources {
		spec, ok := r.Spec.(*resource.ConfigSpec)
		if !ok || (spec.Type != resource.ConfigCluster && spec.Type != resource.ConfigBroker) {
			continue
		}
		for _, name := range spec.Config.Names() {
			value := spec.Config[name]
			if plain, err := config.WithoutUnit(name, value.Text); err == nil {
				value.Text = plain
				spec.Config[name] = value
			}
		}
	}
}
