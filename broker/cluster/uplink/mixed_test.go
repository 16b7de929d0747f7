package uplink

import (
	"errors"
	"slices"
	"testing"

	"github.com/moldau/moldau/broker/kafka"
	"github.com/moldau/moldau/broker/metadata/metaimage"
	"github.com/moldau/moldau/broker/metadata/metaimage/published"
	"github.com/moldau/moldau/broker/metadata/metarecord"
	"github.com/moldau/moldau/broker/partition/replica"
	"github.com/moldau/moldau/broker/storage/batch"
)

func TestOnlyCommittedRecordsOfKafkaAreApplied(t *testing.T) {
	topic := func(offset int64, name string) []byte {
		records := []metarecord.Record{&metarecord.Topic{Name: name, TopicID: kafka.UUID{byte(offset + 1)}}}
		b, err := metarecord.EncodeBatch(metarecord.Batch{BaseOffset: offset, Epoch: 1, Records: records}, 0)
		if err != nil {
			t.Fatal(err)
		}
		return b
	}
	builder := batch.NewBuilder(batch.BuilderOptions{BaseOffset: 2, LeaderEpoch: 1})
	err := builder.Append(batch.NewRecord{Value: []byte{1, 99, 0, 0}}) // a record of type 99
	unknown, buildErr := builder.Build(nil)
	if err := errors.Join(err, buildErr); err != nil {
		t.Fatal(err)
	}
	u := &Uplink{cfg: Config{Holder: published.New(metaimage.New("cluster"))}}
	var tail uncommitted
	tail.add(slices.Concat(topic(0, kafka.OffsetsTopicName), topic(1, "second"), unknown, topic(3, "truncated")[:70]))
	if tail.next != 3 {
		t.Fatalf("the next fetch starts at %d", tail.next)
	}
	for _, highWatermark := range []int64{-1, 1, 2} {
		tail.highWatermark = highWatermark
		err := u.applyCommitted(&tail)
		if got := u.cfg.Holder.Load().NumTopics(); err != nil || int64(got) != max(highWatermark, 0) {
			t.Fatalf("at the high watermark %d: %d topics, %v", highWatermark, got, err)
		}
	}
	if !u.cfg.Holder.Load().TopicByName(kafka.OffsetsTopicName).KafkaHash {
		t.Error("the groups would have other coordinators than on Kafka's brokers")
	}
	tail.highWatermark = 3
	if err := u.applyCommitted(&tail); !errors.Is(err, metarecord.ErrTooNew) {
		t.Errorf("a committed record of an unknown type: %v", err)
	}
}

// A leader that took the error for a rejection would commit records without its successor.
func TestNewLeaderElectedIsNoRejection(t *testing.T) {
	if got := kraftResult(replica.ProposalResult{Code: kafka.ErrNewLeaderElected}); !got.Unanswered {
		t.Errorf("the result is %+v", got)
	}
	if got := kraftResult(replica.ProposalResult{Code: kafka.ErrIneligibleReplica}); got.Unanswered {
		t.Errorf("the result of a rejection is %+v", got)
	}
}
