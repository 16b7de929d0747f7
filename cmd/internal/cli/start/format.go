package start

import (
	"fmt"
	"slices"

	"github.com/moldau/moldau/broker"
	"github.com/moldau/moldau/broker/config"
	"github.com/moldau/moldau/clock/sysclock"
	"github.com/moldau/moldau/cmd/internal/node/formatted"
	"github.com/moldau/moldau/disk/osfs"
)

// FileProperties returns the properties of a server.properties file, with config providers resolved.
func FileProperties(path string) ([]config.Property, error) {
	properties, err := (&options{config: path}).fileProperties()
	if err != nil {
		return nil, err
	}
	return resolveProviders(properties)
}

// EnvProperties returns the properties that the start command would use with the flag --env.
func EnvProperties() ([]config.Property, error) {
	return startProperties(&options{env: true, nodeID: -1})
}

// Settings loads the settings that the start command would use with the flags --config, --env and
// --set. It returns the warnings about them.
func Settings(path string, env bool, set []string) (*config.Broker, []string, error) {
	s := options{config: path, env: env, set: set, nodeID: -1}
	properties, err := startProperties(&s)
	if err != nil {
		return nil, nil, err
	}
	cfg, report, err := config.Load(properties)
	if err != nil {
		return nil, nil, err
	}
	return cfg, slices.Concat(s.warnings, report.Warnings), nil
}

// loadSettings loads the node's settings and the plan that kafka-storage format has left, if any. The
// plan selects the controllers only for a node that has not used any of its directories.
func loadSettings(properties []config.Property) (*config.Broker, *config.Report, formatted.Plan, error) {
	cfg, report, err := broker.LoadSettings(osfs.New(), sysclock.New(), properties)
	if err != nil {
		return nil, nil, formatted.Plan{}, err
	}
	plan, ok, err := formatted.Read(cfg.MetadataDir)
	switch {
	case !ok:
	case plan.NodeID != cfg.NodeID:
		err = fmt.Errorf("%s was formatted for node %d, but this is node %d: correct node.id, or delete %s in the log directories", cfg.MetadataDir, plan.NodeID, cfg.NodeID, formatted.Name)
	case !slices.ContainsFunc(formatted.Directories(cfg), formatted.InUse):
		cfg, report, err = config.Load(plan.Apply(cfg, properties))
	}
	return cfg, report, plan, err
}
