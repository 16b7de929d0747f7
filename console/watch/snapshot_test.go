package watch

import (
	"slices"
	"testing"

	"github.com/twmb/franz-go/pkg/kadm"
)

// All users share one snapshot, so hiding a topic from one user must not modify it.
func TestGroupWithinTopics(t *testing.T) {
	g := &Group{Offsets: listOf(Offset{Topic: "orders", Lag: 1}, Offset{Topic: "salaries", Lag: 2})}
	part := g.Within(map[string]*Topic{"orders": {}})
	seen := slices.Collect(part.Offsets.All())
	if len(seen) != 1 || seen[0].Topic != "orders" || part.Lag != 1 || !part.Partial {
		t.Errorf("a user who may describe orders sees %v", seen)
	}
	all := slices.Collect(g.Offsets.All())
	if len(all) != 2 || all[1].Topic != "salaries" {
		t.Errorf("the shared group has %v", all)
	}
}

func TestSharedVolumeCountsOnce(t *testing.T) {
	for name, c := range map[string]struct{ first, second, total, free int64 }{
		"one volume":      {400, 400, 1000, 400},
		"two volumes":     {400, 401, 2000, 801},
		"two new volumes": {950, 950, 2000, 1900},
	} {
		w := New(nil, nil, nil, nil, 0)
		w.sizes.Dirs = kadm.DescribedAllLogDirs{1: {
			"/a": {Dir: "/a", TotalBytes: 1000, UsableBytes: c.first},
			"/b": {Dir: "/b", TotalBytes: 1000, UsableBytes: c.second},
		}}
		w.members = []Node{{ID: 1}}
		n := w.nodes(&Picture{})[0]
		if n.Total != c.total || n.Free != c.free {
			t.Errorf("%s: %d of %d bytes are free, want %d of %d", name, n.Free, n.Total, c.free, c.total)
		}
	}
}
