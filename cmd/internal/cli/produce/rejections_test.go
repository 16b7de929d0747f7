package produce

import (
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"
)

// Several batches are in flight concurrently. The response to an abandoned batch is not applied to
// records that were sent later, regardless of the order of arrival.
func TestLateRejection(t *testing.T) {
	rejected := func(record int32) []byte {
		req := kmsg.NewPtrProduceRequest()
		req.Version = 9
		req.Topics = []kmsg.ProduceRequestTopic{{Topic: "t", Partitions: []kmsg.ProduceRequestTopicPartition{{}}}}
		resp := rejectAll(req, kerr.InvalidRecord)
		resp.Topics[0].Partitions[0].ErrorRecords = []kmsg.ProduceResponseTopicPartitionErrorRecord{{RelativeOffset: record}}
		const head = "\x00\x00\x00\x01\x00" // correlation id, no tags
		return resp.AppendTo([]byte(head))
	}
	r := newRejections()
	before := time.Now()
	r.reset()
	r.observe(before, 9, rejected(7))
	if got := r.firstOf(0); len(got.records) != 0 {
		t.Errorf("a late response marks %v as invalid", got.records)
	}
	r.observe(time.Now(), 9, rejected(3))
	if got := r.firstOf(0); len(got.records) != 1 || got.records[3] == "" {
		t.Errorf("blamed are %v, want record 3", got.records)
	}
}
