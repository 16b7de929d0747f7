package admin

import (
	"testing"

	"github.com/twmb/franz-go/pkg/kadm"

	"github.com/moldau/moldau/internal/client/admin/tierinfo"
)

func TestSizeCountsEachReplicaAndTheStoreOnce(t *testing.T) {
	dir := func(broker int32, path string, size int64, future bool) kadm.DescribedLogDir {
		return kadm.DescribedLogDir{Broker: broker, Dir: path, Topics: kadm.DescribedLogDirTopics{"t": {0: {Broker: broker, Topic: "t", Size: size, IsFuture: future}}}}
	}
	sizes := newSizes(
		kadm.DescribedAllLogDirs{1: {"a": dir(1, "a", 100, false), "b": dir(1, "b", 7, true)}, 2: {"a": dir(2, "a", 90, false)}},
		tierinfo.State{Replicas: map[tierinfo.Key]tierinfo.Replica{{Topic: "t", Broker: 1}: {RemoteBytes: 1000}, {Topic: "t", Broker: 2}: {RemoteBytes: 1000}}},
	)
	for name, want := range map[string]TopicSize{"t": {190, 1000}, "unreported": {-1, 0}} {
		if got := sizes.Topic(&kadm.TopicDetail{Topic: name, Partitions: kadm.PartitionDetails{0: {Replicas: []int32{1, 2, 3}}}}); got != want {
			t.Errorf("%s: got %+v, want %+v", name, got, want)
		}
	}
}
