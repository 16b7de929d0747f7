package workload

import "github.com/twmb/franz-go/pkg/kmsg"

// unrecorded sends a request that the history does not contain. It returns nil if there is no response.
func (c *client) unrecorded(l *link, req kmsg.Request) kmsg.Response {
	call := l.roundTrip(req, c.limit)
	if call.err != nil {
		c.failed(call.err)
		return nil
	}
	c.succeeded()
	return call.resp
}

// metadataOf returns a node's metadata for a topic, or nil. It does not declare the topic.
func (c *client) metadataOf(l *link, topic string) *kmsg.MetadataResponseTopic {
	req := &kmsg.MetadataRequest{Topics: []kmsg.MetadataRequestTopic{{Topic: &topic}}}
	c.setVersion(req, metadataNamesID)
	resp, ok := c.unrecorded(l, req).(*kmsg.MetadataResponse)
	if !ok {
		return nil
	}
	if c.learn(resp, nil); len(resp.Topics) != 1 || len(resp.Topics[0].Partitions) == 0 {
		return nil
	}
	return &resp.Topics[0]
}
