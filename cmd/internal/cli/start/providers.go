package start

import (
	"github.com/moldau/moldau/broker/config"
	"github.com/moldau/moldau/cmd/internal/node/services"
	"github.com/moldau/moldau/internal/java/properties"
	"github.com/moldau/moldau/internal/security/providers"
)

// resolveProviders replaces references such as ${file:PATH:KEY}. It removes the properties that
// declare the providers, because the broker reads neither files nor variables for its properties.
func resolveProviders(given []config.Property) (out []config.Property, err error) {
	var all []properties.Property
	for _, p := range given {
		all = append(all, properties.Property(p))
	}
	if all, err = services.Resolve(all); err != nil {
		return nil, err
	}
	for _, p := range all {
		if !providers.Owns(p.Name) {
			out = append(out, config.Property(p))
		}
	}
	return out, nil
}
