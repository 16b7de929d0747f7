package broker

import (
	"context"
	"fmt"
	"time"

	"github.com/moldau/moldau/broker/internal/bootstrap"
	"github.com/moldau/moldau/broker/metadata/metaimage"
)

// register registers this incarnation and its recovery results with the controller, and waits until
// the registration appears in the metadata.
func (b *Broker) register(ctx context.Context) error {
	set := b.cfg.Settings
	b.uplink.Register()
	if err := b.awaitRegistration(ctx); err != nil {
		return fmt.Errorf("register broker %d: %w", set.NodeID, err)
	}
	return b.awaitImage(ctx, "its own registration", func(img *metaimage.Image) bool {
		me := img.Broker(set.NodeID)
		return me != nil && me.BrokerEpoch == b.uplink.BrokerEpoch()
	})
}

// awaitRegistration waits up to initial.broker.registration.timeout.ms until this incarnation is
// registered.
func (b *Broker) awaitRegistration(ctx context.Context) error {
	limit := b.cfg.Settings.RegistrationTimeout
	over, done := make(chan struct{}), make(chan struct{})
	late := false // read after over is closed
	go func() {
		defer close(over)
		until, reported := b.cfg.Clock.Mono().Add(limit), ""
		timer := b.cfg.Clock.NewTimer(min(limit, reportWaitingAfter))
		defer timer.Stop()
		for !late {
			select {
			case <-timer.C():
				left := until.Sub(b.cfg.Clock.Mono())
				if late = left <= 0; !late {
					reported = bootstrap.ReportWaiting(b.cfg.Events, "broker registration: "+b.whyUnregistered(), reported)
					timer.Reset(min(left, reportWaitingAfter))
				}
			case <-ctx.Done():
				return
			case <-done:
				return
			}
		}
	}()
	err := b.uplink.WaitRegistered(over)
	close(done)
	<-over
	if err != nil && late {
		return fmt.Errorf("%s within initial.broker.registration.timeout.ms (%d ms)", b.whyUnregistered(), limit.Milliseconds())
	}
	return err
}

// whyUnregistered returns the reason why the controllers have not registered this node.
func (b *Broker) whyUnregistered() string {
	if rejected := b.uplink.Refused(); rejected != nil {
		return rejected.Error()
	}
	return "no response"
}

// reportWaitingAfter is how long startup waits for the controllers before it logs the reason. After
// each further interval, it logs again if the reason has changed.
const reportWaitingAfter = 5 * time.Second
