package api

import (
	"testing"

	"github.com/moldau/moldau/broker/kafka"
	"github.com/moldau/moldau/broker/metadata/metaimage"
	"github.com/moldau/moldau/broker/metadata/metarecord"
	"github.com/moldau/moldau/broker/partition/shard"
)

// A broker with several log directories opens a new replica after the controller has stored its
// directory. Until then, KAFKA_STORAGE_ERROR would report the failure of a healthy disk.
func TestReplicaWithoutDirectoryIsNoStorageError(t *testing.T) {
	id := kafka.UUID{1}
	img, _, err := metaimage.New("c").Apply([]metarecord.Record{
		&metarecord.Topic{Name: "t", TopicID: id},
		&metarecord.Partition{TopicID: id, Leader: 1, Replicas: []int32{1}, Directories: []kafka.UUID{kafka.DirUnassigned}},
	}, 0, 1)
	if err != nil {
		t.Fatal(err)
	}
	h := &Handler{cfg: Config{NodeID: 1, Manager: new(shard.Manager)}}
	if _, code := h.topicHandle(img.Topic(id), 0); code != kafka.ErrNotLeaderOrFollower {
		t.Errorf("got %v, want NOT_LEADER_OR_FOLLOWER", code)
	}
}
