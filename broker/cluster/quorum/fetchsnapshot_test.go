package quorum

import (
	"testing"
	"testing/synctest"

	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/moldau/moldau/broker/kafka"
)

// TestFetchSnapshotValidation checks the error codes of FetchSnapshot. Only a valid request returns
// bytes, and no more than it allows.
func TestFetchSnapshotValidation(t *testing.T) {
	type request = kmsg.FetchSnapshotRequest
	synctest.Test(t, func(t *testing.T) {
		n := startCluster(t).nodes[1]
		if err := n.q.lastSnapshot(); err != nil {
			t.Fatal(err)
		}
		id, _ := n.q.cfg.Store.Snapshots.Latest()
		for _, c := range []struct {
			name   string
			change func(*request)
			want   kafka.ErrorCode
		}{
			{"valid", func(*request) {}, kafka.ErrNone},
			{"no cluster ID", func(r *request) { r.ClusterID = nil }, kafka.ErrNone},
			{"other cluster", func(r *request) { r.ClusterID = kmsg.StringPtr("other") }, kafka.ErrInconsistentClusterID},
			{"no partitions", func(r *request) { r.Topics[0].Partitions = nil }, kafka.ErrInvalidRequest},
			{"other topic", func(r *request) { r.Topics[0].Topic = "orders" }, kafka.ErrUnknownTopicOrPartition},
			{"other partition", func(r *request) { r.Topics[0].Partitions[0].Partition = 1 }, kafka.ErrUnknownTopicOrPartition},
			{"old epoch", func(r *request) { r.Topics[0].Partitions[0].CurrentLeaderEpoch-- }, kafka.ErrFencedLeaderEpoch},
			{"future epoch", func(r *request) { r.Topics[0].Partitions[0].CurrentLeaderEpoch++ }, kafka.ErrUnknownLeaderEpoch},
			{"negative position", func(r *request) { r.Topics[0].Partitions[0].Position = -1 }, kafka.ErrPositionOutOfRange},
		} {
			p := kmsg.FetchSnapshotRequestTopicPartition{CurrentLeaderEpoch: n.describe().LeaderEpoch}
			p.SnapshotID.EndOffset, p.SnapshotID.Epoch = id.EndOffset, id.Epoch
			req := &request{Version: 1, ClusterID: &n.id.ClusterID, MaxBytes: 10, Topics: []kmsg.FetchSnapshotRequestTopic{
				{Topic: kafka.MetadataTopicName, Partitions: []kmsg.FetchSnapshotRequestTopicPartition{p}},
			}}
			c.change(req)
			resp := n.call(req).(*kmsg.FetchSnapshotResponse)
			code, size, wantSize := resp.ErrorCode, 0, 0
			if code == 0 {
				code, size = resp.Topics[0].Partitions[0].ErrorCode, len(resp.Topics[0].Partitions[0].Bytes)
			}
			if c.want == kafka.ErrNone {
				wantSize = int(req.MaxBytes)
			}
			if kafka.ErrorCode(code) != c.want || size != wantSize {
				t.Errorf("%s: got %s and %d bytes, want %s and %d", c.name, kafka.ErrorCode(code).Name(), size, c.want.Name(), wantSize)
			}
		}
	})
}
