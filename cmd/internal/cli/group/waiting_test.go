package group

import (
	"bytes"
	"testing"

	"github.com/moldau/moldau/internal/client/admin"
	"github.com/moldau/moldau/internal/client/clikit"
	"github.com/moldau/moldau/internal/protocol/shareapi"
)

func TestPrintWaiting(t *testing.T) {
	full := &shareapi.Order{
		Waiting: 10, WaitingMax: 10, Limit: shareapi.LimitWaiting, StalledMs: 61_200,
		Blockers: []shareapi.Blocker{
			{Offset: 4, State: "acquired", Member: "m", Deliveries: 2, Waiting: 7, Key: []byte("a\x1b\xffž")},
			{Offset: 9, State: "delayed", Deliveries: 1, Waiting: 1},
		},
	}
	in := func(order *shareapi.Order) []admin.GroupOffset {
		return []admin.GroupOffset{{Topic: "t", InFlight: &shareapi.InFlight{Order: order}}}
	}
	groups := []admin.Group{
		{
			Group: "full", Type: "share", Members: []admin.Member{{MemberID: "m", ClientID: "c"}},
			Offsets: append(in(full), admin.GroupOffset{Topic: "t", Partition: 1}),
		},
		{Group: "free", Type: "share", Offsets: in(&shareapi.Order{})},
		{Group: "unordered", Type: "share", Offsets: in(nil)},
		{Group: "classic", Type: "classic"},
	}
	var out bytes.Buffer
	if err := printWaiting(&clikit.App{Out: &out}, groups); err != nil {
		t.Fatal(err)
	}
	want := `group full  state   protocol -  coordinator 0  members 1  lag -
TOPIC  PARTITION  OFFSET  STATE     DELIVERIES  WAITING  CLIENT-ID  MEMBER-ID  KEY
t      0          4       acquired  2           7        c          m          "a\x1b\xffž"
t      0          9       delayed   1           1        -          -          -
t-0 has 2 waiting records for other keys
t-0 has admitted no new record for 1m1s, because it has reached moldau.share.order.waiting.max (10)
t-1 is unknown, because its leader has not reported its records

group free  state   protocol -  coordinator 0  members 0  lag -
no record waits for its key

group unordered  state   protocol -  coordinator 0  members 0  lag -
no record waits: the group does not have moldau.share.order=key, or no member is fetching

group classic  state   protocol -  coordinator 0  members 0  lag -
only the records of a share group can wait for their keys
`
	if out.String() != want {
		t.Errorf("got\n%swant\n%s", out.String(), want)
	}
}
