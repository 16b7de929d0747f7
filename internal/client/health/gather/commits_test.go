package gather

import (
	"context"
	"testing"
	"testing/synctest"
	"time"

	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/moldau/moldau/clock/sysclock"
	"github.com/moldau/moldau/internal/client/admin"
)

// controller responds to DescribeQuorum. Its log ends at offset 10.
type controller func() (epoch int32, highWatermark int64)

func (c controller) Request(_ context.Context, req kmsg.Request) (kmsg.Response, error) {
	if req.Key() == kmsg.ApiVersions.Int16() {
		keys := []kmsg.ApiVersionsResponseApiKey{{ApiKey: kmsg.DescribeQuorum.Int16()}}
		return &kmsg.ApiVersionsResponse{ApiKeys: keys}, nil
	}
	p := kmsg.DescribeQuorumResponseTopicPartition{LeaderID: 1}
	p.LeaderEpoch, p.HighWatermark = c()
	p.CurrentVoters = []kmsg.DescribeQuorumResponseTopicPartitionReplicaState{{ReplicaID: 1, LogEndOffset: 10}}
	topic := kmsg.DescribeQuorumResponseTopic{Partitions: []kmsg.DescribeQuorumResponseTopicPartition{p}}
	return &kmsg.DescribeQuorumResponse{Topics: []kmsg.DescribeQuorumResponseTopic{topic}}, nil
}

func TestOnlyPendingRecordsWithoutProgressAreStuck(t *testing.T) {
	for _, c := range []struct {
		name         string
		first, later int64 // the high watermark at the start, and after three seconds
		laterEpoch   int32
		stuck        bool
	}{
		{"idle", 10, 10, 0, false},
		{"slow", 5, 6, 0, false},
		{"replaced", 5, 5, 1, false},
		{"stuck", 5, 5, 0, true},
	} {
		synctest.Test(t, func(t *testing.T) {
			began := time.Now()
			g := &gatherer{Config: Config{Clock: sysclock.New(), Timeout: time.Second}, admin: &admin.Client{}}
			g.entry = controller(func() (int32, int64) {
				if time.Since(began) < 3*time.Second {
					return 0, c.first
				}
				return c.laterEpoch, c.later
			})
			g.step(t.Context(), "the quorum", g.quorum)
			g.watchCommits(t.Context())
			if g.facts.CommitsStuck != c.stuck || g.facts.Quorum == nil {
				t.Errorf("%s: %+v", c.name, g.facts)
			}
		})
	}
}
