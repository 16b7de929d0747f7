package monitoring

import (
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/spf13/cobra"

	"github.com/moldau/moldau/cmd/internal/cli/clitest"
	"github.com/moldau/moldau/internal/client/clikit"
	"github.com/moldau/moldau/internal/testkit/ports"
)

// Release 0.4.0 needed no cluster for an export, so scripts run it while their cluster is down.
func TestExportWithoutTheCluster(t *testing.T) {
	for _, selection := range []string{"--brokers=" + ports.Address(t), "--context=unknown"} {
		dir := t.TempDir()
		export := func(want string, args ...string) {
			t.Helper()
			out := clitest.Run(func(a *clikit.App) *cobra.Command {
				c := Command(a)
				a.Setup(c)
				return c
			}, map[string]string{"MOLDAU_CONTEXTS_FILE": filepath.Join(dir, "contexts.json")}, "", append([]string{"export", dir, selection}, args...)...)
			if !strings.Contains(out, want) || !strings.Contains(out, "alerts.yml") || strings.Contains(out, "\nexit ") {
				t.Errorf("%s: want a complete export with %q:\n%s", selection, want, out)
			}
		}
		export("gets the default addresses")

		const targets = "# the cluster's targets\n"
		path := filepath.Join(dir, "prometheus", "prometheus.yml")
		if err := os.WriteFile(path, []byte(targets), 0o644); err != nil {
			t.Fatal(err)
		}
		export("stays as it is", "--force")
		if text, err := os.ReadFile(path); string(text) != targets {
			t.Errorf("the export has replaced the targets with %q: %v", text, err)
		}
	}
}
