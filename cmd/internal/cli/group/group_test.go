package group

import (
	"bytes"
	"testing"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kerr"

	"github.com/moldau/moldau/internal/admin"
	"github.com/moldau/moldau/internal/clikit"
)

// The log end offset and the lag of a partition without a leader are unknown. Showing 0 would
// suggest that the group has caught up.
func TestGroupOfAPartitionWithoutALeader(t *testing.T) {
	at := func(p int32, n int64) kadm.Offset { return kadm.Offset{Topic: "t", Partition: p, At: n} }
	l := kadm.DescribedGroupLag{Group: "g", State: "Empty", Lag: kadm.GroupLag{"t": {
		0: {Topic: "t", Partition: 0, Commit: at(0, 1), End: kadm.ListedOffset{Err: kerr.LeaderNotAvailable}, Lag: -1, Err: kerr.LeaderNotAvailable},
		1: {Topic: "t", Partition: 1, Commit: at(1, 1), End: kadm.ListedOffset{Offset: 3}, Lag: 2},
	}}}
	var out bytes.Buffer
	if err := printGroups(&clikit.App{Out: &out}, []admin.Group{admin.NewGroup(l)}); err != nil {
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
