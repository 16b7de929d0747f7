package cutover

import (
	"fmt"
	"testing"

	"github.com/moldau/moldau/internal/client/mirroring"
	"github.com/moldau/moldau/internal/protocol/mirrorapi"
)

func TestGroupsWithMembers(t *testing.T) {
	plans := []*plan{
		{ReversedTopic: ReversedTopic{Topic: "truncated"}, cuts: []int64{100}, rewinds: []mirrorapi.Rewind{{Offset: 100}}},
		{ReversedTopic: ReversedTopic{Topic: "whole"}, cuts: []int64{100}},
		{ReversedTopic: ReversedTopic{Topic: "recreated", Recreated: "it is compacted"}, cuts: []int64{100}},
	}
	for name, c := range map[string]struct {
		topic         string
		at            int64
		active, share bool
		want          string
	}{
		"beyond the cut":                 {"truncated", 101, true, false, "[g] [g]"},
		"at the cut":                     {"truncated", 100, true, false, "[g] []"},
		"without members":                {"truncated", 101, false, false, "[] []"},
		"beyond a log that lost its end": {"whole", 101, true, false, "[g] [g]"},
		"a share group before the cut":   {"truncated", 90, true, true, "[g] [g]"},
		"a share group in a whole log":   {"whole", 90, true, true, "[g] []"},
		"a recreated topic":              {"recreated", 101, true, false, "[] []"},
		"another topic":                  {"other", 101, true, false, "[] []"},
	} {
		g := mirroring.Group{Name: "g", Active: c.active, Share: c.share}
		g.Offsets.AddOffset(c.topic, 0, c.at, 0)
		if got := fmt.Sprint(groupsWithMembers([]mirroring.Group{g}, plans)); got != c.want {
			t.Errorf("%s: got %s, want %s", name, got, c.want)
		}
	}
}
