package journal_test

import (
	"context"
	"errors"
	"fmt"
	"sync"
	"testing"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kfake"
	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/moldau/moldau/clock/sysclock"
	"github.com/moldau/moldau/connect/internal/journal"
)

func newCluster(t *testing.T, opts ...kfake.Opt) *kfake.Cluster {
	t.Helper()
	cluster, err := kfake.NewCluster(append(opts, kfake.NumBrokers(1))...)
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(cluster.Close)
	return cluster
}

// table is the state of a running Journal.
type table struct {
	*journal.Journal
	mu     sync.Mutex
	values map[string]string
	taken  int
}

func newTable(t *testing.T, cluster *kfake.Cluster) *table {
	tb := &table{values: map[string]string{}}
	tb.Journal = follow(t.Context(), t, cluster, sysclock.New(), func(key, value []byte, _ int64) {
		tb.mu.Lock()
		defer tb.mu.Unlock()
		tb.taken++
		if delete(tb.values, string(key)); value != nil {
			tb.values[string(key)] = string(value)
		}
	})
	ctx, stop := context.WithCancel(t.Context())
	var reading sync.WaitGroup
	reading.Go(func() { tb.Run(ctx) })
	t.Cleanup(func() { stop(); reading.Wait() })
	return tb
}

// expect passes a barrier and checks the state.
func (tb *table) expect(t *testing.T, want string) {
	t.Helper()
	err := tb.Barrier(t.Context())
	tb.mu.Lock()
	defer tb.mu.Unlock()
	if got := fmt.Sprint(tb.values, " after ", tb.taken); err != nil || got != want {
		t.Errorf("got %s, %v; want %s", got, err, want)
	}
}

func put(t *testing.T, j *journal.Journal, key string, value []byte) {
	t.Helper()
	if err := j.Write(t.Context(), journal.Entry{Key: key, Value: value}); err != nil {
		t.Fatal(err)
	}
}

func ignore(_, _ []byte, _ int64) {}

// Barrier reads every partition to its end, even if the leaders report outdated end offsets.
func TestBarrierIgnoresEndOffsets(t *testing.T) {
	cluster := newCluster(t, kfake.SeedTopics(5, "configs"))
	writer := follow(t.Context(), t, cluster, sysclock.New(), ignore)
	for _, key := range []string{"a", "b", "c", "d"} {
		put(t, writer, key, []byte("1"))
	}
	cluster.ControlKey(int16(kmsg.ListOffsets), func(request kmsg.Request) (kmsg.Response, error, bool) {
		cluster.KeepControl()
		resp := request.ResponseKind().(*kmsg.ListOffsetsResponse)
		for _, topic := range request.(*kmsg.ListOffsetsRequest).Topics {
			out := kmsg.ListOffsetsResponseTopic{Topic: topic.Topic}
			for _, p := range topic.Partitions {
				out.Partitions = append(out.Partitions, kmsg.ListOffsetsResponseTopicPartition{Partition: p.Partition, LeaderEpoch: -1})
			}
			resp.Topics = append(resp.Topics, out)
		}
		return resp, nil, true
	})
	newTable(t, cluster).expect(t, "map[a:1 b:1 c:1 d:1] after 4")
}

// If compaction removes a tombstone before the reader has seen it, Take receives the tombstone
// anyway. Take receives no record twice.
func TestCompactedWhileBehind(t *testing.T) {
	cluster := newCluster(t)
	if err := cluster.CreateTopic("configs", 1, map[string]string{"cleanup.policy": "compact", "delete.retention.ms": "0"}); err != nil {
		t.Fatal(err)
	}
	tb := newTable(t, cluster)
	put(t, tb.Journal, "deleted", []byte("1"))
	put(t, tb.Journal, "kept", []byte("1"))
	tb.expect(t, "map[deleted:1 kept:1] after 2")
	held, release := make(chan struct{}), make(chan struct{})
	cluster.ControlKey(int16(kmsg.Fetch), func(kmsg.Request) (kmsg.Response, error, bool) {
		cluster.DropControl()
		close(held)
		cluster.SleepControl(func() { <-release })
		return nil, nil, false
	})
	put(t, tb.Journal, "first", []byte("1")) // completes the pending fetch
	<-held
	put(t, tb.Journal, "deleted", nil)
	put(t, tb.Journal, "last", []byte("1"))
	cluster.Compact()
	close(release)
	tb.expect(t, "map[first:1 kept:1 last:1] after 5")
}

// A Journal writes without fencing only if the cluster denies the transactional ID.
func TestClaimFails(t *testing.T) {
	for code, want := range map[*kerr.Error]error{kerr.TransactionalIDAuthorizationFailed: nil, kerr.UnknownServerError: journal.ErrFenced} {
		cluster := newCluster(t)
		cluster.ControlKey(int16(kmsg.InitProducerID), func(request kmsg.Request) (kmsg.Response, error, bool) {
			cluster.KeepControl()
			resp := request.ResponseKind().(*kmsg.InitProducerIDResponse)
			resp.ErrorCode = code.Code
			return resp, nil, request.(*kmsg.InitProducerIDRequest).TransactionalID != nil
		})
		j := follow(t.Context(), t, cluster, sysclock.New(), ignore)
		claimErr := j.Claim(t.Context(), "leader")
		if err := j.Write(t.Context(), journal.Entry{Key: "a"}); !errors.Is(err, want) || (claimErr == nil) != (want == nil) {
			t.Errorf("%s: Claim returned %v, and Write returned %v", code.Message, claimErr, err)
		}
	}
}
