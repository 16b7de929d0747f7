package streams_test

import (
	"fmt"
	"strings"
	"sync"
	"testing"
	"testing/synctest"

	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/moldau/moldau/streams"
)

// bytePool makes the client clear the decompressed bytes of recycled records.
type bytePool struct{}

func (bytePool) GetDecompressBytes([]byte, kgo.CompressionCodecType) []byte { return nil }
func (bytePool) PutDecompressBytes([]byte)                                  {}

// recordKeeper keeps the records that a client has fetched.
type recordKeeper struct{ records *sync.Map }

func (k recordKeeper) OnFetchRecordUnbuffered(r *kgo.Record, _ bool) { k.records.Store(r, nil) }

// TestRecyclingKeepsRecordsIntact copies compressed batches of many sizes.
func TestRecyclingKeepsRecordsIntact(t *testing.T) {
	keeper := recordKeeper{&sync.Map{}}
	for name, option := range map[string]kgo.Opt{"default": kgo.WithHooks(), "own pool": kgo.WithPools(bytePool{}), "own hook": kgo.WithHooks(keeper)} {
		t.Run(name, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) { copyBatches(t, option) })
		})
	}
	for r := range keeper.records.Range {
		if r.(*kgo.Record).Topic != "in" {
			t.Fatal("a record of the hook was recycled")
		}
	}
}

func copyBatches(t *testing.T, option kgo.Opt) {
	cluster, dialer := virtualCluster(t, "in", "out")
	b := streams.New("app")
	streams.From(b, "in", text{}, text{}).To("out")
	app, err := streams.NewApp(build(t, b), streams.Config{Brokers: cluster.ListenAddrs(), Client: []kgo.Opt{dialer, option}})
	if err != nil {
		t.Fatal(err)
	}
	defer start(t, app)()
	cl := virtualClient(t, cluster, dialer, "out")
	describe := func(r *kgo.Record) string { return fmt.Sprintf("%s %s %s", r.Key, r.Value, r.Headers) }
	for _, size := range []int{200, 3, 130, 256, 1, 200} {
		var sent, got []*kgo.Record
		for i := range size {
			r := &kgo.Record{Topic: "in", Key: fmt.Append(nil, size, i), Value: []byte(strings.Repeat("v", 100+i))}
			if i%3 == 0 {
				r.Headers = []kgo.RecordHeader{{Key: "h", Value: r.Key}}
			}
			sent = append(sent, r)
		}
		err := cl.ProduceSync(t.Context(), sent...).FirstErr()
		if err != nil {
			t.Fatal(err)
		}
		for len(got) < size {
			got = append(got, cl.PollFetches(t.Context()).Records()...)
		}
		for i := range sent {
			if describe(got[i]) != describe(sent[i]) {
				t.Fatalf("got %q, want %q", describe(got[i]), describe(sent[i]))
			}
		}
	}
}
