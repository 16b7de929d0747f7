package group

import (
	"bytes"
	"testing"

	"github.com/moldau/moldau/internal/client/admin"
	"github.com/moldau/moldau/internal/client/clikit"
)

// The log end offset and the lag of a partition without a leader are unknown. Showing 0 would
// suggest that the group has caught up.
func TestGroupOfAPartitionWithoutALeader(t *testing.T) {
	g := admin.Group{Group: "g", State: "Empty", Offsets: []admin.GroupOffset{
		{Topic: "t", Partition: 0, CommittedOffset: new(int64(1))},
		{Topic: "t", Partition: 1, CommittedOffset: new(int64(1)), LogEndOffset: new(int64(3)), Lag: new(int64(2))},
	}}
	var out bytes.Buffer
	if err := printGroups(&clikit.App{Out: &out}, []admin.Group{g}); err != nil {
		t.Fatal(err)
	}
	want := `group g  state Empty  protocol -  coordinator 0  members 0  lag -
TOPIC  PARTITION  CURRENT-OFFSET  LOG-END-OFFSET  LAG  MEMBER-ID  CLIENT-ID
t      0          1               -               -    -          -
t      1          1               3               2    -          -
`
	if out.String() != want {
		t.Errorf("got\n%swant\n%s", out.String(), want)
	}
}
