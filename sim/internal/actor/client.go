package actor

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
	AnyNode      = int32(-1)              // no specific broker
)

// Client holds one actor's connections and view of the cluster. It is not safe for concurrent use.
type Client struct {
	Env         *Env
	CallTimeout time.Duration // timeout of a call
	Links       []*Link       // at most one per node
	Parked      []*Link       // open, but no longer used; see park
	Brokers     []KafkaBroker
	Leaders     map[Part]leader
	Stale       bool       // the leaders must be refreshed
	asked       clock.Mono // time of the last refresh, or 0
	failures    int        // since the last response
	Hasty       bool       // always use the minimum backoff
	Versions    versions
	// ByID makes the client refer to topics only by ID, because their names may be reused.
	ByID bool
	// GroupLogs is the number of partitions of the offsets topic, or 0 if it is not known yet.
	GroupLogs int32
	// roles holds the former leaders and coordinators of a client that clings; see cling.
	roles map[Role]*holders
}

// KafkaBroker is a broker's address.
type KafkaBroker struct {
	Node int32
	Addr string
}

// Part identifies a partition.
type Part struct {
	Topic  [16]byte
	Number int32
}

// leader is a partition's leader and leader epoch.
type leader struct {
	Node  int32
	Epoch int32
}

func NewClient(env *Env, limit time.Duration) *Client {
	return &Client{Env: env, CallTimeout: limit, Leaders: map[Part]leader{}, Stale: true, Versions: versions{Drawn: map[int16]uint32{}}}
}

// Close closes all connections.
func (c *Client) Close() {
	for _, l := range append(c.Links, c.Parked...) {
		l.Close(ErrGivenUp)
	}
	c.Links, c.Parked = nil, nil
}

// Link returns the connection to a node, or to any known node for AnyNode. If there is no
// connection, link makes one attempt to connect. On failure it backs off and returns nil, so
// callers can simply retry.
func (c *Client) Link(node int32) *Link {
	asked := node
	for i, l := range c.Links {
		if l.Node != node && node != AnyNode {
			continue
		}
		if !l.IsDead() {
			return l
		}
		l.Close(ErrGivenUp)
		c.Links = append(c.Links[:i], c.Links[i+1:]...)
		c.Stale = true
		break
	}
	node, addr := c.address(node)
	if asked != node {
		c.Stale = true // a refresh may return the node again
		return c.Link(AnyNode)
	}
	l, err := Dial(c.Env, node, addr, min(dialLimit, c.CallTimeout))
	if err != nil {
		// Forget the node's leaderships until the next refresh. Otherwise one step would wait for the
		// dial timeout once for each partition of an offline node.
		maps.DeleteFunc(c.Leaders, func(_ Part, l leader) bool { return l.Node == node })
		c.Failed(fmt.Errorf("connect to %s: %w", addr, err))
		return nil
	}
	c.Links = append(c.Links, l)
	if c.Versions.supported == nil && !c.learnVersions(l) {
		return nil
	}
	return l
}

// address returns the node and address to connect to: the given node if it is known, and otherwise
// a node that can provide metadata.
func (c *Client) address(node int32) (int32, string) {
	for _, b := range c.Brokers {
		if b.Node == node {
			return node, b.Addr
		}
	}
	drawn := c.Env.Rand.IntN(len(c.Env.Bootstrap))
	if c.failures >= drawsMax { // random draws may keep picking an offline node
		drawn = c.failures % len(c.Env.Bootstrap)
	}
	return AnyNode, c.Env.Bootstrap[drawn]
}

// AnyBroker draws a known broker. It returns AnyNode if there is none.
func (c *Client) AnyBroker() int32 {
	if len(c.Brokers) == 0 {
		return AnyNode
	}
	return Pick(c.Env.Rand, c.Brokers...).Node
}

// Failed backs off exponentially after a failure.
func (c *Client) Failed(err error) {
	wait := min(backoffMax, backoffFirst<<min(c.failures, 8))
	if c.Hasty {
		wait = backoffFirst
	}
	if c.failures == 0 {
		c.Env.Trace(err.Error())
	}
	c.failures++
	c.Stale = true
	c.Pause(wait/2 + time.Duration(c.Env.Rand.Int64N(int64(wait))))
}

// Succeeded resets the backoff.
func (c *Client) Succeeded() { c.failures = 0 }

// Pause sleeps for d or until the actor is stopped.
func (c *Client) Pause(d time.Duration) { c.Env.Clock.Sleep(d, c.Env.Stop) }

// Moved reports whether an error code indicates stale metadata. If so, it schedules a refresh.
func (c *Client) Moved(code int16) bool {
	switch kafka.ErrorCode(code) {
	case kafka.ErrUnknownTopicOrPartition, kafka.ErrLeaderNotAvailable, kafka.ErrNotLeaderOrFollower,
		kafka.ErrFencedLeaderEpoch, kafka.ErrUnknownLeaderEpoch, kafka.ErrUnknownTopicID,
		kafka.ErrInconsistentTopicID, kafka.ErrKafkaStorageError, kafka.ErrReplicaNotAvailable:
		c.Stale = true
		return true
	}
	return false
}
