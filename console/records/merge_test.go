package records

import (
	"context"
	"errors"
	"fmt"
	"math/rand/v2"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kfake"
	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/moldau/moldau/clock/sysclock"
	"github.com/moldau/moldau/internal/base/budget"
)

// fakeTopic is the topic "t" of a fake cluster with two brokers.
type fakeTopic struct {
	*testing.T
	cluster *kfake.Cluster
	client  *kgo.Client
}

func newFakeTopic(t *testing.T, partitions int32) fakeTopic {
	cluster, err := kfake.NewCluster(kfake.NumBrokers(2), kfake.SeedTopics(partitions, "t"))
	f := fakeTopic{T: t, cluster: cluster}
	f.must(err)
	t.Cleanup(cluster.Close)
	f.client, err = kgo.NewClient(kgo.SeedBrokers(cluster.ListenAddrs()...), kgo.DefaultProduceTopic("t"),
		kgo.RecordPartitioner(kgo.ManualPartitioner()), kgo.ProducerBatchCompression(kgo.NoCompression()))
	f.must(err)
	t.Cleanup(f.client.Close)
	return f
}

func (f fakeTopic) must(err error) {
	f.Helper()
	if err != nil {
		f.Fatal(err)
	}
}

func (f fakeTopic) write(all ...*kgo.Record) {
	f.Helper()
	f.must(f.client.ProduceSync(f.Context(), all...).FirstErr())
}

func (f fakeTopic) reader() *Reader {
	return &Reader{Client: f.client, Topic: "t", Committed: true, Pause: func(int) {}}
}

// keys returns the keys that a merged search of the whole topic finds.
func (f fakeTopic) keys(r *Reader, q Query, filter string) (keys []string, p Progress, err error) {
	f.Helper()
	q.Merged = true
	q.Filter, err = ParseFilter(filter, time.UTC)
	f.must(err)
	q.Ranges, err = r.Bounds(f.Context(), -1, 0, 0, -1)
	if err != nil {
		return nil, p, err
	}
	p, err = r.Search(f.Context(), sysclock.New(), q, func(found []*Record, _ Progress) error {
		for _, rec := range found {
			keys = append(keys, string(rec.Key))
		}
		return nil
	})
	return keys, p, err
}

func timed(partition, ms int, value string) *kgo.Record {
	return &kgo.Record{
		Partition: int32(partition), Timestamp: time.UnixMilli(int64(1 + ms)),
		Key: fmt.Append(nil, ms), Value: []byte(value),
	}
}

// TestSearchesAreMergedByTime compares searches with a sorted list, on topics with one busy partition.
func TestSearchesAreMergedByTime(t *testing.T) {
	queries := []Query{{}, {Limit: 20}, {Limit: 500}, {Newest: true, Limit: 20}, {Newest: true, Limit: 500}}
	for seed := range uint64(4) {
		random := rand.New(rand.NewPCG(seed, 0))
		partitions := 2 + random.IntN(12)
		f := newFakeTopic(t, int32(partitions))
		var batch []*kgo.Record
		want := map[string][]string{}
		for i := range 6000 {
			partition, n := random.IntN(partitions)*(random.IntN(4)/3), random.IntN(100)
			batch = append(batch, timed(partition, i, fmt.Sprintf(`{"n":%d}`, n)))
			for filter, matches := range map[string]bool{"": true, "value.n < 30": n < 30, "value.n = 7": n == 7} {
				if matches {
					want[filter] = append(want[filter], fmt.Sprint(i))
				}
			}
			if random.IntN(200) == 0 {
				f.write(batch...)
				batch = nil
			}
		}
		f.write(batch...)
		for filter, oldest := range want {
			newest := slices.Clone(oldest)
			slices.Reverse(newest)
			for _, q := range queries {
				want := map[bool][]string{false: oldest, true: newest}[q.Newest]
				if q.Limit > 0 {
					want = want[:min(q.Limit, len(want))]
				}
				got, p, err := f.keys(f.reader(), q, filter)
				if err != nil || !slices.Equal(got, want) || p.Looked > p.Total {
					t.Fatalf("seed %d, %q, %+v: got %.200v, want %.200v: %+v, %v", seed, filter, q,
						strings.Join(got, " "), strings.Join(want, " "), p, err)
				}
			}
		}
	}
}

