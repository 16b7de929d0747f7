package broker_test

import (
	"fmt"
	"testing"

	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/moldau/moldau/broker/kafka"
	"github.com/moldau/moldau/disk/memfs"
)

// Another writer takes all space that the metadata log releases and does not use.
func TestTopicIsDeletedOnAFullDisk(t *testing.T) {
	w, disk := newTierCluster(t), memfs.New()
	disk.SetCapacity(32 << 20)
	w.disks[1] = disk
	w.restart()
	w.createTopic("t", 1)
	whole := func() bool {
		info, _ := disk.Stat("data/__cluster_metadata-0/moldau.reserve")
		return info.Size == 1<<20
	}
	w.eventually("the reserve", whole)
	w.appendValues("t", "a")
	other, err := disk.Create("other")
	if err != nil {
		t.Fatal(err)
	}
	defer other.Close()
	fill := func() {
		usage, _ := disk.Usage(".")
		size, _ := other.Size()
		_, _ = other.WriteAt(make([]byte, usage.Free), size) // the node may be faster
	}
	for i := range 100 { // more than the last page of the log holds
		fill()
		code, message := w.alterTopic(fmt.Sprint("retention.ms=", 1_000_000+i))
		if code != kafka.ErrNone {
			t.Fatalf("change %d: %s: %s", i, code, message)
		}
	}
	w.eventually("the warning", func() bool { return w.nodes[1].events.has("metadata-reserve-low") })
	fill()
	resp := w.roundTrip(&kmsg.DeleteTopicsRequest{Version: 5, TopicNames: []string{"t"}, TimeoutMillis: 10_000}).(*kmsg.DeleteTopicsResponse)
	if resp.Topics[0].ErrorCode != 0 {
		t.Fatalf("deletion: %s", kafka.ErrorCode(resp.Topics[0].ErrorCode))
	}
	err = other.Truncate(0)
	if err != nil {
		t.Fatal(err)
	}
	w.eventually("the refilled reserve", whole)
}
