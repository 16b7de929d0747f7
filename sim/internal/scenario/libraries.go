//go:build !moldau_sim_core

package scenario

import (
	"github.com/moldau/moldau/sim/internal/scenarios/backup"
	"github.com/moldau/moldau/sim/internal/scenarios/everything"
	"github.com/moldau/moldau/sim/internal/scenarios/security"
	"github.com/moldau/moldau/sim/internal/scenarios/services"
)

func withLibraries() libraryScenarios {
	return libraryScenarios{
		acls:             security.ACLs(),
		backups:          backup.Backups(),
		balancers:        services.Balancers(),
		connectors:       services.Connectors(),
		encrypted:        security.Encrypted(),
		everything:       everything.Everything(),
		mirrorMakers:     services.MirrorMakers(),
		mirrored:         services.Mirrored(),
		processors:       services.Processors(),
		proxies:          services.Proxies(),
		registries:       services.Registries(),
		schemaValidation: services.SchemaValidation(),
		sqlServers:       services.SQLServers(),
		tenants:          security.Tenants(),
	}
}

func checkFeatures(option string) error { return everything.CheckFeatures(option) }
