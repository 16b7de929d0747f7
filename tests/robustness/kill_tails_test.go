package robustness

import (
	"context"
	"strings"
	"sync"

	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/moldau/moldau/internal/testkit/node"
	"github.com/moldau/moldau/internal/testkit/wait"
)

// The partitions of busyTopic receive enough to keep their newest records in memory, but only shortly
// before a kill. Its segments hold the records of a few rounds.
const busyTopic, busySegmentBytes = "busy", "16777216"

// busyValueBytes returns the size of record n. Partition 1 also has batches that bypass the journal.
func busyValueBytes(partition int32, n int) int {
	if partition == 1 && n%8 == 7 {
		return 400 << 10
	}
	return 24 << 10
}

// writesDirectly reports whether the node's file system supports direct writes and tails.
func writesDirectly(n *node.Node) bool { return strings.Contains(n.Log(), "writes=direct") }

// produceBusy writes to busyTopic while allowBusy permits it.
func (k *killer) produceBusy(ctx context.Context, wg *sync.WaitGroup) {
	c := k.producer(kgo.ProducerBatchCompression(kgo.NoCompression()))
	pace := func() {
		select {
		case <-k.busy:
		case <-ctx.Done():
		}
	}
	for p := range killTopics[busyTopic].partitions {
		wg.Go(func() { k.produceTo(ctx, c, partitionID{busyTopic, p}, pace) })
	}
}

// allowBusy lets the producer of busyTopic run until stop is called.
func (k *killer) allowBusy() (stop func()) {
	stopped := make(chan struct{})
	go func() {
		for {
			select {
			case k.busy <- struct{}{}:
			case <-stopped:
				return
			}
		}
	}()
	return func() { close(stopped) }
}

// awaitTails waits until all partitions of busyTopic have tails, and some bytes have bypassed the page cache.
func (k *killer) awaitTails() {
	k.t.Helper()
	if !writesDirectly(k.node) {
		return
	}
	wait.For(k.t, waitTimeout, func() error {
		tails, direct := metric(k.t, k.node, "moldau_disk_tails"), metric(k.t, k.node, "moldau_disk_tail_direct_bytes_total")
		return wait.Expect(tails >= float64(killTopics[busyTopic].partitions) && direct > 0, "%v tails and %v direct bytes", tails, direct)
	})
	k.withTails++
}