func TestMergeKeepsTheOrderOfAPartition(t *testing.T) {
	f := newFakeTopic(t, 2)
	f.write(timed(0, 5, ""), timed(0, 1, ""), timed(1, 3, ""), timed(1, 7, ""))
	got, _, err := f.keys(f.reader(), Query{}, "")
	if err != nil || strings.Join(got, " ") != "3 5 1 7" {
		t.Errorf("got %v: %v", got, err)
	}
}

// TestMergeHoldsFewLargeRecords merges more first batches than its memory can hold.
func TestMergeHoldsFewLargeRecords(t *testing.T) {
	const partitions, rounds, valueBytes = 24, 3, 250_000
	f := newFakeTopic(t, partitions)
	var all []*kgo.Record
	for i := range partitions * rounds {
		all = append(all, timed(i%partitions, i, strings.Repeat("x", valueBytes)))
	}
	f.write(all...)
	r := f.reader()
	r.Memory = budget.WithLimit(16 << 20)
	ranges, err := r.Bounds(t.Context(), -1, 0, 0, -1)
	f.must(err)
	next := 0
	q := Query{Ranges: ranges, Merged: true}
	_, err = r.Search(t.Context(), &workClock{}, q, func(found []*Record, _ Progress) error {
		if len(found)*valueBytes > heldBytesMax+fetchBytes {
			t.Errorf("the search has held %d records", len(found))
		}
		for _, rec := range found {
			if string(rec.Key) != fmt.Sprint(next) || len(rec.Value) != valueBytes {
				t.Errorf("got record %s, want %d", rec.Key, next)
			}
			next++
		}
		return nil
	})
	if err != nil || next != len(all) {
		t.Errorf("the search has stopped before record %d: %v", next, err)
	}
}

// breakFetches makes the fetches of a partition fail while broken returns true.
func (f fakeTopic) breakFetches(partition int32, broken func() bool) {
	f.cluster.ControlKey(int16(kmsg.Fetch), func(req kmsg.Request) (kmsg.Response, error, bool) {
		f.cluster.KeepControl()
		if req.(*kmsg.FetchRequest).Topics[0].Partitions[0].Partition != partition || !broken() {
			return nil, nil, false
		}
		resp := req.ResponseKind().(*kmsg.FetchResponse)
		failed := kmsg.FetchResponseTopicPartition{Partition: partition, ErrorCode: kerr.KafkaStorageError.Code}
		resp.Topics = []kmsg.FetchResponseTopic{{Topic: "t", Partitions: []kmsg.FetchResponseTopicPartition{failed}}}
		return resp, nil, true
	})
}

func TestUnreadablePartitionIsNamed(t *testing.T) {
	f := newFakeTopic(t, 3)
	f.write(timed(0, 0, ""), timed(1, 1, ""), timed(2, 2, ""))
	f.breakFetches(1, func() bool { return true })
	for want, q := range map[string]Query{"0 2": {}, "2 0": {Newest: true, Limit: 9}} {
		r := f.reader()
		_, _, err := f.keys(r, q, "")
		if err == nil || !strings.Contains(err.Error(), "cannot read partition 1: the leader cannot read") {
			t.Errorf("%+v: got %v", q, err)
		}
		r.Partial = true
		got, p, err := f.keys(r, q, "")
		if err != nil || strings.Join(got, " ") != want || !strings.HasPrefix(fmt.Sprint(p.Unread), "[{[1] ") {
			t.Errorf("%+v: got %v and %+v: %v", q, got, p, err)
		}
	}
}

