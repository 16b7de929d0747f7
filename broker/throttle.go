package broker

import (
	"sync"
	"sync/atomic"
	"time"

	"github.com/moldau/moldau/broker/config"
	"github.com/moldau/moldau/broker/kafka"
	"github.com/moldau/moldau/broker/policy/quota"
	"github.com/moldau/moldau/internal/base/invariant"
)

const (
	// throttleBurst is the burst allowed after an idle period, expressed as time at the throttled
	// rate. It only has to cover late timers, and a longer burst delays producers' syncs.
	throttleBurst = 50 * time.Millisecond
	// throttleWaitMax is the longest wait before the throttle settings are read again.
	throttleWaitMax = time.Second
)

// throttle limits the leader or follower side of this broker's replication to its configured rate,
// so that new or lagging replicas leave bandwidth for clients.
type throttle struct {
	b    *Broker
	side quota.Side
	last atomic.Pointer[quota.Replication]

	mu   sync.Mutex
	paid quota.Accounts
}

func (b *Broker) newThrottle(side quota.Side) *throttle {
	return &throttle{b: b, side: side, paid: quota.NewAccounts(throttleBurst)}
}

// unthrottledLag returns the lag below which a follower is not throttled. It is twice the lag at
// which the high watermark waits for the follower, because the leader and the throttle measure the
// lag at different moments.
func (b *Broker) unthrottledLag() time.Duration {
	return 2 * b.cfg.Settings.ReplicaLagMax / arrivalShare
}

// rateFor returns the rate limit of a partition for a follower, or 0 if it is not throttled.
func (t *throttle) rateFor(id kafka.TopicPartition, follower int32) (limit float64) {
	img := t.b.manager.Load().NextImage() // a new replica fetches before its image is published
	if invariant.Enabled {
		defer t.auditRate(img, id, follower, &limit)
	}
	r := t.last.Load()
	if !r.Is(img) {
		rate := config.ResolveThrottle(t.b.layers(img, ""), t.side.RateSetting())
		r = quota.ReplicationOf(img, t.b.cfg.Settings.NodeID, t.side, rate)
		if old := t.last.Swap(r); old == nil || old.Rate != r.Rate {
			t.mu.Lock()
			t.paid = quota.NewAccounts(throttleBurst) // a debt from the previous rate could last for hours
			t.mu.Unlock()
		}
	}
	if !r.Holds(img, id, follower) {
		return 0
	}
	return r.Rate
}

// Owes returns how long a follower must wait before it receives more of a partition.
func (t *throttle) Owes(id kafka.TopicPartition, follower int32) time.Duration {
	if t.rateFor(id, follower) == 0 {
		return 0
	}
	now := t.b.cfg.Clock.Mono()
	t.mu.Lock()
	defer t.mu.Unlock()
	return min(t.paid.Debt(quota.Account{}, now), throttleWaitMax)
}

// Took records the bytes of a partition that a follower received.
func (t *throttle) Took(id kafka.TopicPartition, follower int32, bytes int) {
	rate := t.rateFor(id, follower)
	if rate == 0 {
		return
	}
	now := t.b.cfg.Clock.Mono()
	t.mu.Lock()
	defer t.mu.Unlock()
	t.paid.Take(quota.Account{}, float64(bytes), rate, now)
}
