package broker_test

import (
	"bytes"
	"runtime"
	"runtime/metrics"
	"slices"
	"sync"
	"sync/atomic"
	"testing"

	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/moldau/moldau/broker/kafka"
	"github.com/moldau/moldau/broker/storage/batch"
	"github.com/moldau/moldau/disk/memfs"
)

// Small batches that decompress to 100 MB arrive on many connections concurrently. Only one at a
// time gets that much memory, and ordinary compressed batches do not wait behind them.
func TestDecompressionBombs(t *testing.T) {
	if testing.Short() {
		t.Skip("uses much memory")
	}
	for _, codec := range []batch.Codec{batch.CodecZstd, batch.CodecGzip} {
		t.Run(codec.String(), func(t *testing.T) { testBombs(t, codec) })
	}
}

// A request whose rewritten batches exceed the rewrite buffer is appended completely and in order.
func TestRequestLargerThanRewriteBuffer(t *testing.T) {
	n := startNode(t, memfs.New())
	defer n.stop()
	c := n.client()
	c.createTopic("t", 1, anyAge, "compression.type=uncompressed")
	bomb := encoded(t, batch.BuilderOptions{Compression: batch.Compression{Codec: batch.CodecZstd}}, batch.NewRecord{Key: []byte("k"), Value: make([]byte, 1_000_000)})
	for i, p := range c.produceMany("t", 0, 80, 60_000, bomb) {
		if p.ErrorCode != 0 || p.BaseOffset != int64(i) {
			t.Fatalf("batch %d: %s at %d", i, kafka.ErrorCode(p.ErrorCode), p.BaseOffset)
		}
	}
}

// produceMany sends one request that contains the same batch count times for a partition.
func (c *client) produceMany(topic string, partition int32, count int, timeoutMs int32, raw []byte) []kmsg.ProduceResponseTopicPartition {
	c.t.Helper()
	return c.produceParts(topic, timeoutMs, slices.Repeat([]kmsg.ProduceRequestTopicPartition{{Partition: partition, Records: raw}}, count))
}

// produceParts sends one request with the given batches.
func (c *client) produceParts(topic string, timeoutMs int32, parts []kmsg.ProduceRequestTopicPartition) []kmsg.ProduceResponseTopicPartition {
	c.t.Helper()
	req := &kmsg.ProduceRequest{Version: 9, Acks: -1, TimeoutMillis: timeoutMs, Topics: []kmsg.ProduceRequestTopic{{Topic: topic, Partitions: parts}}}
	return c.roundTrip(req).(*kmsg.ProduceResponse).Topics[0].Partitions
}

func testBombs(t *testing.T, codec batch.Codec) {
	const (
		connections = 8
		bombsEach   = 2
		// liveMax is the size of four bombs. Only one is live, but memory allocated or released
		// during the collector's mark phase also counts as live. All bombs together would take more
		// than twice this limit.
		liveMax = 400 << 20
	)
	n := startNode(t, memfs.New())
	defer n.stop()
	n.client().createTopic("t", 1, anyAge)
	bomb := bytes.Clone(encoded(t, batch.BuilderOptions{Compression: batch.Compression{Codec: codec}}, batch.NewRecord{Key: []byte("k"), Value: make([]byte, 100<<20)}))
	small := records(t, codec, "x")
	runtime.GC()
	// Measure live memory only. The amount of uncollected garbage depends on the collector and on
	// the host's load.
	live := []metrics.Sample{{Name: "/gc/heap/live:bytes"}}
	var done atomic.Bool
	peak := uint64(0)
	var watch, senders sync.WaitGroup
	watch.Go(func() {
		for !done.Load() {
			metrics.Read(live)
			peak = max(peak, live[0].Value.Uint64())
			runtime.Gosched()
		}
	})
	for range connections {
		senders.Go(func() {
			c := n.client()
			for range bombsEach {
				raw := append([]byte(nil), bomb...)
				if p := c.produce("t", 0, -1, raw); p.ErrorCode != 0 {
					t.Errorf("bomb: %s", kafka.ErrorCode(p.ErrorCode))
				}
				if p := c.produce("t", 0, -1, append([]byte(nil), small...)); p.ErrorCode != 0 {
					t.Errorf("small batch: %s", kafka.ErrorCode(p.ErrorCode))
				}
			}
		})
	}
	senders.Wait()
	done.Store(true)
	watch.Wait()
	t.Logf("peak of what lives %d MiB", peak>>20)
	if peak > liveMax {
		t.Errorf("%d MiB were live", peak>>20)
	}
}
