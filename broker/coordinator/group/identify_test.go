package group

import (
	"testing"

	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/moldau/moldau/broker/partition/coord"
)

// TestOffsetsDoNotApplyToANewTopic recreates a topic while no coordinator is active.
func TestOffsetsDoNotApplyToANewTopic(t *testing.T) {
	fromKafka := func(w *txnWorld) {
		value := kmsg.OffsetCommitValue{Version: 3, Offset: 7, CommitTimestamp: w.t.Wall}
		w.log = append(w.log, coord.Record{Key: appendOffsetKey(nil, "g", "t", 1), Value: value.AppendTo(nil)})
		w.hw = int64(len(w.log))
	}
	reload := func(w *txnWorld) {
		w.load()
		w.pass(testConfig().OffsetsRetentionCheckInterval)
	}
	cases := map[string]func(t *testing.T, w *txnWorld){
		"own retention time": func(t *testing.T, w *txnWorld) {
			partitions := []kmsg.OffsetCommitRequestTopicPartition{{Partition: 1, Offset: 7}}
			w.send("c", &kmsg.OffsetCommitRequest{
				Version: 2, Group: "g", Generation: -1, RetentionTimeMillis: 1 << 40,
				Topics: []kmsg.OffsetCommitRequestTopic{{Topic: "t", Partitions: partitions}},
			})
			w.check(t, 7)
		},
		"stored without an ID": func(t *testing.T, w *txnWorld) {
			fromKafka(w)
			reload(w)
			w.check(t, 7)
		},
		"deleted before the first load": func(_ *testing.T, w *txnWorld) {
			fromKafka(w)
			delete(w.topics, "t")
			reload(w)
		},
	}
	for name, commit := range cases { //det:ok the cases are independent
		t.Run(name, func(t *testing.T) {
			w := newTxnWorld()
			commit(t, w)
			w.topics = topicTable{"t": {topicID(3), 8}}
			reload(w)
			if g := w.m().groups["g"]; g != nil {
				if c, applies := g.offset("t", topicID(3), 1); applies {
					t.Errorf("the offset %d applies to the new topic", c.offset)
				}
			}
		})
	}
}
