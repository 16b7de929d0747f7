package mirror

import (
	"github.com/moldau/moldau/internal/java/properties"
	"github.com/moldau/moldau/internal/service"
	"github.com/moldau/moldau/mirror/internal/mm2"
)

// LoadMaker interprets the properties of a MirrorMaker 2 configuration file. It returns the service
// that runs them, its settings, and warnings about properties without an effect. If targets is not
// empty, the service writes only to the clusters with those aliases.
func LoadMaker(given []properties.Property, targets []string) (*service.Definition, *service.Settings, []string, error) {
	return mm2.Load(given, targets)
}
