package rejections

import (
	"testing"

	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/moldau/moldau/broker/kafka"
)

func TestLinesParse(t *testing.T) {
	lines := Lines()
	if len(lines) < 100 {
		t.Fatalf("got %d cases, want at least 100", len(lines))
	}
	for _, line := range lines {
		if c, err := Parse(line); err != nil || c.Line() != line {
			t.Errorf("%q does not survive parsing: %v", line, err)
		}
	}
}

func TestAllows(t *testing.T) {
	c := Case{Codes: []kafka.ErrorCode{kafka.ErrUnknownMemberID, kafka.ErrFencedInstanceID}}
	for _, x := range []struct {
		top     kafka.ErrorCode
		members []kafka.ErrorCode
		want    bool
	}{
		{members: c.Codes, want: true},
		{members: []kafka.ErrorCode{kafka.ErrUnknownMemberID, kafka.ErrNotCoordinator}, want: true},
		{top: kafka.ErrNotCoordinator, want: true},
		{top: kafka.ErrUnknownMemberID},
		{members: []kafka.ErrorCode{kafka.ErrUnknownMemberID, kafka.ErrNone}},
		{members: c.Codes[:1]},
		{},
	} {
		resp := &kmsg.LeaveGroupResponse{ErrorCode: int16(x.top)}
		for _, code := range x.members {
			resp.Members = append(resp.Members, kmsg.LeaveGroupResponseMember{ErrorCode: int16(code)})
		}
		if got := c.Allows(CodesOf(resp)); got != x.want {
			t.Errorf("%s with the members %v: allowed is %t, want %t", x.top, x.members, got, x.want)
		}
	}
}
