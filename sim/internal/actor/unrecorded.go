package actor

import "github.com/twmb/franz-go/pkg/kmsg"

// Unrecorded sends a request that the history does not contain. It returns nil if there is no response.
func (c *Client) Unrecorded(l *Link, req kmsg.Request) kmsg.Response {
	call := l.RoundTrip(req, c.CallTimeout)
	if call.Err != nil {
		c.Failed(call.Err)
		return nil
	}
	c.Succeeded()
	return call.Resp
}

// MetadataOf returns a node's metadata for a topic, or nil. It does not declare the topic.
func (c *Client) MetadataOf(l *Link, topic string) *kmsg.MetadataResponseTopic {
	req := &kmsg.MetadataRequest{Topics: []kmsg.MetadataRequestTopic{{Topic: &topic}}}
	c.SetVersion(req, MetadataNamesID)
	resp, ok := c.Unrecorded(l, req).(*kmsg.MetadataResponse)
	if !ok {
		return nil
	}
	if c.Learn(resp, nil); len(resp.Topics) != 1 || len(resp.Topics[0].Partitions) == 0 {
		return nil
	}
	return &resp.Topics[0]
}
