package records

import (
	"bytes"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kfake"
	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/moldau/moldau/clock/sysclock"
)

func TestNewestSearchHoldsFewLargeRecords(t *testing.T) {
	const count, valueBytes = 40, 500_000
	cluster, err := kfake.NewCluster(kfake.NumBrokers(1), kfake.SeedTopics(1, "t"))
	if err != nil {
		t.Fatal(err)
	}
	defer cluster.Close()
	client, err := kgo.NewClient(kgo.SeedBrokers(cluster.ListenAddrs()...))
	if err != nil {
		t.Fatal(err)
	}
	defer client.Close()
	value := func(offset int) []byte { return bytes.Repeat([]byte{byte(offset)}, valueBytes) }
	for i := range count {
		r := &kgo.Record{Topic: "t", Value: value(i), Timestamp: time.UnixMilli(int64(i + 1))}
		err := client.ProduceSync(t.Context(), r).FirstErr()
		if err != nil {
			t.Fatal(err)
		}
	}
	next := count - 1
	reader, q := &Reader{Client: client, Topic: "t"}, Query{Ranges: []Range{{To: count}}, Newest: true, Limit: count}
	_, err = reader.Search(t.Context(), sysclock.New(), q, func(found []*Record, _ Progress) error {
		if len(found)*valueBytes > heldBytesMax {
			t.Errorf("the search has held %d records", len(found))
		}
		for _, r := range found {
			if !bytes.Equal(r.Value, value(next)) {
				t.Errorf("got offset %d with %d bytes, want offset %d", r.Offset, len(r.Value), next)
			}
			next--
		}
		return nil
	})
	if err != nil || next != -1 {
		t.Errorf("the search has stopped before offset %d: %v", next, err)
	}
}
