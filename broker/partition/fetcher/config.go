package fetcher

import (
	"errors"
	"math"
	"time"

	"github.com/moldau/moldau/broker/event"
	"github.com/moldau/moldau/broker/kafka"
	"github.com/moldau/moldau/broker/partition/relay"
	"github.com/moldau/moldau/broker/storage/buffer"
	"github.com/moldau/moldau/clock"
	"github.com/moldau/moldau/internal/base/life"
	"github.com/moldau/moldau/net/transport"
)

// Limits and delays that have no Kafka property.
const (
	// stragglerWait is how long the next fetch waits for replicas that have not written their last
	// response, once other replicas are ready.
	stragglerWait = 2 * time.Millisecond
	// fetchesMax is the maximum number of outstanding requests per peer: one that waits at the
	// leader and one that releases it.
	fetchesMax = 2
	// backoffMin is the initial backoff after a failure. It doubles with each failure.
	backoffMin = 5 * time.Millisecond
	// overdueAfter is how long after WaitMax a response counts as overdue.
	overdueAfter = 500 * time.Millisecond
	// dialTimeout is the timeout for opening a connection.
	dialTimeout = time.Second
	// responseBytesMax is the largest frame size in the Kafka protocol. A response may exceed the
	// requested size by one batch, and only the leader's configuration limits the size of that
	// batch.
	responseBytesMax = math.MaxInt32
	// pinnedBytesMax limits the memory of a peer's responses that wait to be written to one log
	// directory. Above the limit, fetching for that directory pauses. Config.Memory can lower it.
	pinnedBytesMax = 64 << 20
	// responseOverheadBytes is the size of a typical response without its records: about 50 bytes
	// for each of 20,000 partitions.
	responseOverheadBytes = 1 << 20
	// readChunkBytes is the number of bytes after which the read timeout is reset.
	readChunkBytes = 256 << 10
	// batchesMax is the maximum number of batches per replica in one response.
	batchesMax = 4096
	clientID   = "moldau-follower"
)

// Config configures a Fetcher. All fields except WindowBytes, Memory, Relay, Mixed, Throttle, ArrivalMax
// and Life must be set.
type Config struct {
	NodeID  int32
	Clock   clock.Clock
	Network transport.Network
	Entropy clock.Entropy // for jitter
	Events  event.Sink
	// Listener is the name of the inter-broker listener.
	Listener string
	// BrokerEpoch returns the epoch under which this broker is registered, or -1.
	BrokerEpoch func() int64
	// WaitMax is replica.fetch.wait.max.ms.
	WaitMax time.Duration
	// MinBytes is replica.fetch.min.bytes.
	MinBytes int32
	// PartitionBytes is replica.fetch.max.bytes. AnswerBytes is replica.fetch.response.max.bytes.
	PartitionBytes, AnswerBytes int32
	// WindowBytes is moldau.replica.stream.window.bytes. If it is 0, the leaders do not stream.
	WindowBytes int32
	Memory      Memory
	// Relay receives records through the object store. If it is nil, all records use the network.
	Relay *relay.Service
	// Mixed is set if a leader may run Apache Kafka.
	Mixed bool
	// BackoffMax is replica.fetch.backoff.ms.
	BackoffMax time.Duration
	// Timeout is replica.socket.timeout.ms.
	Timeout time.Duration
	// Throttle limits the fetch rate of replicas that are not in sync. If it is nil, there is no
	// limit.
	Throttle Throttle
	// ArrivalMax is the lag below which Throttle does not delay a replica (see quota.Arrival).
	ArrivalMax time.Duration
	// Life cancels all waits when the node terminates. If it is nil, waits are never canceled.
	Life *life.Life
}

// Throttle limits the replication rate.
type Throttle interface {
	// Owes returns how long a replica must wait before its next fetch.
	Owes(id kafka.TopicPartition, follower int32) time.Duration
	// Took records fetched bytes.
	Took(id kafka.TopicPartition, follower int32, bytes int)
}

// wholeBytesMax returns the size up to which a response's memory is allocated in one piece. That is
// the largest requested size, limited to the largest buffer that is cached.
func (c *Config) wholeBytesMax() int { return wholeBytes(c.AnswerBytes) }

// wholeBytes returns the size of a response with the given bytes of records, up to buffer.SizeMax.
func wholeBytes(recordBytes int32) int {
	return int(min(int64(recordBytes)+responseOverheadBytes, buffer.SizeMax))
}

func (c *Config) validate() error {
	switch {
	case c.Clock == nil, c.Network == nil, c.Entropy == nil, c.Events == nil, c.BrokerEpoch == nil:
		return errors.New("fetcher config: clock, network, entropy, events and broker epoch are required")
	case c.Listener == "" || c.Timeout <= 0:
		return errors.New("fetcher config: the inter-broker listener and a timeout are required")
	}
	return nil
}
