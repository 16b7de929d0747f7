package group

import (
	"math"
	"testing"

	"github.com/twmb/franz-go/pkg/kmsg"
)

// The sum of the commit time and the retention time must not overflow.
func TestLongestRetentionOfACommit(t *testing.T) {
	w := newTxnWorld()
	w.send("c", &kmsg.OffsetCommitRequest{Version: 2, Group: "g", Generation: -1, RetentionTimeMillis: math.MaxInt64, Topics: []kmsg.OffsetCommitRequestTopic{{
		Topic: "t", Partitions: []kmsg.OffsetCommitRequestTopicPartition{{Partition: 1, Offset: 7}},
	}}})
	w.pass(2 * testConfig().OffsetsRetention)
	w.check(t, 7)
}
