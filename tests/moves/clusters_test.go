package moves

import (
	"os/exec"
	"strings"
	"testing"

	"github.com/moldau/moldau/internal/testkit/node"
	"github.com/moldau/moldau/tests/framework"
)

// cluster runs commands against brokers that have two log directories each.
type cluster struct {
	framework.Cluster
	t    testing.TB
	seed string
}

func newCluster(t testing.TB, start framework.Starter) *cluster {
	nodes := start(t, framework.Config{LogDirs: 2})
	return &cluster{Cluster: nodes, t: t, seed: nodes.Address()}
}

func (c *cluster) command(args ...string) *exec.Cmd {
	return exec.CommandContext(c.t.Context(), node.Binary(c.t), append(args, "-b", c.seed, "--timeout", "60s")...)
}

// moldau runs a command that must succeed and print want.
func (c *cluster) moldau(want string, args ...string) string {
	c.t.Helper()
	out, err := c.command(args...).CombinedOutput()
	if err != nil || !strings.Contains(string(out), want) {
		c.t.Fatalf("moldau %s: %v, want %q in:\n%s", strings.Join(args, " "), err, want, out)
	}
	return string(out)
}
