package broker_test

import (
	"fmt"
	"strings"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/moldau/moldau/broker/kafka"
	"github.com/moldau/moldau/broker/partition/replica"
	"github.com/moldau/moldau/clock/sysclock"
	"github.com/moldau/moldau/disk/faultfs"
	"github.com/moldau/moldau/disk/memfs"
)

// Before each change, another writer takes all free space.
func TestTopicIsDeletedOnAFullDisk(t *testing.T) {
	w, disk := newTierCluster(t), memfs.New()
	disk.SetCapacity(32 << 20)
	w.disks[1] = disk
	w.restart()
	w.createTopic("t", 1)
	whole := func() bool {
		info, _ := disk.Stat("data/__cluster_metadata-0/moldau.reserve")
		return info.Size >= 1<<20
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
	var replicas strings.Builder
	for partition := range 1200 {
		fmt.Fprint(&replicas, partition+1, ":1,")
	}
	for i := range 300 { // twice as much as the reserve holds
		fill()
		code, message := w.alterTopic(fmt.Sprint("retention.ms=", 1_000_000+i), fmt.Sprint("leader.replication.throttled.replicas=", replicas.String(), "0:", i))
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

// The metadata grows beyond the fixed part of the reserve before the first snapshot, and then the disk fills.
// Snapshots are slow, so the changes must wait for them.
func TestLargeMetadataIsCompactedOnAFullDisk(t *testing.T) {
	t.Parallel()
	onVirtualClock(t, compactLargeMetadataOnAFullDisk)
}

func compactLargeMetadataOnAFullDisk(t *testing.T) {
	w, disk := newSerialTierCluster(t), memfs.New()
	disk.SetCapacity(32 << 20)
	slow := faultfs.New(disk, sysclock.New())
	slow.Add(faultfs.Rule{Ops: []faultfs.Op{faultfs.OpCreate}, Pattern: "moldau.snapshot.*", Delay: 20 * time.Millisecond})
	w.files = slow
	w.restart()
	w.createTopic("t", 1)
	var replicas strings.Builder
	for partition := range 4000 {
		fmt.Fprint(&replicas, partition+1, ":1,")
	}
	throttled := func(i int) string { return fmt.Sprint(replicas.String(), "0:", i) }
	for i := range 60 {
		topic := kmsg.CreateTopicsRequestTopic{Topic: fmt.Sprint("large-", i), NumPartitions: 1, ReplicationFactor: 1}
		topic.Configs = []kmsg.CreateTopicsRequestTopicConfig{{Name: "leader.replication.throttled.replicas", Value: new(throttled(0))}}
		resp := w.roundTrip(&kmsg.CreateTopicsRequest{Version: 5, Topics: []kmsg.CreateTopicsRequestTopic{topic}, TimeoutMillis: 10_000}).(*kmsg.CreateTopicsResponse)
		if resp.Topics[0].ErrorCode != 0 {
			t.Fatalf("creation: %s", kafka.ErrorCode(resp.Topics[0].ErrorCode))
		}
	}
	w.eventually("room for a snapshot", func() bool {
		info, _ := disk.Stat("data/__cluster_metadata-0/moldau.reserve")
		return info.Size >= 4<<20
	})
	other, err := disk.Create("other")
	if err != nil {
		t.Fatal(err)
	}
	defer other.Close()
	w.eventually("a full disk", func() bool {
		usage, _ := disk.Usage(".")
		_, err := other.WriteAt(make([]byte, usage.Free), 0)
		return err == nil
	})
	for i := range 300 { // twice as much as the reserve holds
		code, message := w.alterTopic("leader.replication.throttled.replicas=" + throttled(i))
		if code != kafka.ErrNone {
			t.Fatalf("change %d: %s: %s", i, code, message)
		}
	}
}

// The controller cannot store the commit of an upload. The broker retries the commit, and not the upload.
func TestRetriedCommitUploadsOnce(t *testing.T) {
	w := newTierCluster(t)
	w.tuning.Tier.RequestTimeout = 50 * time.Millisecond
	w.begin(1, controllerOnly(1)[:2]...).awaitReady()
	w.begin(4, append(w.properties, joinFirst)...).awaitReady()
	w.client = w.nodes[4].client()
	w.fill()
	w.stop(1)
	w.write(65, 75)
	w.eventually("an upload", func() bool { return len(w.bucket.objects("-70.manifest")) > 0 })
	verified := w.bucket.count("get cluster-ids/")
	w.eventually("time for many retries", func() bool { return w.bucket.count("get cluster-ids/") > verified+20 })
	copies := w.bucket.objects("-60.data")
	w.begin(1, controllerOnly(1)[:2]...).awaitReady()
	w.awaitOffset(replica.TimestampEarliestLocal, 70)
	if len(copies) != 1 {
		t.Errorf("the store had the copies %q", copies)
	}
	w.wantRecords(0, 75)
	w.stop(4)
}

// count returns the number of requests so far that start with a text.
func (s *testStore) count(prefix string) (n int) {
	s.mu.Lock()
	defer s.mu.Unlock()
	for _, r := range s.requests {
		if strings.HasPrefix(r, prefix) {
			n++
		}
	}
	return n
}