func TestUndecidedRecordsAreNamed(t *testing.T) {
	f := newFakeTopic(t, 2)
	f.write(timed(0, 0, `{"n":1}`), timed(1, 1, "\x00\x00\x00\x00\x07abcd"), timed(1, 2, "\x00\x00\x00\x00\x07efgh"))
	for _, q := range []Query{{}, {Newest: true, Limit: 9}} {
		r := f.reader()
		r.Decoder = func(string, bool, []byte) *Decoded { return &Decoded{Error: "down", Unavailable: true} }
		_, _, err := f.keys(r, q, "value.n = 1")
		if !errors.Is(err, UndecidedError{"partition 1, offset 0: down"}) {
			t.Errorf("%+v: got %v", q, err)
		}
		r.Partial = true
		got, p, err := f.keys(r, q, "value.n = 1")
		if err != nil || len(got) != 1 || p.Undecided != 2 {
			t.Errorf("%+v: got %v and %+v: %v", q, got, p, err)
		}
	}
}

// follow runs a tail from a position, or from the end, until step returns true.
func (f fakeTopic) follow(position string, step func(keys []string, p Progress) bool) (keys []string, end string) {
	f.Helper()
	r := f.reader()
	r.Partial = true
	ranges, err := r.Bounds(f.Context(), -1, 0, 0, -1)
	if position != "" {
		ranges, err = r.Resume(f.Context(), position)
	}
	f.must(err)
	ctx, cancel := context.WithTimeout(f.Context(), time.Minute)
	defer cancel()
	stop := errors.New("stop")
	_, err = r.Search(ctx, sysclock.New(), Query{Ranges: ranges, Live: true}, func(found []*Record, p Progress) error {
		for _, rec := range found {
			keys = append(keys, string(rec.Key))
		}
		if p.Position != "" {
			end = p.Position
		}
		if len(found) == 0 && step(keys, p) {
			return stop
		}
		return nil
	})
	if !errors.Is(err, stop) {
		f.Fatalf("the tail has ended after %v: %v", keys, err)
	}
	return keys, end
}

func TestTailResumes(t *testing.T) {
	f := newFakeTopic(t, 2)
	f.write(timed(0, 0, ""))
	_, start := f.follow("", func([]string, Progress) bool { return true })
	f.write(timed(0, 1, ""), timed(1, 2, ""), timed(0, 3, ""))
	broken, repair := context.WithCancel(t.Context())
	defer repair()
	f.breakFetches(1, func() bool { return broken.Err() == nil })
	keys, end := f.follow(start, func(keys []string, p Progress) bool {
		if p.Unread != nil {
			repair()
		}
		return len(keys) == 3 && p.Position != "" && p.Unread == nil
	})
	if strings.Join(keys, " ") != "1 3 2" {
		t.Errorf("got %v after a failed fetch", keys)
	}
	ranges, err := f.reader().Between(t.Context(), start, end)
	if err != nil || !slices.Equal(ranges, []Range{{0, 1, 3}, {1, 0, 1}}) {
		t.Errorf("the tail has read %v: %v", ranges, err)
	}

	f.write(timed(0, 4, ""), timed(1, 5, ""), timed(0, 6, ""))
	admin, before := kadm.NewClient(f.client), kadm.Offsets{}
	before.AddOffset("t", 0, 4, -1)
	_, err = admin.DeleteRecords(t.Context(), before)
	f.must(err)
	keys, _ = f.follow(end, func(_ []string, p Progress) bool { return p.Deleted == 1 && p.Found >= 2 })
	if strings.Join(keys, " ") != "5 6" {
		t.Errorf("got %v after a deletion", keys)
	}

	_, err = admin.DeleteTopic(t.Context(), "t")
	f.must(err)
	_, err = admin.CreateTopic(t.Context(), 2, 1, nil, "t")
	f.must(err)
	_, err = f.reader().Resume(t.Context(), end)
	if !errors.Is(err, ErrRecreated) {
		t.Errorf("a new topic resumes with %v", err)
	}
}
