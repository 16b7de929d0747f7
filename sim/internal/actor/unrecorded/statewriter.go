package unrecorded

import (
	"time"

	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/moldau/moldau/sim/internal/actor"
)

// StateWriter sends the requests of share-partition leaders and group coordinators to the share
// coordinators, for a group of its own. Unlike Moldau's brokers, it writes overlapping batches and uses
// arbitrary epochs. The coordinators' audits check the results.
type StateWriter struct {
	Topics  []*actor.Topic
	Timeout time.Duration
}

// Run implements Actor.
func (s StateWriter) Run(env *actor.Env) {
	a := SharedGroups{Timeout: s.Timeout}.attend(env)
	defer a.Close()
	for n := int32(0); a.active(); n++ {
		if a.Pause(a.upTo(100 * time.Millisecond)); !a.Refresh(s.Topics) {
			continue
		}
		if l := a.Link(actor.Pick(env.Rand, a.Brokers...).Node); l != nil {
			if call := l.RoundTripUntil(s.request(env, n/50), s.Timeout, env.Stop); call.Err != nil {
				a.Failed(call.Err)
			}
		}
	}
}

// request draws a request whose epochs and offsets grow with the phase.
func (s StateWriter) request(env *actor.Env, phase int32) kmsg.Request {
	draw, group, topic := env.Rand, env.Name, s.Topics[0].ID
	partition := actor.Pick(draw, 0, 0, 0, 0, 0, 0, 0, 0, -1, s.Topics[0].Spec.Partitions)
	epoch := func() int32 { return actor.Pick(draw, -1, phase, phase, phase, max(phase-1, 0), phase+1) }
	start := actor.Pick(draw, -1, 0, int64(phase), int64(phase), draw.Int64N(10), draw.Int64N(3)-2)
	switch n := draw.IntN(24); {
	case n < 5:
		return &kmsg.InitializeShareGroupStateRequest{GroupID: group, Topics: []kmsg.InitializeShareGroupStateRequestTopic{
			{TopicID: topic, Partitions: []kmsg.InitializeShareGroupStateRequestTopicPartition{{Partition: partition, StateEpoch: epoch(), StartOffset: start}}},
		}}
	case n < 8:
		return &kmsg.ReadShareGroupStateRequest{GroupID: group, Topics: []kmsg.ReadShareGroupStateRequestTopic{
			{TopicID: topic, Partitions: []kmsg.ReadShareGroupStateRequestTopicPartition{{Partition: partition, LeaderEpoch: epoch()}}},
		}}
	case n < 9:
		return &kmsg.DeleteShareGroupStateRequest{GroupID: group, Topics: []kmsg.DeleteShareGroupStateRequestTopic{
			{TopicID: topic, Partitions: []kmsg.DeleteShareGroupStateRequestTopicPartition{{Partition: partition}}},
		}}
	}
	p := kmsg.WriteShareGroupStateRequestTopicPartition{
		Partition: partition, StateEpoch: actor.Pick(draw, -1, epoch()), LeaderEpoch: actor.Pick(draw, -1, epoch()), StartOffset: start, DeliveryCompleteCount: draw.Int32N(5),
	}
	for range draw.IntN(5) {
		b := kmsg.WriteShareGroupStateRequestTopicPartitionStateBatch{FirstOffset: draw.Int64N(30) - 1, DeliveryState: actor.Pick[int8](draw, 0, 0, 0, 2, 3, 4), DeliveryCount: int16(draw.IntN(3))}
		if b.LastOffset = b.FirstOffset + draw.Int64N(6); draw.IntN(20) == 0 {
			b.LastOffset, b.DeliveryState = actor.Pick(draw, b.LastOffset, b.FirstOffset-1, 1<<62), actor.Pick[int8](draw, -1, 0, 5)
		}
		p.StateBatches = append(p.StateBatches, b)
	}
	return &kmsg.WriteShareGroupStateRequest{Version: 1, GroupID: group, Topics: []kmsg.WriteShareGroupStateRequestTopic{
		{TopicID: topic, Partitions: []kmsg.WriteShareGroupStateRequestTopicPartition{p}},
	}}
}
