package group

import (
	"fmt"
	"testing"

	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/moldau/moldau/broker/coordinator/group/internal/classic"
	"github.com/moldau/moldau/broker/kafka"
	"github.com/moldau/moldau/broker/partition/coord"
)

// TestMemberBytesAreBounded checks that member metadata is limited across all groups and is
// released when the members leave. An existing member can always rejoin.
func TestMemberBytesAreBounded(t *testing.T) {
	m, _ := New(DefaultConfig())
	join := func(group, member string, bytes int) kafka.ErrorCode {
		r := kmsg.NewPtrJoinGroupRequest()
		r.Version, r.Group, r.MemberID, r.ProtocolType = 3, group, member, "consumer"
		r.SessionTimeoutMillis, r.RebalanceTimeoutMillis = 10_000, 10_000
		r.Protocols = []kmsg.JoinGroupRequestProtocol{{Name: "range", Metadata: make([]byte, bytes)}}
		out := m.Handle(coord.Times{}, topicTable{}, coord.Request{Body: r, ClientID: "c", Random: kafka.UUID{byte(m.classic.MemberBytes), byte(m.classic.MemberBytes >> 8), byte(m.classic.MemberBytes >> 16)}})
		for _, a := range append(out.Replies, out.Immediate...) {
			if code := kafka.ErrorCode(a.Response.(*kmsg.JoinGroupResponse).ErrorCode); code == kafka.ErrGroupMaxSizeReached {
				return code
			}
		}
		return kafka.ErrNone // the join is waiting for other members, or it replaced a waiting join
	}
	const one = classic.MemberBytesMax / 4
	joined := 0
	for ; join(fmt.Sprintf("g%d", joined), "", one) == kafka.ErrNone; joined++ {
		if joined > 4 {
			t.Fatal("no limit was enforced")
		}
	}
	if joined != 3 {
		t.Errorf("%d members joined, each with a name and a quarter of the byte limit", joined)
	}
	if code := join("new", "", one); code != kafka.ErrGroupMaxSizeReached {
		t.Errorf("one more: %v", code)
	}
	id := classicGroup(m, "g0").MemberIDs()[0]
	if code := join("g0", id, one); code != kafka.ErrNone {
		t.Errorf("a member joins again: %v", code)
	}
	if code := join("g0", id, 2*one); code != kafka.ErrGroupMaxSizeReached || len(classicGroup(m, "g0").MemberIDs()) != 0 {
		t.Errorf("a member doubled its metadata: got %v, and %d members remain in its group", code, len(classicGroup(m, "g0").MemberIDs()))
	}
	for i := range joined {
		id := fmt.Sprintf("g%d", i)
		members := classicGroup(m, id).MemberIDs()
		if len(members) == 0 {
			continue
		}
		r := kmsg.NewPtrLeaveGroupRequest()
		r.Version, r.Group, r.MemberID = 2, id, members[0]
		m.Handle(coord.Times{}, topicTable{}, coord.Request{Body: r})
	}
	if m.classic.MemberBytes != 0 {
		t.Errorf("%d bytes are counted although there are no members", m.classic.MemberBytes)
	}
}

// TestLoadedMemberBytes checks that only the last record of a group is counted after a load.
func TestLoadedMemberBytes(t *testing.T) {
	m, _ := New(DefaultConfig())
	rec, want := classicRecord(make([]byte, 100)), len("i")+len("range")+100
	for i := range int64(3) {
		if err := m.Replay(rec, i); err != nil {
			t.Fatal(err)
		}
	}
	if m.classic.MemberBytes != want {
		t.Errorf("%d bytes are counted, but the member has %d", m.classic.MemberBytes, want)
	}
	if err := m.Replay(coord.Record{Key: rec.Key}, 3); err != nil || m.classic.MemberBytes != 0 {
		t.Errorf("%d bytes are counted for a deleted group, %v", m.classic.MemberBytes, err)
	}
}
