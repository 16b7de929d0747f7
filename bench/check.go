package main

import (
	"context"
	"errors"
	"fmt"
	"path/filepath"
	"slices"

	"github.com/moldau/moldau/bench/compare"
	"github.com/moldau/moldau/bench/load"
)

// The limits of a regression check, as ratios of the working tree to the baseline.
const (
	checkCPUMax = 1.15
	checkMBMin  = 0.8
)

// check compares the working tree with the baseline. It fails if a load misses a limit, or if the
// host is too busy for a result.
func (s *session) check(ctx context.Context) (failed error) {
	for _, n := range s.nodes {
		part := fmt.Sprint("check-", n)
		title := fmt.Sprintf("The working tree compared with %s on %d node(s)", s.baseline, n)
		failed = errors.Join(failed, s.loads(ctx, part, s.checkLoads(n), title, func() (c compare.Config, err error) {
			c, err = s.startBuilds(filepath.Join(s.data, part), n)
			c.Layout = compare.Layout{Ours: compare.MoldauDefault, Theirs: compare.Baseline}
			return c, err
		}))
	}
	return failed
}

// checkLoads returns the loads of a regression check. Followers do not decompress, so three nodes
// run only the uncompressed loads.
func (s *session) checkLoads(nodes int) []load.Scenario {
	loads := slices.DeleteFunc(slices.Clone(s.traffic), func(l load.Scenario) bool { return nodes > 1 && l.Codec != "" })
	for _, l := range s.options.cluster {
		if l.Kind == load.Consume && nodes == 1 {
			loads = append(loads, l.Scale(2))
		}
	}
	for i := range loads {
		if nodes > 1 {
			loads[i] = loads[i].Scale(clusterScale)
		}
		loads[i].CPUMax, loads[i].MBMin, loads[i].RSSMax, loads[i].DiskMax = checkCPUMax, checkMBMin, 0, 0
	}
	return loads
}
