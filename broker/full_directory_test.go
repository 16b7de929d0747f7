package broker_test

import (
	"slices"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/moldau/moldau/broker/kafka"
	"github.com/moldau/moldau/broker/storage/batch"
	"github.com/moldau/moldau/disk/faultfs"
	"github.com/moldau/moldau/disk/vfs"
)

// TestFullDirectoryFailsOldRequestsWhole uses a disk on which only one of two partitions lacks space.
func TestFullDirectoryFailsOldRequestsWhole(t *testing.T) {
	withHalfBroken(t, func(c *halfBroken) {
		c.create("t", []int32{c.a})
		c.create("u", []int32{c.a})
		cl := c.nodes[c.a].client()
		defer cl.conn.Close()
		check := func(version int16, want ...kafka.ErrorCode) {
			c.t.Helper()
			req := &kmsg.ProduceRequest{Version: version, Acks: -1, TimeoutMillis: 10_000}
			for _, topic := range []string{"t", "u"} {
				list := []kmsg.ProduceRequestTopicPartition{{Records: records(c.t, batch.CodecNone, "x")}}
				req.Topics = append(req.Topics, kmsg.ProduceRequestTopic{Topic: topic, Partitions: list})
			}
			var got []kafka.ErrorCode
			for _, topic := range cl.roundTrip(req).(*kmsg.ProduceResponse).Topics {
				got = append(got, kafka.ErrorCode(topic.Partitions[0].ErrorCode))
			}
			if !slices.Equal(got, want) {
				c.t.Fatalf("version %d returned %v, want %v", version, got, want)
			}
		}
		full := faultfs.Rule{Ops: []faultfs.Op{faultfs.OpWrite}, Pattern: "*/t-0/*", Err: vfs.ErrNoSpace}
		free := c.hosts[c.a].disk.Add(full)
		check(8, kafka.ErrKafkaStorageError, kafka.ErrNone)
		check(7, kafka.ErrKafkaStorageError, kafka.ErrKafkaStorageError)
		free()
		check(7, kafka.ErrKafkaStorageError, kafka.ErrKafkaStorageError)
		pass(7 * time.Second)
		check(7, kafka.ErrNone, kafka.ErrNone)
	})
}
