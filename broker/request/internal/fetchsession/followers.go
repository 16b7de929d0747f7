package fetchsession

import (
	"sync"
	"time"

	"github.com/moldau/moldau/broker/kafka"
	"github.com/moldau/moldau/broker/partition/shard"
	"github.com/moldau/moldau/clock"
)

// Followers tracks the connection on which each broker fetches as a follower. A broker uses one
// connection at a time, so a second connection means that the first has failed, even if this node
// has not noticed. Requests that still arrive on the first connection are stale. They would undo
// the follower's newer positions and direct the shards' notifications to a dead connection.
//
// Requests on a failed connection can also arrive after those of its successor. The later arrival
// still wins. It closes the live connection, the follower reconnects immediately, and by then
// nothing from the older connection can remain.
type Followers struct {
	cfg FollowersConfig

	mu       sync.Mutex
	byBroker map[int32]followed
}

// followed is a broker's connection and the broker epoch that it fetches with.
type followed struct {
	conn  *Follower
	epoch int64
}

// FollowersConfig configures the sessions of followers.
type FollowersConfig struct {
	Clock   clock.Clock
	Entropy clock.Entropy
	// PartitionsMax is the maximum number of partitions in a session.
	PartitionsMax int
	// Throttle is nil if replication is not throttled.
	Throttle Throttle
	// ArrivalMax is the lag below which Throttle does not delay a follower (see quota.Arrival).
	ArrivalMax time.Duration
}

// Throttle reports how long a follower must wait before it gets more data from a partition.
type Throttle interface {
	Owes(id kafka.TopicPartition, follower int32) time.Duration
}

// Conn is a follower's connection. It is closed when a newer connection replaces it.
type Conn interface{ Close() }

// NewFollowers returns a Followers without connections.
func NewFollowers(cfg FollowersConfig) *Followers {
	return &Followers{cfg: cfg, byBroker: make(map[int32]followed)}
}

// Open returns the state for a new connection. Its first full fetch starts a session.
func (f *Followers) Open(conn Conn) *Follower {
	s := &Follower{
		all: f, conn: conn, epoch: 1, byKey: make(map[kafka.TopicPartition]int),
		reported: make(map[kafka.TopicPartition]kafka.ReportedPosition),
	}
	s.wait.Store(shard.NewFollowerSession())
	return s
}

// claim makes c the connection of a broker incarnation and resets its fetch session. It closes the
// previous connection, and the shards ignore that connection from then on. It returns
// INVALID_REQUEST if c belongs to another broker, and STALE_BROKER_EPOCH if a later incarnation
// fetches on another connection.
func (f *Followers) claim(c *Follower, broker int32, epoch int64) kafka.ErrorCode {
	old, code := f.replace(c, broker, epoch)
	if old != nil {
		old.conn.Close()
	}
	return code
}

// replace is like claim, but returns the previous connection instead of closing it.
func (f *Followers) replace(c *Follower, broker int32, epoch int64) (before *Follower, code kafka.ErrorCode) {
	f.mu.Lock()
	defer f.mu.Unlock()
	if c.claimed && c.broker != broker {
		return nil, kafka.ErrInvalidRequest
	}
	if old, ok := f.byBroker[broker]; ok && old.conn != c {
		if old.epoch > epoch {
			return nil, kafka.ErrStaleBrokerEpoch
		}
		before = old.conn
		before.wait.Load().End()
	}
	c.restartWait()
	c.claimed, c.broker = true, broker
	f.byBroker[broker] = followed{conn: c, epoch: epoch}
	return before, kafka.ErrNone
}

// leave removes a closed connection.
func (f *Followers) leave(c *Follower) {
	f.mu.Lock()
	defer f.mu.Unlock()
	if c.claimed && f.byBroker[c.broker].conn == c {
		delete(f.byBroker, c.broker)
	}
}
