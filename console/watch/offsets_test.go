package watch

import (
	"fmt"
	"log/slog"
	"math"
	"runtime"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kfake"
	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/moldau/moldau/clock/sysclock"
	"github.com/moldau/moldau/internal/base/budget"
	"github.com/moldau/moldau/internal/client/admin/groupinfo"
	"github.com/moldau/moldau/internal/protocol/shareapi"
)

func listOf(offsets ...Offset) Offsets { return newOffsets(slices.Values(offsets)) }

func TestOffsetsKeepAllFields(t *testing.T) {
	want := []Offset{
		{Topic: "a", Committed: -1},
		{Topic: "a", Partition: 7, Committed: math.MaxInt64, End: 9, Lag: 3, Behind: Lateness{5, true}, Member: "m"},
		{Topic: "b", Unknown: true, rate: commitRate{0.1, 4, 1 << 41, 1 << 42}, Member: "n"},
		{Topic: "b", Partition: 1, InFlight: &shareapi.InFlight{Acquired: 2}, Member: "m"},
		{Topic: "c", Committed: -1},
	}
	for i, o := range want {
		want[i].position = groupinfo.Position{
			Topic: o.Topic, Partition: o.Partition, Committed: o.Committed, InFlight: o.InFlight,
		}
	}
	want[4].position.Err = kerr.UnstableOffsetCommit
	got := slices.Collect(listOf(want...).All())
	if !slices.Equal(got, want) {
		t.Errorf("got %+v, want %+v", got, want)
	}
}

func TestOffsetsSinceAnEarlierList(t *testing.T) {
	earlier := listOf(Offset{Topic: "a", Lag: 1}, Offset{Topic: "b", Partition: 1, Lag: 2}, Offset{Topic: "d", Lag: 3})
	now := listOf(Offset{Topic: "b"}, Offset{Topic: "b", Partition: 1}, Offset{Topic: "d"}, Offset{Topic: "e"})
	var lags []int64
	for _, before := range now.since(earlier) {
		lags = append(lags, before.Lag)
	}
	if !slices.Equal(lags, []int64{0, 2, 3, 0}) {
		t.Errorf("the earlier lags are %v", lags)
	}
}

const testGroups, testPartitions = 100, 500

// watchLaggingGroups returns a watcher for groups that are one record behind in each partition.
func watchLaggingGroups(t *testing.T) *Watcher {
	cluster, err := kfake.NewCluster(kfake.NumBrokers(1), kfake.SeedTopics(testPartitions, "t"))
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(cluster.Close)
	seeds := kgo.SeedBrokers(cluster.ListenAddrs()...)
	client, err := kgo.NewClient(seeds, kgo.RecordPartitioner(kgo.ManualPartitioner()))
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(client.Close)
	var offsets kadm.Offsets
	var records []*kgo.Record
	for partition := range int32(testPartitions) {
		offsets.AddOffset("t", partition, 0, -1)
		records = append(records, &kgo.Record{Topic: "t", Partition: partition})
	}
	err = client.ProduceSync(t.Context(), records...).FirstErr()
	for i := 0; i < testGroups && err == nil; i++ {
		err = kadm.NewClient(client).CommitAllOffsets(t.Context(), fmt.Sprintf("g%03d", i), offsets)
	}
	if err != nil {
		t.Fatal(err)
	}
	return New(kadm.NewClient(client), nil, sysclock.New(), slog.New(slog.DiscardHandler), time.Second)
}

func liveBytes() int {
	runtime.GC()
	runtime.GC() // the first collection keeps the contents of pools
	var stats runtime.MemStats
	runtime.ReadMemStats(&stats)
	return int(stats.HeapAlloc)
}

func TestSnapshotKeepsLittleForAnOffset(t *testing.T) {
	w := watchLaggingGroups(t)
	before := liveBytes()
	err := w.poll(t.Context())
	if err != nil {
		t.Fatal(err)
	}
	each := (liveBytes() - before) / testGroups / testPartitions
	if each > 50 {
		t.Errorf("the watcher keeps %d bytes for each offset", each)
	}
	for name, g := range w.Picture().Groups {
		if g.Lag != testPartitions || g.Error != "" {
			t.Errorf("%s has the lag %d and the error %q", name, g.Lag, g.Error)
		}
	}
}

func TestGroupsBeyondTheMemoryAreReported(t *testing.T) {
	w := watchLaggingGroups(t)
	w.ShareMemory(budget.WithLimit(1<<20), 1)
	err := w.poll(t.Context())
	if err != nil {
		t.Fatal(err)
	}
	p := w.Picture()
	const remedy = "moldau.service.memory.bytes"
	first, last := p.Groups["g000"], p.Groups["g099"]
	if first.Lag != testPartitions || !strings.Contains(last.Error, remedy) || !strings.Contains(p.Trouble, remedy) {
		t.Errorf("got the lag %d, the error %q and the trouble %q", first.Lag, last.Error, p.Trouble)
	}
}
