package broker_test

import (
	"encoding/binary"
	"io"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/moldau/moldau/broker/config"
	"github.com/moldau/moldau/broker/event"
	"github.com/moldau/moldau/broker/storage/batch"
	"github.com/moldau/moldau/disk/memfs"
)

// heldCleaner is an event sink that blocks the cleaner after its first log, as a slow disk would.
type heldCleaner struct {
	once           sync.Once
	held, released chan struct{}
}

func (h *heldCleaner) Emit(e event.Event) {
	if e.Kind() == "log-cleaned" {
		h.once.Do(func() { close(h.held) })
		<-h.released
	}
}

// A stopping broker no longer follows the metadata log. While it waits for its cleaner, it closes a
// connection that requests metadata, and does not answer with outdated leaders.
func TestStoppingBrokerServesNoMetadata(t *testing.T) {
	for _, req := range []kmsg.Request{kmsg.NewPtrMetadataRequest(), kmsg.NewPtrDescribeConfigsRequest()} {
		t.Run(kmsg.NameForKey(req.Key()), func(t *testing.T) { checkStoppingBrokerRejects(t, req) })
	}
}

func checkStoppingBrokerRejects(t *testing.T, req kmsg.Request) {
	cleaner := &heldCleaner{held: make(chan struct{}), released: make(chan struct{})}
	n, err := launch(t, memfs.New(), 7, cleaner, config.Property{Name: "log.cleaner.backoff.ms", Value: "0"})
	if err != nil {
		t.Fatal(err)
	}
	defer n.stop()
	defer close(cleaner.released)
	c := n.client()
	c.createTopic("t", 1, "cleanup.policy=compact", "min.cleanable.dirty.ratio=0", "segment.ms=1")
	deadline := time.Now().Add(testTimeout)
	for held := false; !held; {
		if r := c.produce("t", 0, -1, records(t, batch.CodecNone, strings.Repeat("x", 300))); r.ErrorCode != 0 || time.Now().After(deadline) {
			t.Fatalf("the cleaner has not run: %+v", r)
		}
		select {
		case <-cleaner.held:
			held = true
		default:
		}
	}

	n.cancel()
	for time.Now().Before(deadline) {
		var size [4]byte
		c.sendOnly(req)
		if _, err := io.ReadFull(c.conn, size[:]); err != nil {
			return
		}
		if _, err := io.CopyN(io.Discard, c.conn, int64(binary.BigEndian.Uint32(size[:]))); err != nil {
			t.Fatal(err)
		}
	}
	t.Error("the stopping broker still responds")
}
