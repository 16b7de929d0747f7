package uplink

import (
	"testing"

	"github.com/moldau/moldau/broker/cluster/quorum/quorumtest"
	"github.com/moldau/moldau/broker/event"
)

// awayEvents collects ControllerAway events.
type awayEvents chan event.ControllerAway

func (c awayEvents) Emit(e event.Event) {
	if e, ok := e.(event.ControllerAway); ok {
		c <- e
	}
}

// A broker reports a controller that does not respond to its heartbeats, and reports its recovery
// once.
func TestUnresponsiveController(t *testing.T) {
	c := newCluster(t, nil)
	reported := make(awayEvents, 1<<10)
	u := c.broker(2, func(cfg *Config) { cfg.Controllers, cfg.Events = at(controllerAddr), reported })
	c.ready(u)
	if len(reported) > 0 {
		t.Fatalf("unexpected event while all controllers respond: %v", <-reported)
	}
	c.server.Close()
	for range 3 {
		if e := <-reported; e.Err == nil || e.Controller != controllerAddr {
			t.Fatalf("while the controller is offline: %v", e)
		}
	}
	ln, err := c.net.Listen(controllerAddr)
	if err != nil {
		t.Fatal(err)
	}
	c.server = quorumtest.Serve(ln, c.id, c.q)
	for e := range reported {
		if e.Err == nil {
			break
		}
	}
	c.ready(u)
	u.Close()
	if len(reported) > 0 {
		t.Errorf("after it is back: %v", <-reported)
	}
}

// The configuration names a controller that is not registered and does not respond.
func TestRemovedControllerIsNotDialedAgain(t *testing.T) {
	c := newCluster(t, nil)
	reported := make(awayEvents, 1<<10)
	beats := make(chan struct{})
	u := c.broker(2, func(cfg *Config) {
		cfg.Events = reported
		cfg.Controllers = func() []Controller {
			return []Controller{{1, []string{controllerAddr}}, {7, []string{"127.0.0.1:1"}}}
		}
		cfg.TenantUsage = func() []byte { // called for each heartbeat
			select {
			case beats <- struct{}{}:
			default:
			}
			return nil
		}
	})
	c.ready(u)
	if e := <-reported; e.Controller != "7" {
		t.Fatalf("got %v", e)
	}
	for range 20 {
		<-beats
	}
	if len(reported) > 1 { // one dial can precede the confirmation of the active controller
		t.Errorf("the broker has dialed %d more times", len(reported))
	}
	c.server.Close()
	for e := range reported { // without an active controller, any controller may be needed
		if e.Controller == "1" {
			break
		}
	}
	for e := range reported {
		if e.Controller == "7" {
			break
		}
	}
}
