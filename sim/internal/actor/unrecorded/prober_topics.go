package unrecorded

import (
	"fmt"
	"time"

	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/moldau/moldau/sim/internal/actor"
)

// This file deletes a Prober's topics and records while transactions are open.

// create creates a topic that the history does not know. It returns nil unless the topic is visible.
func (p *prober) create(name string, partitions int32) *actor.Topic {
	p.call(p.Link(actor.AnyNode), &kmsg.CreateTopicsRequest{Version: actor.CreateTopicID, TimeoutMillis: int32(p.Timeout.Milliseconds()), Topics: []kmsg.CreateTopicsRequestTopic{{
		Topic: name, NumPartitions: partitions, ReplicationFactor: 3,
		Configs: []kmsg.CreateTopicsRequestTopicConfig{{Name: actor.DurabilitySetting, Value: new("sync")}, {Name: "min.insync.replicas", Value: new("2")}},
	}}})
	resp, ok := p.call(p.Link(actor.AnyNode), &kmsg.MetadataRequest{Version: actor.MetadataByID, Topics: []kmsg.MetadataRequestTopic{{Topic: &name}}}).(*kmsg.MetadataResponse)
	if !ok || len(resp.Topics) != 1 || resp.Topics[0].ErrorCode != 0 {
		return nil
	}
	t := &actor.Topic{Spec: actor.TopicSpec{Name: name}, ID: resp.Topics[0].TopicID}
	p.Learn(resp, []*actor.Topic{t})
	return t
}

// remove deletes a topic, which may be nil. It first waits until the run has seen the topic in the
// metadata, because the checkers must know that a name was reused.
func (p *prober) remove(t *actor.Topic) {
	if t != nil && p.Env.Clock.Sleep(200*time.Millisecond, p.Env.Stop) && p.active() {
		p.call(p.Link(actor.AnyNode), &kmsg.DeleteTopicsRequest{
			Version: actor.DeleteTopicByID, TimeoutMillis: int32(p.Timeout.Milliseconds()), Topics: []kmsg.DeleteTopicsRequestTopic{{TopicID: t.ID}},
		})
	}
}

// loseTopic writes to a new topic in the open transaction, and deletes that topic. The transaction must
// still complete. loseTopic sometimes recreates the topic and returns it.
func (p *prober) loseTopic() *actor.Topic {
	t := p.create(fmt.Sprint("deleted-", p.Env.Recorder.NewValue()), 1)
	if t == nil {
		return nil
	}
	if first := p.next(); p.add(t) {
		first.BaseSequence = 0
		_, l := p.Lead(t, 0)
		p.produce(l, t, p.encode(first))
	}
	if p.remove(t); p.unsure || !p.active() || p.Env.Rand.IntN(3) > 0 {
		return nil
	}
	return p.create(t.Spec.Name, 1)
}

// deleteRecords deletes some or all records of the producer.
func (p *prober) deleteRecords() {
	p.unsure = true
	p.call(p.last().link, &kmsg.DeleteRecordsRequest{TimeoutMillis: 100, Topics: []kmsg.DeleteRecordsRequestTopic{{
		Topic:      p.topic.Spec.Name,
		Partitions: []kmsg.DeleteRecordsRequestTopicPartition{{Offset: actor.Pick(p.Env.Rand, p.batches...).offset + p.Env.Rand.Int64N(probedRecords+1)}},
	}}})
}
