package kubernetes

import (
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"testing"

	"github.com/moldau/moldau/internal/testkit/node"
)

// operatorManifests returns the manifests of the operator in dir, with an image of its binary. It
// builds that binary unless the environment variable names it.
func operatorManifests(t *testing.T, c *Cluster, dir, variable string) string {
	binary := os.Getenv(variable)
	if binary == "" {
		binary = filepath.Join(t.TempDir(), "operator")
		build := exec.CommandContext(t.Context(), "go", "build", "-ldflags=-w", "-o", binary, ".")
		build.Dir, build.Env = dir, append(os.Environ(), "CGO_ENABLED=0", "GOWORK=off")
		if out, err := build.CombinedOutput(); err != nil {
			t.Fatalf("%v: %v: %s", build.Args, err, out)
		}
	}
	install, err := filepath.Abs(dir + "/install")
	must(t, err)
	manifests, err := c.Run("", "kubectl", "kustomize", install)
	must(t, err)
	return strings.ReplaceAll(manifests, "moldau-operator:latest", c.Image(t, "moldau-operator", binary))
}

// installOperator installs or upgrades the operator. It stays installed, because it must remove its
// finalizers while the namespaces of the tests are deleted.
func installOperator(t *testing.T, c *Cluster, manifests string) {
	system := &Namespace{Cluster: c, Name: operatorNamespace, t: t}
	system.Apply(manifests)
	system.Kubectl("rollout", "status", "deployment/moldau-operator")
}

// TestOperator runs all tests of the operator, which is installed once for all namespaces. Each
// subtest also runs alone, as in -run TestOperator/listeners.
func TestOperator(t *testing.T) {
	t.Parallel()
	c := Start(t)
	current := operatorManifests(t, c, operatorDir, "MOLDAU_OPERATOR_BINARY")
	t.Cleanup(func() {
		if t.Failed() {
			t.Log((&Namespace{Cluster: c, Name: operatorNamespace, t: t}).Report())
		}
	})
	t.Run("upgrade", func(t *testing.T) {
		installOperator(t, c, operatorManifests(t, c, node.ReleasedSource(t, release)+"/deploy/operator", "MOLDAU_RELEASED_OPERATOR_BINARY"))
		operatorUpgrade(t, c, current)
	})
	installOperator(t, c, current)
	for name, run := range map[string]func(*testing.T, *Cluster){
		"scaling": operatorScaling, "guards": operatorGuards, "manual": operatorManual, "listeners": operatorListeners, "foreign": operatorKeepsForeignObjects,
		"evictions": operatorEvictions,
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			run(t, c)
		})
	}
}
