package quorum

import (
	"slices"
	"time"

	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/moldau/moldau/broker/cluster/controller"
	"github.com/moldau/moldau/broker/event"
	"github.com/moldau/moldau/broker/metadata/metarecord"
	"github.com/moldau/moldau/clock"
	"github.com/moldau/moldau/internal/base/middle"
)

const (
	// clocksMax is the maximum number of broker clocks that are tracked.
	clocksMax = 1024
	// clockExpiry is how long a broker's clock counts after its last heartbeat.
	clockExpiry = time.Minute
)

// clocks tracks the wall clocks that brokers report in heartbeats, and the median of those clocks
// and this node's. The loop owns it.
type clocks struct {
	brokers []brokerClock
	middle  middle.Clocks // relative to the monotonic clock
	next    clock.Mono    // when to recompute the median
	own     *middle.Watch
}

type brokerClock struct {
	id       int32
	aheadMs  int64 // the broker's wall clock minus this node's monotonic clock
	lastSeen clock.Mono
}

// compareClocks records the wall clock in a registered broker's heartbeat, if present. It wraps
// reply so that the response, even an error, carries the median clock, this controller's identity
// and its session timeout.
func (l *loop) compareClocks(t controller.Times, beat *kmsg.BrokerHeartbeatRequest, reply func(kmsg.Response)) func(kmsg.Response) {
	wall, present := metarecord.WallClock(beat)
	if !present {
		return reply
	}
	if b := l.cfg.Holder.Load().Broker(beat.BrokerID); b != nil && b.BrokerEpoch == beat.BrokerEpoch {
		l.clocks.record(beat.BrokerID, wall, t.Mono)
	}
	l.watchClocks(t)
	return func(resp kmsg.Response) { // may run much later, with newer data
		if r, ok := resp.(*kmsg.BrokerHeartbeatResponse); ok {
			metarecord.SetMiddleClocks(r, l.clocks.middle.At(l.cfg.Clock.Mono()))
			metarecord.SetAnswerer(r, l.cfg.Machine.NodeID)
			metarecord.SetSession(r, l.cfg.Machine.SessionTimeout)
		}
		reply(resp)
	}
}

// record records a broker's clock. A new clock takes effect immediately. Otherwise the first broker
// to contact a controller would receive the controller's own time as the cluster's.
func (c *clocks) record(broker int32, wall int64, now clock.Mono) {
	b := brokerClock{broker, wall - time.Duration(now).Milliseconds(), now}
	if i := slices.IndexFunc(c.brokers, func(o brokerClock) bool { return o.id == b.id }); i >= 0 {
		c.brokers[i] = b
	} else if len(c.brokers) < clocksMax {
		c.brokers = append(c.brokers, b)
		c.next = now
	}
}

// watchClocks recomputes the median once per heartbeat interval and when a new clock is recorded.
// It reports skew of this node's clock unless a broker in the same process does.
func (l *loop) watchClocks(t controller.Times) {
	c := &l.clocks
	if t.Mono < c.next {
		return
	}
	c.next = t.Mono.Add(l.cfg.Machine.HeartbeatInterval)
	c.brokers = slices.DeleteFunc(c.brokers, func(b brokerClock) bool { return t.Mono.Sub(b.lastSeen) > clockExpiry })
	self, img := l.cfg.Machine.NodeID, l.cfg.Holder.Load()
	lastSeen, unheard := []int64{t.Wall - time.Duration(t.Mono).Milliseconds()}, 0
	for id, b := range img.Brokers() {
		if id != self && !b.Fenced {
			unheard++
		}
	}
	for _, b := range c.brokers {
		if b.id == self { // it shares the clock added above
			continue
		}
		lastSeen = append(lastSeen, b.aheadMs)
		if known := img.Broker(b.id); known != nil && !known.Fenced {
			unheard--
		}
	}
	c.middle = middle.Of(lastSeen, min(unheard, clocksMax-len(c.brokers)))
	c.own.Hear(c.middle.At(t.Mono), t.Mono)
	if ahead, changed := c.own.News(t.Wall, t.Mono); changed {
		l.cfg.Events.Emit(event.WallClockDiffers{AheadMs: ahead})
	}
}
