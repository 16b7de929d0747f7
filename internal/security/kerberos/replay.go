package kerberos

import (
	"crypto/sha256"
	"errors"
	"maps"
	"sync"
	"time"
)

// replayLenMax is the maximum number of authenticators in a ReplayCache. With the default clock
// skew it allows about 3,000 authentications per second.
const replayLenMax = 1 << 20

var (
	errReplay     = errors.New("the request is a replay: this node has already accepted its authenticator")
	errReplayFull = errors.New("too many Kerberos authentications: the replay cache is full")
)

// ReplayCache remembers accepted authenticators until their timestamps are too old to be accepted.
// All acceptors of a process must share one cache. The zero value is ready to use, and is safe for
// concurrent use.
type ReplayCache struct {
	mu sync.Mutex
	// byMinute groups the hashes of the authenticators by the minute in which they expire.
	byMinute map[int64]map[[16]byte]struct{}
}

// add records an authenticator. The key is a hash of the ciphertext and not the timestamp, because
// a client with many connections can use the same microsecond twice.
func (c *ReplayCache) add(ciphertext []byte, expires, now time.Time) error {
	sum := sha256.Sum256(ciphertext)
	key, minute := [16]byte(sum[:]), expires.Unix()/60
	c.mu.Lock()
	defer c.mu.Unlock()
	// One more minute covers a caller that read the clock before another caller did.
	maps.DeleteFunc(c.byMinute, func(m int64, _ map[[16]byte]struct{}) bool { return m+1 < now.Unix()/60 })
	if _, seen := c.byMinute[minute][key]; seen {
		return errReplay
	}
	n := 0
	for _, hashes := range c.byMinute { //det:ok a sum
		n += len(hashes)
	}
	if n >= replayLenMax {
		return errReplayFull
	}
	if c.byMinute == nil {
		c.byMinute = map[int64]map[[16]byte]struct{}{}
	}
	if c.byMinute[minute] == nil {
		c.byMinute[minute] = map[[16]byte]struct{}{}
	}
	c.byMinute[minute][key] = struct{}{}
	return nil
}
