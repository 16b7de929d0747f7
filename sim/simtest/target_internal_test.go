package simtest

import (
	"testing"

	"github.com/twmb/franz-go/pkg/kmsg"
)

// A consumer that only prefetches, commits and leaves has not taken part in a rebalance.
func TestOnlyMembersExperienceAStorm(t *testing.T) {
	for request, want := range map[kmsg.Request]bool{
		&kmsg.JoinGroupRequest{}: true, &kmsg.ConsumerGroupHeartbeatRequest{MemberEpoch: 2}: true,
		&kmsg.FetchRequest{}: false, &kmsg.OffsetCommitRequest{}: false,
		&kmsg.ConsumerGroupHeartbeatRequest{MemberEpoch: -1}: false, nil: false,
	} {
		if got := (&incident{name: RebalanceStorm}).affects(request); got != want {
			t.Errorf("%+v: got %t", request, got)
		}
	}
}
