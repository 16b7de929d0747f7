package console_test

import (
	"bufio"
	"context"
	"math"
	"net/http"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kfake"
	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/moldau/moldau/clock/sysclock"
	"github.com/moldau/moldau/console/records"
)

func wideTopic(t *testing.T) (*kfake.Cluster, *records.Reader) {
	t.Helper()
	cluster, err := kfake.NewCluster(kfake.NumBrokers(1), kfake.SeedTopics(8, "wide"))
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(cluster.Close)
	client, err := kgo.NewClient(kgo.SeedBrokers(cluster.ListenAddrs()...), kgo.RequestRetries(0))
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(client.Close)
	return cluster, &records.Reader{Client: client, Topic: "wide"}
}

// TestLiveFetchesOnlyWhatIsNew checks that a live tail does not fetch from idle partitions. A
// waiting fetch would block all other requests on its connection.
func TestLiveFetchesOnlyWhatIsNew(t *testing.T) {
	cluster, reader := wideTopic(t)
	var fetches atomic.Int32
	cluster.ControlKey(int16(kmsg.Fetch), func(kmsg.Request) (kmsg.Response, error, bool) {
		fetches.Add(1)
		return nil, nil, false
	})
	ranges, err := reader.Bounds(t.Context(), -1, 0, 0, -1)
	if err != nil {
		t.Fatal(err)
	}
	if err := reader.Client.ProduceSync(t.Context(), &kgo.Record{Topic: "wide"}).FirstErr(); err != nil {
		t.Fatal(err)
	}
	p, _ := reader.Search(t.Context(), sysclock.New(), records.Query{Ranges: ranges, Live: true}, func(found []*records.Record, _ records.Progress) error {
		if len(found) > 0 {
			return context.Canceled
		}
		return nil
	})
	if p.Found != 1 || fetches.Load() != 1 {
		t.Errorf("found %d records with %d fetches, want 1 with 1", p.Found, fetches.Load())
	}
}

// TestLiveReadsNewPartitions checks that a live tail includes partitions that are added while it
// runs.
func TestLiveReadsNewPartitions(t *testing.T) {
	cluster, err := kfake.NewCluster(kfake.NumBrokers(1), kfake.SeedTopics(1, "t"))
	if err != nil {
		t.Fatal(err)
	}
	defer cluster.Close()
	connect := func() *kgo.Client {
		client, err := kgo.NewClient(kgo.SeedBrokers(cluster.ListenAddrs()...), kgo.MetadataMinAge(10*time.Millisecond), kgo.RecordPartitioner(kgo.ManualPartitioner()))
		if err != nil {
			t.Fatal(err)
		}
		t.Cleanup(client.Close)
		return client
	}
	reader, writer := &records.Reader{Client: connect(), Topic: "t"}, connect()
	ranges, err := reader.Bounds(t.Context(), -1, 0, 0, -1)
	if err != nil {
		t.Fatal(err)
	}
	ctx, cancel := context.WithTimeout(t.Context(), time.Minute)
	defer cancel()
	grow := sync.OnceValue(func() error {
		if _, err := kadm.NewClient(writer).UpdatePartitions(ctx, 2, "t"); err != nil {
			return err
		}
		return writer.ProduceSync(ctx, &kgo.Record{Topic: "t", Partition: 1}).FirstErr()
	})
	p, err := reader.Search(ctx, sysclock.New(), records.Query{Ranges: ranges, Live: true, NewPartitions: true}, func(found []*records.Record, _ records.Progress) error {
		if len(found) > 0 {
			return context.Canceled
		}
		return grow() // the first progress report shows that the tail is running
	})
	if p.Found != 1 {
		t.Errorf("found %d records, want that of the new partition: %v", p.Found, err)
	}
}

// TestNoPartitionIsLeftOut checks that a search, export or redrive fails if it cannot read a
// partition.
func TestNoPartitionIsLeftOut(t *testing.T) {
	cluster, reader := wideTopic(t)
	cluster.ControlKey(int16(kmsg.ListOffsets), func(req kmsg.Request) (kmsg.Response, error, bool) {
		cluster.KeepControl()
		resp := req.ResponseKind().(*kmsg.ListOffsetsResponse)
		resp.Topics = []kmsg.ListOffsetsResponseTopic{{Topic: "wide", Partitions: []kmsg.ListOffsetsResponseTopicPartition{{Partition: 0}, {Partition: 1, Offset: -1, ErrorCode: kerr.KafkaStorageError.Code}}}}
		return resp, nil, true
	})
	if _, err := reader.Bounds(t.Context(), -1, 0, 0, -1); err == nil || !strings.Contains(err.Error(), "partition 1") {
		t.Errorf("got %v, want an error about partition 1", err)
	}
	if _, err := reader.Bounds(t.Context(), 0, 0, 0, -1); err != nil {
		t.Error(err)
	}
}

// TestMasksHaveExceptions checks that the users in moldau.console.masks.except can see and search
// all fields.
func TestMasksHaveExceptions(t *testing.T) {
	for except, want := range map[string]int{"jana": http.StatusForbidden, "jana,admin": http.StatusOK} {
		req, err := http.NewRequestWithContext(t.Context(), "GET", start(t, except)+"/api/clusters/one/topics/secrets/records?q=x", nil)
		if err != nil {
			t.Fatal(err)
		}
		req.SetBasicAuth("admin", "pass")
		resp, err := http.DefaultClient.Do(req)
		if err != nil {
			t.Fatal(err)
		}
		line, _ := bufio.NewReader(resp.Body).ReadString('\n')
		if resp.Body.Close(); resp.StatusCode != want {
			t.Errorf("except %s: got %d %s, want %d", except, resp.StatusCode, line, want)
		}
	}
}

// TestSearchWaitsForWithheldRecords checks that a response without batches does not end a search. Brokers
// send such responses to throttled clients, and while the object store is slow.
func TestSearchWaitsForWithheldRecords(t *testing.T) {
	for name, withheld := range map[string]int{"twice": 2, "permanently": math.MaxInt} {
		t.Run(name, func(t *testing.T) {
			cluster, reader := wideTopic(t)
			reader.Pause = func(int) {}
			err := reader.Client.ProduceSync(t.Context(), &kgo.Record{Topic: "wide"}).FirstErr()
			if err != nil {
				t.Fatal(err)
			}
			ranges, err := reader.Bounds(t.Context(), -1, 0, 0, -1)
			if err != nil {
				t.Fatal(err)
			}
			left := withheld
			cluster.ControlKey(int16(kmsg.Fetch), func(req kmsg.Request) (kmsg.Response, error, bool) {
				cluster.KeepControl()
				left--
				return req.ResponseKind(), nil, left >= 0
			})
			p, err := reader.Search(t.Context(), sysclock.New(), records.Query{Ranges: ranges}, func([]*records.Record, records.Progress) error { return nil })
			if withheld == math.MaxInt && (err == nil || !strings.Contains(err.Error(), "returns no records")) {
				t.Errorf("the search ended with %v", err)
			}
			if withheld < math.MaxInt && (err != nil || p.Found != 1) {
				t.Errorf("found %d records, want 1: %v", p.Found, err)
			}
		})
	}
}
