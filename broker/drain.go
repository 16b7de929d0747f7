package broker

import (
	"log/slog"
	"time"

	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/moldau/moldau/broker/kafka"
	"github.com/moldau/moldau/broker/partition/replica"
	"github.com/moldau/moldau/broker/partition/shard"
	"github.com/moldau/moldau/clock"
	"github.com/moldau/moldau/internal/protocol/extension"
)

const (
	// drainPoll is the interval at which a shutdown checks whether the successors have caught up.
	drainPoll = 10 * time.Millisecond
	// successorsTimeout is the last part of a drain, in which the replicas that have caught up are elected.
	successorsTimeout = replica.DrainMax / 4
)

// drain stops the writes that a change of the leader could lose, and waits for the successors to catch up.
func (b *Broker) drain() {
	until := b.cfg.Clock.Mono().Add(replica.DrainMax)
	elected := b.electComplete(b.awaitDrained(until.Add(-successorsTimeout)))
	for _, u := range b.awaitDrained(until) {
		if !elected[u.ID] {
			b.cfg.Events.Emit(HandOverIncomplete{Topic: u.Topic, Partition: u.ID.Partition})
		}
	}
}

// awaitDrained returns the leaders that are not drained at the given time.
func (b *Broker) awaitDrained(until clock.Mono) []shard.Undrained {
	undrained := b.manager.Load().Leave()
	for len(undrained) > 0 && b.cfg.Clock.Mono() < until {
		b.cfg.Clock.Sleep(drainPoll, nil)
		undrained = b.manager.Load().Leave()
	}
	return undrained
}

// electComplete asks for the election of the replicas that have caught up, because the shutdown itself could
// elect one that has not. It returns the partitions that have a new leader.
func (b *Broker) electComplete(undrained []shard.Undrained) map[kafka.TopicPartition]bool {
	var all *kmsg.AlterPartitionRequest
	for _, u := range undrained {
		if len(u.Complete) == 0 {
			continue
		}
		one := kafka.HandOverRequest(b.cfg.Settings.NodeID, b.uplink.BrokerEpoch(), u.ID, u.LeaderEpoch, u.Complete)
		one.Topics[0].Partitions[0].UnknownTags.Set(extension.TagHandOver, []byte{})
		if all == nil {
			all = one
		} else {
			all.Topics = append(all.Topics, one.Topics...)
		}
	}
	if all == nil || b.underKafka() { // Kafka's controller chooses the successors itself
		return nil
	}
	resp, err := b.uplink.Forward(all, successorsTimeout)
	if err != nil {
		return nil
	}
	elected := map[kafka.TopicPartition]bool{}
	for _, t := range resp.(*kmsg.AlterPartitionResponse).Topics {
		for _, p := range t.Partitions {
			elected[kafka.TopicPartition{Topic: t.TopidID, Partition: p.Partition}] = p.ErrorCode == 0
		}
	}
	return elected
}

// HandOverIncomplete reports that a shutdown proceeds although a possible successor lacks some records.
type HandOverIncomplete struct {
	Topic     string
	Partition int32
}

// Kind implements event.Event.
func (HandOverIncomplete) Kind() string { return "handover-incomplete" }

// Level returns slog.LevelWarn.
func (HandOverIncomplete) Level() slog.Level { return slog.LevelWarn }

// Attrs implements event.Event.
func (e HandOverIncomplete) Attrs() []slog.Attr {
	return []slog.Attr{slog.String("topic", e.Topic), slog.Int("partition", int(e.Partition))}
}
