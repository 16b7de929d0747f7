package everything

import (
	"fmt"
	"time"

	"github.com/moldau/moldau/broker/config"
	"github.com/moldau/moldau/linearizability/history"
	"github.com/moldau/moldau/sim/internal/draws"
	"github.com/moldau/moldau/sim/internal/harness"
	"github.com/moldau/moldau/sim/internal/scenarios/backup"
	"github.com/moldau/moldau/sim/internal/scenarios/objectstore"
	"github.com/moldau/moldau/sim/internal/scenarios/security"
	"github.com/moldau/moldau/sim/internal/scenarios/services"
	"github.com/moldau/moldau/sim/internal/sites"
	"github.com/moldau/moldau/sim/internal/world"
)

// This file has the features that run third-party libraries.

// sealBytes is the size that encryption adds to a batch.
const sealBytes = 49

func (c *combination) addEncryption() {
	c.keys = security.Encrypt(c.Generator)
	for i := range c.Topics {
		c.Topics[i].OverheadBytes = sealBytes
	}
	if c.Secrets.Mixed {
		c.switches = append(c.switches, func(s *switcher) { s.restartAll(nil) })
	}
	c.CountIf("encryption", func(harness.Effects) bool { return c.Secrets.Sealed() })
}

func (c *combination) addBackup() {
	if c.Store == nil {
		objectstore.AddStore(c.Generator)
	}
	d := backup.BackUp(c.Generator)
	d.Store.Watch(c.Store)
	d.Ledger.Pause, d.Ledger.Tiered = draws.PaceLeast, c.Has("tiering")
	if c.keys != nil {
		d.Keys = c.keys.Server
	}
	c.AddScript("drills", func(s *harness.Stage) {
		defer backup.StartDrills(s, d)()
		<-s.Stop
	})
	c.CountIf("backup", func(harness.Effects) bool { return d.Passed > 0 })
	if c.Rand.IntN(3) > 0 {
		return
	}
	d.Lapses = true
	enabled := true
	c.switches = append(c.switches, func(s *switcher) {
		enabled = !enabled
		s.restartAll(func(n *world.Node) {
			set := c.Resettle(s.Rand)
			set.Properties = append(set.Properties, config.Property{Name: "moldau.backup.enable", Value: fmt.Sprint(enabled)})
			n.SetSettings(set)
		})
	})
}

// addMirroring copies the topics without retention to a second cluster, and promotes that at the end.
func (c *combination) addMirroring() {
	target := services.SiteNodes(c.Rand, 20, 1)
	target[0].Settings.Tuning.SegmentBytesMax = 1 << 20 // each batch of the source must fit
	var promote func() error
	c.AddScript("mirror", func(s *harness.Stage) {
		env := s.Env("standby")
		o := &sites.Operator{World: s.World, NewSite: s.NewSite, Net: world.Net{Network: env.Network, Base: s.World.Timebase()}, Clock: env.Clock, Rand: env.Rand}
		var mirror *world.Host
		mirror, promote = o.Standby(target, c.Topics[:trimmedTopic])
		for s.Next(s.Between(2*time.Second, 15*time.Second)) {
			mirror.Kill()
			s.World.Sleep(s.Between(0, switchMax), s.Stop)
			harness.StartHosts(mirror)
		}
	})
	c.AddCheck(func() []history.Leftover {
		if err := promote(); err != nil {
			return []history.Leftover{{What: "violations of the mirror's guarantees (" + err.Error() + ")", Count: 1}}
		}
		return nil
	})
}

func (c *combination) addACLs() {
	security.Authorize(c.Generator, 2*time.Second)
	c.ProvenBy("acls", "login-failed ") // of a user who has been deleted
}
