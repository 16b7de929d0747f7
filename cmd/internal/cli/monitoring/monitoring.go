package monitoring

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"io/fs"
	"maps"
	"os"
	"path/filepath"
	"slices"

	"github.com/spf13/cobra"

	"github.com/moldau/moldau/internal/client/admin"
	"github.com/moldau/moldau/internal/client/clikit"
	"github.com/moldau/moldau/internal/client/health/scrape"
)

// caFile is the name of the certificate authority's file, beside prometheus.yml.
const caFile = "ca.pem"

// options holds the flags of the export command.
type options struct {
	force, local bool
	user, name   string
}

// Command returns the monitoring command.
func Command(a *clikit.App) *cobra.Command {
	var o options
	export := &cobra.Command{
		Use: "export DIR", Short: "Write Grafana dashboards, Prometheus alert rules and a scrape configuration to a directory", Args: cobra.ExactArgs(1),
		Long: `Write Grafana dashboards, Prometheus alert rules and a scrape configuration to a directory.

With --brokers or a context, the configuration lists the nodes and services of that cluster,
with their schemes and authentication. That requires the Describe permission on the cluster.
The command copies the certificate authority, but no secrets. It names the files that you
must add. Without a cluster, the configuration lists the default addresses on this host.
If the cluster cannot be described, the command warns, and keeps an existing configuration.`,
		Example: "  moldau monitoring export monitoring\n" +
			"  moldau monitoring export monitoring --context prod --name prod --force",
		RunE: func(_ *cobra.Command, args []string) error { return o.export(a, args[0]) },
	}
	export.Flags().BoolVar(&o.force, "force", false, "overwrite existing files")
	export.Flags().BoolVar(&o.local, "local", false, "list the default addresses on this host, even if a cluster is selected")
	export.Flags().StringVar(&o.user, "scrape-user", "prometheus", "user for the services that require a password from a scrape")
	export.Flags().StringVar(&o.name, "name", "", "value of the label cluster (default: the cluster's ID)")
	return clikit.Parent("monitoring", "Export Grafana dashboards and Prometheus configuration", export)
}

func (o *options) export(a *clikit.App, dir string) error {
	config, ca, unknown := o.config(a)
	if errors.Is(unknown, context.Canceled) {
		return unknown
	}
	if unknown != nil { // the dashboards and the rules need no cluster, and scripts rely on that
		config = scrape.Local()
	}
	config.Cluster = cmp.Or(o.name, config.Cluster)
	files, err := Files(config)
	if err != nil {
		return err
	}
	switch path := filepath.Join(dir, filepath.FromSlash(configFile)); {
	case unknown == nil:
	case o.force && exists(path): // the default addresses would end the monitoring of the cluster
		delete(files, configFile)
		fmt.Fprintf(a.Err, "warning: %s stays as it is, because the cluster's addresses are unknown: %v\n", path, unknown)
	default:
		fmt.Fprintf(a.Err, "warning: %s gets the default addresses on this host, because the cluster's are unknown: %v\n", path, unknown)
	}
	if ca != nil {
		files["prometheus/"+caFile] = ca
	}
	if err := o.write(a, dir, files); err != nil {
		return err
	}
	for _, t := range config.Targets {
		if t.Note != "" && !t.Optional {
			fmt.Fprintf(a.Err, "warning: check the target %s: %s\n", clikit.Printable(t.Address), clikit.Printable(t.Note))
		}
	}
	needed := config.Secrets()
	if config.CAFile != "" {
		needed = append(needed, scrape.Secret{File: caFile, Content: "the certificates of the truststore in PEM format"})
	}
	for _, s := range needed {
		if path := filepath.Join(dir, "prometheus", s.File); !exists(path) {
			fmt.Fprintf(a.Err, "create %s with %s\n", path, s.Content)
		}
	}
	return nil
}

// config returns the scrape configuration, and the content of its CA file if that is known.
func (o *options) config(a *clikit.App) (config scrape.Config, ca []byte, err error) {
	if o.local {
		return scrape.Local(), nil, nil
	}
	if selected, err := a.SelectsCluster(); err != nil || !selected {
		return scrape.Local(), nil, err
	}
	var c cluster
	err = a.WithAdmin(func(ctx context.Context, client *admin.Client) (err error) {
		c, err = describe(ctx, client, admin.BrokerTimeout(a.Timeout))
		return err
	})
	if err != nil {
		return config, nil, err
	}
	config = scrape.Config{Targets: c.targets(), User: o.user, Comment: "Scrapes the cluster " + c.id + ". Run 'moldau monitoring export' again after you add or remove a node or a service."}
	config.Cluster = c.id
	for _, id := range c.withoutHTTP() {
		fmt.Fprintf(a.Err, "warning: node %d cannot be monitored: set moldau.http.listen\n", id)
	}
	if !slices.ContainsFunc(config.Targets, func(t scrape.Target) bool { return t.TLS }) {
		return config, nil, nil
	}
	ca, configured, err := a.Truststore()
	if configured {
		config.CAFile = caFile
	}
	return config, ca, err
}

// write writes all files, or none if it would have to overwrite one without --force.
func (o *options) write(a *clikit.App, dir string, files map[string][]byte) error {
	names := slices.Sorted(maps.Keys(files))
	for _, name := range names {
		if path := filepath.Join(dir, filepath.FromSlash(name)); !o.force && exists(path) {
			return fmt.Errorf("%s already exists: use --force to overwrite it", path)
		}
	}
	for _, name := range names {
		path := filepath.Join(dir, filepath.FromSlash(name))
		if err := os.MkdirAll(filepath.Dir(path), 0o755); err != nil {
			return err
		}
		if err := os.WriteFile(path, files[name], 0o644); err != nil {
			return err
		}
		a.Printlnf("%s", path)
	}
	return nil
}

func exists(path string) bool {
	_, err := os.Stat(path)
	return !errors.Is(err, fs.ErrNotExist)
}
