package actor

import (
	"slices"
	"time"

	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/moldau/moldau/broker/kafka"
	"github.com/moldau/moldau/linearizability/history"
)

// Record starts the operations, of which there may be none, and sends their request. If there is no
// response, it ends the operations and backs off.
func (c *Client) Record(l *Link, req kmsg.Request, ops ...*history.Op) *Call {
	return c.RecordUntil(l, req, c.CallTimeout, nil, ops...)
}

// RecordUntil is like Record, but has its own timeout and abandons the call when stop is closed.
func (c *Client) RecordUntil(l *Link, req kmsg.Request, limit time.Duration, stop <-chan struct{}, ops ...*history.Op) *Call {
	for _, op := range ops {
		c.Env.Recorder.Begin(op)
	}
	call := l.RoundTripUntil(req, limit, stop)
	if call.Err == nil {
		c.Succeeded()
		return call
	}
	for _, op := range ops {
		outcome := call.Unknown()
		if history.Classify(op.Kind, int16(kafka.ErrUnknownServerError)) == history.OutcomeFailed {
			outcome = history.OutcomeFailed // the operation has no effect
		}
		c.Env.Recorder.End(op, outcome, 0, call.At)
	}
	c.Failed(call.Err)
	return call
}

// Unrecorded sends a request that the history does not contain. It returns nil if there is no response.
func (c *Client) Unrecorded(l *Link, req kmsg.Request) kmsg.Response { return c.Record(l, req).Resp }

// Mismatch ends an operation whose response does not match the request.
func (c *Client) Mismatch(op *history.Op, call *Call) {
	c.Env.Recorder.Fail(c.Env.Name, "the response to "+kmsg.NameForKey(call.Req.Key())+" does not match the request")
	c.Env.Recorder.End(op, history.Classify(op.Kind, int16(kafka.ErrUnknownServerError)), 0, call.At)
}

// FindOrAdd returns the first element of a list that matches. If none matches, it appends fresh.
func FindOrAdd[T any](list *[]T, fresh T, matches func(T) bool) *T {
	i := slices.IndexFunc(*list, matches)
	if i < 0 {
		i = len(*list)
		*list = append(*list, fresh)
	}
	return &(*list)[i]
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
