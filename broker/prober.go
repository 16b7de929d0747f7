package broker

import (
	"github.com/moldau/moldau/broker/cluster/prober"
	"github.com/moldau/moldau/broker/config"
	"github.com/moldau/moldau/broker/metadata/metaimage"
	"github.com/moldau/moldau/clock"
)

// newProber returns the prober. It exists before the components that it uses, because heartbeats carry
// its report. It runs only when all of them have started.
func (b *Broker) newProber() *prober.Prober {
	set := b.cfg.Settings
	return prober.New(prober.Config{
		NodeID:        set.NodeID,
		Clock:         b.cfg.Clock,
		Network:       b.toBrokers(),
		Events:        b.cfg.Events,
		Listener:      set.InterBroker,
		Heartbeat:     set.BrokerHeartbeat,
		Session:       set.BrokerSession,
		CutOff:        set.CutOff,
		Image:         b.holder.Load,
		Answered:      func() clock.Mono { return b.uplink.Contact().Answered },
		Silent:        func() []int32 { return append(b.fetcher.Silent(), b.courier.Silent()...) },
		Stuck:         func() []int32 { return b.fetcher.Stuck() },
		Disks:         b.disks,
		Demotable:     func(img *metaimage.Image) bool { return config.ResolveDemotion(b.layers(img, "")) },
		OnUnreachable: func(broker int32) { b.courier.Abort(broker) },
		OnCutOff:      b.onCutOff,
	})
}

func (b *Broker) disks() []prober.Disk {
	disks := make([]prober.Disk, len(b.dirs))
	for i, d := range b.dirs {
		disks[i] = d
	}
	return disks
}
