package framework

import (
	"fmt"
	"strings"
	"testing"

	"github.com/moldau/moldau/internal/testkit/node"
)

// StartMoldau starts a cluster with the binary of this source tree.
func StartMoldau(t testing.TB, config Config) Cluster {
	t.Helper()
	return start(t, config, launchMoldau)
}

type moldauProcess struct{ *node.Node }

func launchMoldau(c *cluster, n Node) process {
	c.t.Helper()
	flags := append(node.SetFlags(c.properties(n)...), "--node-id", fmt.Sprint(n.ID))
	if n.ID > 1 {
		flags = append(flags, "--roles", "broker", "--join", c.controller)
	}
	return moldauProcess{node.Start(c.t, node.Options{Data: strings.Join(n.LogDirs, ","), Listens: true, Flags: flags})}
}

// awaitReady returns immediately, because node.Start has waited for the ready line.
func (moldauProcess) awaitReady() error { return nil }
