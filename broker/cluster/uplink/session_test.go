package uplink

import (
	"testing"
	"testing/synctest"
	"time"

	"github.com/moldau/moldau/broker/cluster/quorum"
)

// During a rolling configuration change, a broker's heartbeat interval may exceed the active
// controller's session timeout. The broker must stay unfenced.
func TestHeartbeatsFitTheControllersSession(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		c := newCluster(t, nil)
		u := c.broker(2, func(cfg *Config) { cfg.HeartbeatInterval = 2 * time.Second })
		defer u.Close()
		other := c.broker(3, nil) // the only unfenced broker would be exempt
		defer other.Close()
		c.ready(other)
		c.ready(u)
		sub := c.holder.Subscribe()
		defer sub.Close()
		for over := time.After(10 * time.Second); ; { // simulated time
			select {
			case <-sub.Wake():
			case <-over:
				return
			}
			if b := c.holder.Load().Broker(2); b.Fenced {
				t.Fatal("the broker is fenced")
			}
		}
	})
}

// TestHeartbeatsWhileLeaving checks that a broker with a long heartbeat interval sends heartbeats
// more often during a controlled shutdown, so that it learns promptly when it may stop.
func TestHeartbeatsWhileLeaving(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		c := newCluster(t, func(cfg *quorum.Config) { cfg.Machine.SessionTimeout = time.Hour })
		u := c.broker(2, func(cfg *Config) { cfg.HeartbeatInterval = 10 * time.Minute })
		defer u.Close()
		c.ready(u)
		stop := make(chan struct{})
		time.AfterFunc(5*time.Second, func() { close(stop) }) // simulated time
		if err := u.ControlledShutdown(stop); err != nil {
			t.Error(err)
		}
	})
}
