package main

import (
	"testing"

	"github.com/moldau/moldau/linearizability"
	"github.com/moldau/moldau/sim/internal/replay"
)

func TestShrinkingKeepsWhatProgressNeeds(t *testing.T) {
	for _, c := range []struct {
		checker, anomaly string
		nodes, clients   int
	}{
		{"log-order", "lost", 3, 2},
		{livenessChecker, "left-behind", 0, 2},
		{livenessChecker, "unavailable", 0, 0},
	} {
		f := removableParts(linearizability.Verdict{Checker: c.checker, Anomaly: c.anomaly}, replay.Record{Nodes: 3, Clients: []string{"c1", "c2"}})
		if f.Nodes != c.nodes || len(f.Record.Clients) != c.clients {
			t.Errorf("%s: %d nodes and the clients %v may be removed, want %d nodes and %d clients", c.anomaly, f.Nodes, f.Record.Clients, c.nodes, c.clients)
		}
	}
}
