package workload

import (
	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/moldau/moldau/broker/kafka"
	"github.com/moldau/moldau/linearizability/history"
	"github.com/moldau/moldau/sim/internal/actor"
)

// describeTopicsMax is the maximum number of topics that an admin client describes in one request.
const describeTopicsMax = 4

// describeSome describes some topics, including deleted ones, on a random broker.
func (d *admin) describeSome() {
	known := d.env.Recorder.Topics()
	if len(known) == 0 {
		return
	}
	from := d.env.Rand.IntN(len(known))
	describeTopics(d.fetcher.Client, d.fetcher.AnyBroker(), known[from:min(len(known), from+describeTopicsMax)], false)
}

// describeTopics queries a node for the existence and partition counts of topics, with one
// operation per topic. final is true if the topics no longer change.
func describeTopics(c *actor.Client, node int32, topics []*actor.Topic, final bool) {
	l := c.Link(node)
	if l == nil || len(topics) == 0 {
		return
	}
	req := kmsg.NewPtrMetadataRequest()
	c.SetVersion(req, actor.MetadataByID)
	travel := c.Env.Recorder.NewRequest()
	ops := make([]*history.Op, len(topics))
	for i, t := range topics {
		req.Topics = append(req.Topics, kmsg.MetadataRequestTopic{TopicID: t.ID})
		ops[i] = &history.Op{
			Request: travel, Client: c.Env.Name, Node: l.Node, Kind: history.KindDescribeTopic, Topic: t.Text(), Layout: &history.Layout{Final: final},
		}
	}
	call := c.Record(l, req, ops...)
	if call.Err != nil {
		return
	}
	resp := call.Resp.(*kmsg.MetadataResponse)
	for i, t := range topics {
		described(c, resp, t, ops[i], call)
	}
}

// described processes the response for one topic. A topic exists even if its partitions have no
// leaders.
func described(c *actor.Client, resp *kmsg.MetadataResponse, t *actor.Topic, op *history.Op, call *actor.Call) {
	for i := range resp.Topics {
		response := &resp.Topics[i]
		if response.TopicID != t.ID {
			continue
		}
		code := response.ErrorCode
		switch kafka.ErrorCode(code) {
		case kafka.ErrNone, kafka.ErrLeaderNotAvailable:
			code, op.Layout.Partitions = 0, int32(len(response.Partitions))
		case kafka.ErrUnknownTopicID:
			code = 0
		}
		c.Env.Recorder.Answered(op, code, call.At)
		return
	}
	c.Mismatch(op, call)
}
