package broker

import (
	"time"

	"github.com/moldau/moldau/broker/config"
	"github.com/moldau/moldau/broker/metadata/metarecord"
	"github.com/moldau/moldau/broker/observe"
	"github.com/moldau/moldau/broker/partition/repair"
	"github.com/moldau/moldau/broker/storage/seglog"
	"github.com/moldau/moldau/broker/storage/seglog/logdir"
)

// startRepair starts the scrubber and the repair of corrupt replicas. It requires the cleaner.
func (b *Broker) startRepair() {
	b.repair.Store(repair.Start(repair.Config{
		NodeID: b.cfg.Settings.NodeID, Clock: b.cfg.Clock, Events: b.cfg.Events, Waits: b.waits, Dirs: b.dirs, Manager: b.manager.Load(),
		Wake: b.corrupt, Stop: b.stop, Send: b.courier.Send, Controller: b.uplink, Exclusively: b.cleaner.Load().Exclusively,
		Settings: func() config.Scrub { return config.ResolveScrub(b.layers(b.manager.Load().Image(), "")) },
		Backup:   b.readBackup,
		Mixed:    b.cfg.Settings.Mixed,
		Remote: func(root *metarecord.Root, plan seglog.ReadPlan, timeout time.Duration) (*logdir.Extent, error) {
			return b.tier.Reader().ReadWithin(root, plan, timeout)
		},
	}))
}

// foundCorruption wakes the repair service, now or when it starts.
func (b *Broker) foundCorruption() {
	select {
	case b.corrupt <- struct{}{}:
	default:
	}
}

func (b *Broker) snapshotRepair(s *observe.Repair) {
	if service := b.repair.Load(); service != nil {
		*s = observe.Repair(service.Stats())
	}
}
