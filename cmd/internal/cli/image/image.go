package image

import (
	"fmt"
	"maps"
	"os"
	"slices"
	"strings"
	"syscall"

	"github.com/spf13/cobra"

	"github.com/moldau/moldau/broker/config"
	"github.com/moldau/moldau/cmd/internal/cli/start"
	"github.com/moldau/moldau/cmd/internal/node/container"
	"github.com/moldau/moldau/internal/client/clikit"
	"github.com/moldau/moldau/internal/service"
)

// Command returns the container command.
func Command(a *clikit.App, services []service.Definition) *cobra.Command {
	c := &cobra.Command{
		Use: "container", Short: "Run the node or the service that environment variables describe", Args: cobra.NoArgs,
		Long: `Run the node or the service that environment variables describe. This is the default
command of the container image.

If SCHEMA_REGISTRY_*, CONNECT_*, KSQL_* or KAFKA_REST_* variables configure a service, and no
variables configure a node, it runs that service with --env. Otherwise it runs 'moldau start --env'.`,
	}
	file := c.Flags().String("config", "", "properties file that the variables override")
	c.RunE = func(*cobra.Command, []string) error {
		def, err := role(services)
		if err != nil {
			return err
		}
		if a.SecurityFlagGiven() != "" || a.ContextFlagGiven() || c.Flags().Changed("brokers") {
			return clikit.Usagef("moldau container does not use connection flags: set environment variables")
		}
		return run(def, *file)
	}
	c.AddCommand(configureCommand(services), curlCommand(a))
	return c
}

// role returns the service to run, or nil for a node.
func role(services []service.Definition) (*service.Definition, error) {
	if _, err := os.Stat(container.MountedFile); err == nil {
		return nil, nil
	}
	return container.Role(services, os.Environ())
}

// run replaces this process, so that the node or the service receives the container's signals.
func run(def *service.Definition, file string) error {
	line := []string{"moldau", "start"}
	if def != nil {
		line = append([]string{"moldau", def.Name}, strings.Fields(def.Subcommand)...)
	}
	line = append(line, "--env")
	if file != "" {
		line = append(line, "--config", file)
	}
	program, err := os.Executable()
	if err != nil {
		return err
	}
	return fmt.Errorf("run %s: %w", program, syscall.Exec(program, line, os.Environ()))
}

// configureCommand writes the file that start scripts pass to kafka-storage.
func configureCommand(services []service.Definition) *cobra.Command {
	return &cobra.Command{
		Use: "configure FILE", Short: "Write the properties of a node to a file; do nothing for a service", Args: cobra.ExactArgs(1),
		RunE: func(_ *cobra.Command, args []string) error {
			if def, err := role(services); def != nil || err != nil {
				return err
			}
			properties, err := start.EnvProperties()
			if err != nil {
				return err
			}
			return os.WriteFile(args[0], []byte(formatProperties(properties)), 0o600)
		},
	}
}

// formatProperties returns a properties file with the last value of each property.
func formatProperties(properties []config.Property) string {
	last := map[string]string{}
	for _, p := range properties {
		last[p.Name] = p.Value
	}
	escape := strings.NewReplacer(`\`, `\\`, "\n", `\n`, "\r", `\r`)
	var text strings.Builder
	for _, name := range slices.Sorted(maps.Keys(last)) {
		fmt.Fprintf(&text, "%s=%s\n", escape.Replace(name), escape.Replace(last[name]))
	}
	return text.String()
}
