package workload

import (
	"fmt"
	"maps"
	"time"

	"github.com/moldau/moldau/broker/kafka"
	"github.com/moldau/moldau/clock"
)

const (
	dialLimit    = 3 * time.Second        // timeout of one connection attempt
	backoffFirst = 30 * time.Millisecond  // after a failure; doubles each time
	backoffMax   = 800 * time.Millisecond // between attempts
	drawsMax     = 3                      // consecutive attempts at random nodes, before switching to round-robin
	refreshEvery = 100 * time.Millisecond // minimum interval while leaders are missing
	anyNode      = int32(-1)              // no specific broker
)

// client holds one actor's connections and view of the cluster. It is not safe for concurrent use.
type client struct {
	env      *Env
	limit    time.Duration // timeout of a call
	links    []*link       // at most one per node
	parked   []*link       // open, but no longer used; see park
	brokers  []kafkaBroker
	leaders  map[part]leader
	stale    bool       // the leaders must be refreshed
	asked    clock.Mono // time of the last refresh, or 0
	failures int        // since the last response
	hasty    bool       // always use the minimum backoff
	versions versions
	// byID makes the client refer to topics only by ID, because their names may be reused.
	byID bool
	// groupLogs is the number of partitions of the offsets topic, or 0 if it is not known yet.
	groupLogs int32
	// roles holds the former leaders and coordinators of a client that clings; see cling.
	roles map[role]*holders
}

// kafkaBroker is a broker's address.
type kafkaBroker struct {
	node int32
	addr string
}

// part identifies a partition.
type part struct {
	topic  [16]byte
	number int32
}

// leader is a partition's leader and leader epoch.
type leader struct {
	node  int32
	epoch int32
}

func newClient(env *Env, limit time.Duration) *client {
	return &client{env: env, limit: limit, leaders: map[part]leader{}, stale: true, versions: versions{drawn: map[int16]uint32{}}}
}

// close closes all connections.
func (c *client) close() {
	for _, l := range append(c.links, c.parked...) {
		l.close(errGivenUp)
	}
	c.links, c.parked = nil, nil
}

// link returns the connection to a node, or to any known node for anyNode. If there is no
// connection, link makes one attempt to connect. On failure it backs off and returns nil, so
// callers can simply retry.
func (c *client) link(node int32) *link {
	asked := node
	for i, l := range c.links {
		if l.node != node && node != anyNode {
			continue
		}
		if !l.isDead() {
			return l
		}
		l.close(errGivenUp)
		c.links = append(c.links[:i], c.links[i+1:]...)
		c.stale = true
		break
	}
	node, addr := c.address(node)
	if asked != node {
		c.stale = true // a refresh may return the node again
		return c.link(anyNode)
	}
	l, err := dial(c.env, node, addr, min(dialLimit, c.limit))
	if err != nil {
		// Forget the node's leaderships until the next refresh. Otherwise one step would wait for the
		// dial timeout once for each partition of an offline node.
		maps.DeleteFunc(c.leaders, func(_ part, l leader) bool { return l.node == node })
		c.failed(fmt.Errorf("connect to %s: %w", addr, err))
		return nil
	}
	c.links = append(c.links, l)
	if c.versions.supported == nil && !c.learnVersions(l) {
		return nil
	}
	return l
}

// address returns the node and address to connect to: the given node if it is known, and otherwise
// a node that can provide metadata.
func (c *client) address(node int32) (int32, string) {
	for _, b := range c.brokers {
		if b.node == node {
			return node, b.addr
		}
	}
	drawn := c.env.Rand.IntN(len(c.env.Bootstrap))
	if c.failures >= drawsMax { // random draws may keep picking an offline node
		drawn = c.failures % len(c.env.Bootstrap)
	}
	return anyNode, c.env.Bootstrap[drawn]
}

// failed backs off exponentially after a failure.
func (c *client) failed(err error) {
	wait := min(backoffMax, backoffFirst<<min(c.failures, 8))
	if c.hasty {
		wait = backoffFirst
	}
	if c.failures == 0 {
		c.env.trace(err.Error())
	}
	c.failures++
	c.stale = true
	c.pause(wait/2 + time.Duration(c.env.Rand.Int64N(int64(wait))))
}

// succeeded resets the backoff.
func (c *client) succeeded() { c.failures = 0 }

// pause sleeps for d or until the actor is stopped.
func (c *client) pause(d time.Duration) { c.env.Clock.Sleep(d, c.env.Stop) }

// moved reports whether an error code indicates stale metadata. If so, it schedules a refresh.
func (c *client) moved(code int16) bool {
	switch kafka.ErrorCode(code) {
	case kafka.ErrUnknownTopicOrPartition, kafka.ErrLeaderNotAvailable, kafka.ErrNotLeaderOrFollower,
		kafka.ErrFencedLeaderEpoch, kafka.ErrUnknownLeaderEpoch, kafka.ErrUnknownTopicID,
		kafka.ErrInconsistentTopicID, kafka.ErrKafkaStorageError, kafka.ErrReplicaNotAvailable:
		c.stale = true
		return true
	}
	return false
}
