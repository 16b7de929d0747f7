package main

import (
	"slices"
	"strings"
	"testing"
	"time"
)

// A guarantee is checked over all scenarios that make it, and only with enough outages.
func TestResumed(t *testing.T) {
	all := func(n int, of time.Duration) []time.Duration { return slices.Repeat([]time.Duration{of}, n) }
	for _, c := range []struct {
		name    string
		outages map[string][]time.Duration
		lines   int
		late    bool
	}{
		{"few", map[string][]time.Duration{"leader-isolated": all(outagesMin-1, time.Minute)}, 0, false},
		{"soon", map[string][]time.Duration{"leader-isolated": all(60, time.Second), "rolling-kills": all(60, time.Second)}, 1, false},
		{"one in sixty is late", map[string][]time.Duration{"leader-isolated": append(all(118, time.Second), all(2, time.Minute)...)}, 1, true},
		{"nothing promised", map[string][]time.Duration{"cluster-grows": all(500, time.Minute)}, 0, false},
	} {
		y := newTally()
		y.outages = c.outages
		lines, late := y.resumed()
		if len(lines) != c.lines || late != c.late || late != strings.Contains(strings.Join(lines, " "), "LATE") {
			t.Errorf("%s: %q, late %t", c.name, lines, late)
		}
	}
}
