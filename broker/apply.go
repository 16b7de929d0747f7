package broker

import (
	"time"

	"github.com/moldau/moldau/broker/metadata/mixed"
)

// follow applies the newest image if it contains this incarnation.
func (b *Broker) follow() {
	img := b.holder.Load()
	me := img.Broker(b.cfg.Settings.NodeID)
	if me == nil || me.IncarnationID != b.incarnation || img.Offset() <= b.manager.Load().Image().Offset() {
		return
	}
	old := b.manager.Load().Image()
	if mixed.Active(b.cfg.Settings.Mixed, img) {
		if err := b.checkKafkaChange(old, img); err != nil {
			b.fail(err)
			return
		}
	}
	b.watchLeaderless(old, img)
	b.encryption.keeper.Apply(img)
	b.manager.Load().Apply(img)
	b.fetcher.Apply(img)
	b.courier.Apply(img)
	b.tier.Apply(img)
	b.watchLed(old, img)
}

func (b *Broker) followLoop() {
	defer b.wg.Done()
	sub := b.holder.Subscribe()
	defer sub.Close()
	again, armed := b.cfg.Clock.NewTimer(createRetryAfter), true
	defer again.Stop()
	for {
		if !armed && b.manager.Load().HasPending() {
			again.Reset(createRetryAfter)
			armed = true
		}
		select {
		case <-sub.Wake():
			b.follow()
			b.applied.wake()
		case <-again.C():
			armed = false
			b.manager.Load().RetryPending()
		case <-b.stop:
			return
		}
	}
}

// createRetryAfter is the pause between two attempts to create replicas on a full or stalled disk.
const createRetryAfter = time.Second

// syncedWaitMax is the longest that a response waits for its own metadata change to be applied.
const syncedWaitMax = 5 * time.Second

// synced waits until this broker has applied all currently committed metadata. It asks the active
// controller for the committed offset, because the controller responds to a request before the
// brokers receive the change.
func (b *Broker) synced() {
	until := b.cfg.Clock.Mono().Add(syncedWaitMax)
	want, err := b.uplink.Committed(syncedWaitMax)
	if err != nil { // wait only for the metadata that this node has already received
		want = -1
	}
	b.awaitApplied(max(want, b.holder.Load().Offset()), max(until.Sub(b.cfg.Clock.Mono()), 0))
}

// catchUpWaitMax is the longest that a rejection waits for the controller to confirm that this
// broker is still the leader.
const catchUpWaitMax = time.Second

// catchUp is like synced with a shorter timeout, and does not trust a replaced controller. It reports
// whether the broker caught up.
func (b *Broker) catchUp() bool {
	until := b.cfg.Clock.Mono().Add(catchUpWaitMax)
	want, err := b.uplink.Confirmed(catchUpWaitMax)
	if err != nil {
		return false
	}
	b.awaitApplied(want, max(until.Sub(b.cfg.Clock.Mono()), 0))
	return b.manager.Load().Image().Offset() >= want
}

// awaitApplied waits until the image at an offset is applied and its local replicas are open.
func (b *Broker) awaitApplied(want int64, timeout time.Duration) {
	timer := b.cfg.Clock.NewTimer(timeout)
	defer timer.Stop()
	for {
		moved := b.applied.wait()
		if b.manager.Load().Image().Offset() >= want && b.manager.Load().PlacedTo() > want {
			return
		}
		select {
		case <-moved:
		case <-timer.C():
			return
		case <-b.stop:
			return
		}
	}
}
