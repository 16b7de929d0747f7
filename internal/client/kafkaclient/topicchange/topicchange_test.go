package topicchange

import (
	"context"
	"errors"
	"slices"
	"sync"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kfake"
	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/moldau/moldau/clock/sysclock"
)

// fixture is a cluster with the topic t, and a client that has written to it.
type fixture struct {
	*testing.T
	cluster  *kfake.Cluster
	admin    *kadm.Client
	client   *kgo.Client
	producer Producer
}

func start(t *testing.T, partitions int32) *fixture {
	t.Parallel()
	cluster, err := kfake.NewCluster(kfake.NumBrokers(1), kfake.SeedTopics(partitions, "t"))
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(cluster.Close)
	f := &fixture{T: t, cluster: cluster}
	f.admin, f.client = kadm.NewClient(f.connect()), f.connect()
	f.produce("a")
	return f
}

func (f *fixture) must(_ any, err error) {
	f.Helper()
	if err != nil {
		f.Fatal(err)
	}
}

func (f *fixture) connect(opts ...kgo.Opt) *kgo.Client {
	opts = append(opts, kgo.SeedBrokers(f.cluster.ListenAddrs()...), kgo.MetadataMinAge(10*time.Millisecond))
	client, err := kgo.NewClient(opts...)
	f.must(nil, err)
	f.Cleanup(client.Close)
	return client
}

func (f *fixture) recreate(partitions int32) {
	f.must(f.admin.DeleteTopic(f.Context(), "t"))
	f.must(f.admin.CreateTopic(f.Context(), partitions, 1, nil, "t"))
}

// produce returns the partitions of the keys.
func (f *fixture) produce(keys ...string) (partitions []int32) {
	var records []*kgo.Record
	for _, key := range keys {
		records = append(records, &kgo.Record{Topic: "t", Key: []byte(key)})
	}
	for _, result := range f.producer.ProduceSync(f.Context(), sysclock.New(), f.client, records...) {
		if result.Err != nil {
			f.Error(result.Err)
		}
		partitions = append(partitions, result.Record.Partition)
	}
	return partitions
}

// expectSix checks that keys have the partitions which Kafka's producer chooses among six.
func (f *fixture) expectSix() {
	got := f.produce("a", "b", "c", "d")
	if !slices.Equal(got, []int32{4, 2, 4, 5}) {
		f.Errorf("the keys went to the partitions %v", got)
	}
}

func (f *fixture) expectEnd(want int64) {
	ends, err := f.admin.ListEndOffsets(f.Context(), "t")
	f.must(nil, err)
	if ends["t"][0].Offset != want {
		f.Errorf("the topic has %d records, want %d", ends["t"][0].Offset, want)
	}
}

func TestGrownTopic(t *testing.T) {
	f := start(t, 1)
	f.must(f.admin.UpdatePartitions(t.Context(), 6, "t"))
	f.expectSix()
}

func TestRecreatedTopic(t *testing.T) {
	f := start(t, 9)
	for _, partitions := range []int32{6, 6, 1, 6} {
		f.recreate(partitions)
		if partitions == 6 {
			f.expectSix()
		} else {
			f.produce("a")
			f.expectEnd(1)
		}
	}
}

func TestDeletedTopic(t *testing.T) {
	f := start(t, 1)
	f.must(f.admin.DeleteTopic(t.Context(), "t"))
	err := f.producer.ProduceSync(t.Context(), sysclock.New(), f.client, &kgo.Record{Topic: "t"}).FirstErr()
	if !errors.Is(err, kerr.UnknownTopicOrPartition) {
		t.Errorf("got %v", err)
	}
	f.must(f.admin.CreateTopic(t.Context(), 6, 1, nil, "t"))
	f.expectSix()
}

// A second purge would reset the sequence numbers, and the broker would discard the next record as a duplicate.
func TestLateFailureDoesNotPurgeAgain(t *testing.T) {
	f := start(t, 1)
	var failed sync.WaitGroup
	watch := func() func(*kgo.Record, error) {
		return f.producer.Watch(f.client, "t", func(*kgo.Record, error) { failed.Done() })
	}
	early := watch()
	f.recreate(1)
	f.produce("a")
	for i, promise := range []func(*kgo.Record, error){early, watch()} {
		failed.Add(1)
		promise(nil, kerr.UnknownTopicID)
		failed.Wait()
		f.produce("a")
		f.expectEnd(int64(i) + 2)
	}
}

func TestFollow(t *testing.T) {
	f := start(t, 1)
	first := map[string]map[int32]kgo.Offset{"t": {0: kgo.NewOffset().At(0)}}
	consumer := f.connect(kgo.ConsumePartitions(first), kgo.FetchMaxWait(10*time.Millisecond), Option())
	f.must(nil, consumer.PollFetches(t.Context()).Err())
	f.must(f.admin.UpdatePartitions(t.Context(), 6, "t"))
	f.expectSix()
	ctx, cancel := context.WithTimeout(t.Context(), time.Minute)
	defer cancel()
	go Follow(ctx, sysclock.New(), consumer, "t", 1)
	for read := 0; read < 4; {
		fetches := consumer.PollFetches(ctx)
		f.must(nil, fetches.Err())
		read += fetches.NumRecords()
	}
}
