package broker

import (
	"log/slog"
	"slices"

	"github.com/moldau/moldau/broker/metadata/metaimage"
)

// watchLed counts the ISR changes of the partitions that this broker leads. It also reports the
// partitions that the broker starts to lead after an unclean election (KIP-704). The replica state
// machine completes their leader recovery.
func (b *Broker) watchLed(old, img *metaimage.Image) {
	for _, id := range img.Since(old).Partitions {
		p, before := img.Partition(id), old.Partition(id)
		if before != nil && p.Leader == b.cfg.Settings.NodeID {
			if slices.ContainsFunc(before.ISR, func(r int32) bool { return !p.InISR(r) }) {
				b.isrShrinks.Add(1)
			}
			if slices.ContainsFunc(p.ISR, func(r int32) bool { return !before.InISR(r) }) {
				b.isrExpands.Add(1)
			}
		}
		led := before != nil && before.LeaderEpoch == p.LeaderEpoch
		if p.Leader == b.cfg.Settings.NodeID && p.Recovery == metaimage.Recovering && !led {
			b.cfg.Events.Emit(UncleanLeader{Topic: img.Topic(id.Topic).Name, Partition: id.Partition, LeaderEpoch: p.LeaderEpoch})
		}
	}
}

// UncleanLeader reports that this broker became the leader of a partition in an election that may
// have lost records.
type UncleanLeader struct {
	Topic       string
	Partition   int32
	LeaderEpoch int32
}

// Kind implements event.Event.
func (UncleanLeader) Kind() string { return "unclean-leader" }

// Level returns slog.LevelWarn.
func (UncleanLeader) Level() slog.Level { return slog.LevelWarn }

// Attrs returns the topic, partition and leader epoch.
func (e UncleanLeader) Attrs() []slog.Attr {
	return []slog.Attr{slog.String("topic", e.Topic), slog.Int("partition", int(e.Partition)), slog.Int("epoch", int(e.LeaderEpoch))}
}
