package quorum

import (
	"cmp"
	"errors"
	"fmt"
	"time"

	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/moldau/moldau/broker/cluster/controller"
	"github.com/moldau/moldau/broker/cluster/raftmeta"
	"github.com/moldau/moldau/broker/event"
	"github.com/moldau/moldau/broker/kafka"
	"github.com/moldau/moldau/broker/metadata/metaimage/published"
	"github.com/moldau/moldau/clock"
	"github.com/moldau/moldau/internal/base/life"
	"github.com/moldau/moldau/net/transport"
)

// Limits and timeouts that have no Kafka property.
const (
	inboxLenMax       = 1024             // messages queued for the loop
	proposalsMax      = 256              // Raft entries in flight
	raftBatchMax      = 512              // entries per Raft batch; exceeds proposalsMax so that proposing never blocks
	parkedFetchMax    = 1024             // fetches that wait for records
	observersMax      = 4096             // observers that are tracked
	raftTrailingLen   = 4 * raftBatchMax // entries retained before a snapshot, for lagging voters
	feedTrailingBytes = 1 << 20          // committed bytes retained before a snapshot, for lagging observers
	fetchBytesMax     = 8 << 20          // bytes per fetch response, regardless of the request
	observerExpiry    = 5 * time.Minute  // an observer that stops fetching is dropped after this time
	stopWaitMax       = time.Second      // how long a clean stop waits for in-flight work
	progressMax       = 64               // current and former voters whose log ends are tracked
	stallLimitMax     = 3 * time.Second  // the limit up to which StallLimit adapts
	snapshotRetry     = time.Second      // delay after a failed snapshot
)

// Endpoint is an address of the controller listener.
type Endpoint = kafka.Endpoint

// Config configures the controller role. Fields are required unless noted otherwise.
type Config struct {
	Clock   clock.Clock
	Network transport.Network
	Events  event.Sink
	Holder  *published.Holder
	// Store must be open. The Quorum closes it.
	Store *raftmeta.Store
	// Machine configures the state machine. It also provides the node id and the cluster id.
	Machine controller.Config
	// Directory is the metadata directory's id.
	Directory kafka.UUID
	// Incarnation identifies this run of the node.
	Incarnation kafka.UUID
	// Endpoints are the controller listener's advertised addresses.
	Endpoints []Endpoint
	// Alone is set if no other controller is configured. The metadata log may still name others.
	Alone bool
	// Addresses returns the possible addresses of a node's controller listener, most likely first.
	// It is nil if no other node is known.
	Addresses func(node int32) []string
	// Call sends one request to another voter on a new connection, until stop is closed. If it is nil,
	// the active controller never steps back.
	Call func(network transport.Network, address string, req kmsg.Request, stop <-chan struct{}) (kmsg.Response, error)
	// Dedicated is set if the node has no broker. It then probes the other voters with Call.
	Dedicated bool
	// SnapshotBytes is the number of record bytes after which a new snapshot is written
	// (metadata.log.max.record.bytes.between.snapshots).
	SnapshotBytes int64
	// SnapshotInterval is the time after which a new snapshot is written if anything was committed
	// (metadata.log.max.snapshot.interval.ms). Zero disables it.
	SnapshotInterval time.Duration
	// StallLimit is how long a metadata store call may take before Raft's connections are closed
	// until it returns (moldau.disk.stall.ms).
	StallLimit time.Duration
	// ClockDifferenceMax is how far this node's wall clock may differ from the cluster's before the
	// role reports it. It is 0 on a node whose broker reports it.
	ClockDifferenceMax time.Duration
	// Raft's timeouts with several voters. RaftHeartbeat is how long a voter waits for the leader
	// before it starts an election (moldau.raft.heartbeat.ms). RaftElection is how long an election
	// may take before another starts (controller.quorum.election.timeout.ms). RaftLease is how long
	// a leader continues without a majority (moldau.raft.lease.ms). Zero selects the default.
	RaftHeartbeat, RaftElection, RaftLease time.Duration
	// TrailingLen is the number of entries that Raft retains before a snapshot, so that a slightly
	// lagging voter does not need the snapshot. TrailingBytes is the number of bytes retained for
	// observers. Zero selects the default, and a negative value retains nothing.
	TrailingLen   int
	TrailingBytes int64
	// OnFailure is called when the role cannot continue, for example after a store failure or an
	// unknown record. The node must stop. OnFailure must not block.
	OnFailure func(error)
	// OnTwin is called when another process runs as this same controller. The arguments are that
	// process's address and whether it is active or still starting. The node must stop. OnTwin may
	// be nil.
	OnTwin func(address string, takesPart bool)
	// Life cancels pending waits when the node is gone. A nil Life never ends.
	Life *life.Life
}

func (c *Config) validate() error {
	switch {
	case c.Clock == nil, c.Network == nil, c.Events == nil, c.Holder == nil, c.Store == nil, c.OnFailure == nil:
		return errors.New("quorum config: clock, network, events, holder, store and failure callback are required")
	case c.SnapshotBytes <= 0 || c.StallLimit <= 0:
		return fmt.Errorf("quorum config: snapshot bytes %d and stall limit %s must be positive", c.SnapshotBytes, c.StallLimit)
	case len(c.Endpoints) == 0:
		return errors.New("quorum config: no endpoint")
	}
	return c.Machine.Validate()
}

// leaderTimeout returns how long a voter waits for a message from the leader.
func (c *Config) leaderTimeout() time.Duration { return cmp.Or(c.RaftHeartbeat, leaderTimeoutDefault) }

// electionTimeout returns how long an election or a transfer of leadership may take.
func (c *Config) electionTimeout() time.Duration {
	return max(c.RaftElection, c.leaderTimeout()+c.leaderTimeout()/2)
}

// self returns this node as a Raft peer.
func (c *Config) self() raftmeta.Peer {
	return raftmeta.Peer{Node: c.Machine.NodeID, Directory: c.Directory}
}
