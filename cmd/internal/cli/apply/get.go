package apply

import (
	"context"
	"fmt"
	"slices"
	"strings"

	"github.com/spf13/cobra"

	"github.com/moldau/moldau/cmd/internal/cli/moving"
	"github.com/moldau/moldau/internal/client/admin"
	"github.com/moldau/moldau/internal/client/clikit"
	"github.com/moldau/moldau/internal/client/declare"
	"github.com/moldau/moldau/internal/client/declare/manifest"
	"github.com/moldau/moldau/internal/client/declare/resource"
)

// GetCommand returns the get command.
func GetCommand(a *clikit.App) *cobra.Command {
	s, output := &services{app: a}, ""
	c := &cobra.Command{
		Use: "get KINDS [NAME]...", Short: "Export the state of a cluster as resources for apply",
		Long: `Export the state of a cluster as resources for "moldau apply".

KINDS is a comma-separated list of: ` + kindList() + `.
In a NAME, * matches any text. Secrets are exported as references to environment
variables. The topics of the brokers and the services are omitted.`,
		Example: `  moldau get all -o yaml > cluster.yaml
  moldau get topics,schemas 'orders*' -o yaml`,
		Args: cobra.MinimumNArgs(1),
	}
	c.Flags().StringVarP(&output, "output", "o", "", "yaml, json or table (default: the value of --format)")
	s.register(c)
	c.RunE = func(_ *cobra.Command, args []string) error {
		if output == "" {
			output = a.Format
		}
		if !slices.Contains([]string{"yaml", "json", "table"}, output) {
			return clikit.Usagef("invalid value %q for --output: must be yaml, json or table", output)
		}
		kinds, err := parseKinds(strings.Split(args[0], ","))
		if err != nil {
			return err
		}
		return moving.WithClient(a, func(ctx context.Context, client *admin.Client) error {
			resources, err := s.export(ctx, client, kinds, args[1:])
			if err != nil {
				return err
			}
			return printResources(a, output, resources)
		})
	}
	return c
}

func (s *services) export(ctx context.Context, client *admin.Client, kinds []declare.Kind, names []string) ([]resource.Resource, error) {
	target, err := s.target(client, kinds, slices.Contains(kinds, declare.Config))
	if err != nil {
		return nil, err
	}
	snapshot, err := declare.Export(ctx, target, restrict(declare.Scope{Kinds: kinds}, names))
	if err != nil {
		return nil, err
	}
	for _, kind := range kinds {
		switch reason := snapshot.Unsupported[kind]; {
		case reason == nil:
		case len(kinds) < len(declare.Kinds()):
			return nil, fmt.Errorf("cannot export %ss: %w", kind, reason)
		case kind == declare.Schema || kind == declare.Connector: // a cluster cannot have objects of the other unsupported kinds
			snapshot.Warnings = append(snapshot.Warnings, fmt.Sprintf("did not export %ss: %v", kind, reason))
		}
	}
	for _, warning := range snapshot.Warnings {
		moving.Notef(s.app, "warning: %s", clikit.Printable(warning))
	}
	if len(names) > 0 && len(snapshot.Resources) == 0 {
		return nil, fmt.Errorf("no object matches %s", strings.Join(names, " or "))
	}
	return snapshot.Resources, nil
}

func printResources(a *clikit.App, output string, resources []resource.Resource) error {
	switch output {
	case "yaml":
		return manifest.Write(a.Out, resources)
	case "json":
		return a.PrintJSON(manifest.List(resources))
	}
	var rows [][]string
	for _, r := range resources {
		rows = append(rows, []string{r.Spec.Kind(), r.Target()})
	}
	return a.Table([]string{"KIND", "NAME"}, rows)
}
