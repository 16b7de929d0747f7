package monitoring

import (
	"errors"
	"fmt"
	"io/fs"
	"maps"
	"os"
	"path/filepath"
	"slices"

	"github.com/spf13/cobra"

	"github.com/moldau/moldau/deploy/monitoring"
	"github.com/moldau/moldau/internal/clikit"
)

// Command returns the monitoring command.
func Command(a *clikit.App) *cobra.Command {
	force := false
	export := &cobra.Command{
		Use: "export DIR", Short: "Write Grafana dashboards, Prometheus alert rules and a scrape configuration to a directory", Args: cobra.ExactArgs(1),
		RunE: func(_ *cobra.Command, args []string) error {
			files, err := monitoring.Files()
			if err != nil {
				return err
			}
			for _, name := range slices.Sorted(maps.Keys(files)) {
				path := filepath.Join(args[0], filepath.FromSlash(name))
				if _, err := os.Stat(path); !force && !errors.Is(err, fs.ErrNotExist) {
					return fmt.Errorf("%s already exists: use --force to overwrite it", path)
				}
				if err := os.MkdirAll(filepath.Dir(path), 0o755); err != nil {
					return err
				}
				if err := os.WriteFile(path, files[name], 0o644); err != nil {
					return err
				}
				a.Printlnf("%s", path)
			}
			return nil
		},
	}
	export.Flags().BoolVar(&force, "force", false, "overwrite existing files")
	return clikit.Parent("monitoring", "Export Grafana dashboards and Prometheus configuration", export)
}
