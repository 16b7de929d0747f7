package controller

import (
	"fmt"
	"slices"
	"testing"

	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/moldau/moldau/broker/kafka"
	"github.com/moldau/moldau/internal/protocol/stateapi"
)

func stateTopic(name string, partitions int32) kmsg.CreateTopicsRequestTopic {
	topic := requestedTopic(name, partitions, 1)
	stateapi.Declare(&topic)
	return topic
}

func TestDeletedStateTopicIsNotCreatedAgain(t *testing.T) {
	f := newFixture(t)
	f.create(kafka.ErrNone, stateTopic("new", 1))
	f.create(kafka.ErrNone, requestedTopic("old", 1, 1))
	d := f.Handle(f.now, &kmsg.CreateTopicsRequest{Version: 7, Topics: []kmsg.CreateTopicsRequestTopic{stateTopic("old", 0)}})
	if code := kafka.ErrorCode(d.Reply.(*kmsg.CreateTopicsResponse).Topics[0].ErrorCode); code != kafka.ErrTopicAlreadyExists || len(d.Records) != 1 {
		t.Fatalf("the declaration of an existing topic returned %s, and wrote %d records", code, len(d.Records))
	}
	for _, name := range []string{"new", "old"} {
		f.deleteTopic(name)
		f.create(kafka.ErrUnknownTopicOrPartition, stateTopic(name, 1))
		f.create(kafka.ErrNone, requestedTopic(name, 1, 1))
		f.create(kafka.ErrTopicAlreadyExists, stateTopic(name, 1))
	}
	f.create(kafka.ErrInvalidPartitions, stateTopic("rejected", 0))
	f.create(kafka.ErrNone, stateTopic("rejected", 1))
}

func TestDeletedStateTopicsAreLimited(t *testing.T) {
	f := newFixture(t)
	f.create(kafka.ErrNone, stateTopic("used", 1))
	for i := range deletedStateTopicsMax + 2 {
		f.create(kafka.ErrNone, stateTopic(fmt.Sprint("t", i), 1))
		f.deleteTopic(fmt.Sprint("t", i))
	}
	if n := len(slices.Collect(f.Image().Entries(stateapi.EntryPrefix))); n != deletedStateTopicsMax+1 {
		t.Errorf("the metadata has %d entries", n)
	}
	f.deleteTopic("used")
	f.create(kafka.ErrUnknownTopicOrPartition, stateTopic("used", 1))
}
