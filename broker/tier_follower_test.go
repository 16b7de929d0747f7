package broker_test

import (
	"encoding/binary"
	"sync/atomic"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/moldau/moldau/broker/config"
	"github.com/moldau/moldau/broker/kafka"
	"github.com/moldau/moldau/broker/partition/replica"
	"github.com/moldau/moldau/net/transport"
)

// staleNetwork fails a node's fetches of the metadata while stale is set.
type staleNetwork struct {
	transport.Network
	stale  atomic.Bool
	failed atomic.Bool
}

func (n *staleNetwork) Dial(address string, timeout time.Duration, stop <-chan struct{}) (transport.Conn, error) {
	conn, err := n.Network.Dial(address, timeout, stop)
	if err != nil || address != controllerAddress(1) {
		return conn, err
	}
	return staleConn{conn, n}, nil
}

type staleConn struct {
	transport.Conn
	net *staleNetwork
}

func (c staleConn) Write(frame []byte) (int, error) {
	if c.net.stale.Load() && len(frame) >= 6 && kmsg.Key(binary.BigEndian.Uint16(frame[4:])) == kmsg.Fetch {
		c.net.failed.Store(true)
		return 0, transport.ErrClosed
	}
	return c.Conn.Write(frame)
}

// The follower adopts its leader's local start before it learns that the topic is tiered.
func TestStaleFollowerDoesNotReportUploadedRecordsAsDeleted(t *testing.T) {
	w := newTierWorld(t, config.Property{Name: "replica.selector.class", Value: config.RackAwareSelector})
	network := &staleNetwork{Network: w.net}
	w.nodeNet = network
	follower := w.begin(2, append(w.properties, joinFirst, config.Property{Name: "listeners", Value: "PLAINTEXT://n2:9092"})...)
	follower.awaitReady()
	w.createLedBy("t", []int32{1, 2}, "internal.segment.bytes=1750")
	w.write(0, 65)
	consumer := follower.client()
	fetch := func(offset int64) kmsg.FetchResponseTopicPartition { return consumer.fetchFrom("rack", "t", 0, offset) }

	network.stale.Store(true)
	w.createTopic("other", 1) // ends the fetch that is waiting
	w.eventually("a failed fetch", network.failed.Load)
	code, message := w.alterTopic("remote.storage.enable=true", "local.retention.bytes=0")
	if code != kafka.ErrNone {
		t.Fatal(message)
	}
	w.awaitOffset(replica.TimestampEarliestLocal, 60)
	w.eventually("the follower's local start", func() bool { return fetch(60).LogStartOffset == 60 })
	if code := kafka.ErrorCode(fetch(10).ErrorCode); code != kafka.ErrOffsetNotAvailable {
		t.Errorf("the stale follower returns %s", code.Name())
	}

	network.stale.Store(false)
	w.eventually("the uploaded records", func() bool { return len(fetch(10).RecordBatches) > 0 })
	w.deleteRecords("t", 0, 20)
	w.eventually("the deletion", func() bool { return kafka.ErrorCode(fetch(10).ErrorCode) == kafka.ErrOffsetOutOfRange })
}
