package broker

import (
	"slices"
	"time"

	"github.com/moldau/moldau/broker/metadata/metaimage"
)

const (
	// electedWaitMax is the longest that a Produce request waits for this broker to start leading.
	electedWaitMax = 100 * time.Millisecond
	// electionWait is the time that a failover may take beyond the controller's grace period. It
	// covers the election of another active controller.
	electionWait = 400 * time.Millisecond
	// verdictWaitMax limits the delay of a Metadata response, whatever the grace period is.
	verdictWaitMax = time.Second
	// verdictPoll is the interval at which a delayed response checks whether a suspect has returned.
	verdictPoll = 10 * time.Millisecond
)

// leaders implements api.Leaders.
type leaders struct{ b *Broker }

func (l leaders) Newest() *metaimage.Image { return l.b.holder.Load() }

func (l leaders) AwaitServed(img *metaimage.Image) {
	l.await(electedWaitMax, func() bool { return l.b.manager.Load().Image().Offset() >= img.Offset() })
}

// Suspects returns the leaders to which the fetcher has just lost its connection.
func (l leaders) Suspects() []int32 {
	img := l.b.manager.Load().Image()
	lost := l.b.fetcher.Lost(min(l.b.cfg.Settings.DisconnectGrace+electionWait, verdictWaitMax))
	return slices.DeleteFunc(lost, func(id int32) bool {
		broker := img.Broker(id)
		return broker == nil || broker.Fenced
	})
}

func (l leaders) AwaitVerdict(brokers []int32) {
	l.await(verdictWaitMax, func() bool {
		return !slices.ContainsFunc(l.Suspects(), func(id int32) bool { return slices.Contains(brokers, id) })
	})
}

// await waits until done returns true, the timeout passes or the broker stops.
func (l leaders) await(timeout time.Duration, done func() bool) {
	clk := l.b.cfg.Clock
	end := clk.Mono().Add(timeout)
	timer := clk.NewTimer(verdictPoll)
	defer timer.Stop()
	for applied := l.b.applied.wait(); !done() && clk.Mono() < end; applied = l.b.applied.wait() {
		select {
		case <-applied:
		case <-timer.C():
			timer.Reset(verdictPoll)
		case <-l.b.stop:
			return
		}
	}
}
