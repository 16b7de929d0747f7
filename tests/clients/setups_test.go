package clients

import (
	"testing"

	"github.com/moldau/moldau/internal/testkit/node"
)

// quickGroups disables the initial rebalance delay.
var quickGroups = []string{"--set", "group.initial.rebalance.delay.ms=0"}

// three starts three nodes with replication factor 3 and min.insync.replicas 2. It also returns one
// node to bootstrap from.
func three(t *testing.T) (*node.Cluster, *node.Node) {
	t.Helper()
	c := node.StartCluster(t, append([]string{"--set", "default.replication.factor=3", "--set", "min.insync.replicas=2"}, quickGroups...)...)
	return c, c.Node(1)
}

// everywhere runs a test against one node and against three. The test receives a bootstrap node and
// the number of nodes. It runs in parallel with other tests.
func everywhere(t *testing.T, test func(t *testing.T, n *node.Node, nodes int)) {
	t.Parallel()
	t.Run("one", func(t *testing.T) { test(t, node.Start(t, node.Options{Flags: quickGroups}), 1) })
	t.Run("three", func(t *testing.T) {
		_, n := three(t)
		test(t, n, node.Nodes)
	})
}
