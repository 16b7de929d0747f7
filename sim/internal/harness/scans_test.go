package harness

import (
	"bytes"
	"testing"

	"github.com/moldau/moldau/broker/kafka"
	"github.com/moldau/moldau/broker/storage/seglog"
	"github.com/moldau/moldau/disk/memfs"
	"github.com/moldau/moldau/sim/internal/actor"
)

func TestScanResumesAfterTheCorruptBatch(t *testing.T) {
	own, other := ReplicaKey{Node: 1}, ReplicaKey{Node: 2}
	rotten := []RottenBatch{{own, FileBatch{Raw: []byte("d")}}, {own, FileBatch{Raw: []byte("repaired")}}, {other, FileBatch{Raw: []byte("f")}}}
	got := bytes.Join(afterRot(bytes.Fields([]byte("ab cde fg")), rotten, own), []byte(" "))
	if string(got) != "e fg" {
		t.Errorf("the scan reads %q, want \"e fg\"", got)
	}
}

// TestOwnerOf checks that the leftover directory of a deleted topic is not attributed to a new
// topic with the same name.
func TestOwnerOf(t *testing.T) {
	now := &actor.Topic{Spec: actor.TopicSpec{Name: "same"}, ID: [16]byte{2}}
	disk := memfs.New()
	for at, raw := range map[string][]byte{
		"/old/same-0": seglog.EncodePartitionMetadata(kafka.UUID{1}), "/new/same-0": seglog.EncodePartitionMetadata(now.ID), "/torn/same-0": []byte("version"),
	} {
		if err := disk.MkdirAll(at); err != nil {
			t.Fatal(err)
		}
		f, err := disk.Create(at + "/" + seglog.PartitionMetadataFile)
		if err != nil {
			t.Fatal(err)
		}
		if _, err := f.WriteAt(raw, 0); err != nil {
			t.Fatal(err)
		}
		if err := f.Close(); err != nil {
			t.Fatal(err)
		}
	}
	for at, want := range map[string]*actor.Topic{"/new/same-0": now, "/old/same-0": nil, "/torn/same-0": nil, "/none/same-0": nil} {
		if got := ownerOf(disk, at, []*actor.Topic{now}); got != want {
			t.Errorf("%s is of %v, want %v", at, got, want)
		}
	}
}
