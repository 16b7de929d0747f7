package broker

import (
	"testing"

	"github.com/moldau/moldau/internal/client/admin"
)

func TestPlanDisks(t *testing.T) {
	dirs := []admin.LogDir{
		{Broker: 1, Path: "/a", Replicas: []admin.DirReplica{{Topic: "t", Bytes: 300}, {Topic: "t", Partition: 1, Bytes: 400}}},
		{Broker: 1, Path: "/b", TotalBytes: 1000, UsableBytes: 500},
		{Broker: 1, Path: "/c", TotalBytes: 1000, UsableBytes: 400},
		{Broker: 1, Path: "/d", TotalBytes: 9000, UsableBytes: 9000, Cordoned: true},
	}
	if plan, err := planDisks(dirs, []string{"/a"}); err != nil || plan[0].Partition != 1 || plan[0].Dirs[1] != "/b" || plan[1].Dirs[1] != "/c" {
		t.Errorf("got %+v, %v", plan, err)
	}
	for _, drained := range [][]string{{"/a", "/c"}, {"/a", "/b", "/c"}, {"/absent"}} {
		if plan, err := planDisks(dirs, drained); err == nil {
			t.Errorf("%v: got %+v, want an error", drained, plan)
		}
	}
}
