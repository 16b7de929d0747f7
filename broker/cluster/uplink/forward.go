package uplink

import (
	"cmp"
	"errors"
	"fmt"
	"time"

	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/moldau/moldau/broker/kafka"
	"github.com/moldau/moldau/broker/metadata/metarecord"
)

// ErrTimeout means that no active controller responded in time. The request may or may not have
// taken effect.
var ErrTimeout = errors.New("timed out waiting for the active controller")

// Forward sends a request to the active controller in its set version and returns the response. As
// in Kafka, a request without a response is retried until the timeout. The response to a request
// that is not idempotent may therefore reflect the effect of an earlier attempt. Forward is safe
// for concurrent use. Calls beyond forwardConnsMax wait.
func (u *Uplink) Forward(req kmsg.Request, timeout time.Duration) (kmsg.Response, error) {
	until := u.cfg.Clock.Mono().Add(timeout)
	name := kmsg.NameForKey(req.Key())
	if err := u.takeSlot(timeout); err != nil {
		return nil, fmt.Errorf("forward %s: %w", name, err)
	}
	defer func() { <-u.slots }()
	var b backoff
	for {
		left := until.Sub(u.cfg.Clock.Mono())
		if left <= 0 {
			return nil, fmt.Errorf("forward %s: %w", name, ErrTimeout)
		}
		l, resp, err := u.call(u.takeIdle(), req, left)
		u.putIdle(l)
		if err == nil {
			return resp, nil
		}
		if u.closed() || !u.wait(&b, name, err, nil) {
			return nil, ErrClosed
		}
	}
}

// Committed queries the active controller for the offset of the last committed metadata record. No
// earlier response depends on a later record.
func (u *Uplink) Committed(timeout time.Duration) (int64, error) {
	return u.committed(kmsg.NewPtrDescribeQuorumRequest(), timeout)
}

// Confirmed is like Committed, but a controller that was replaced without noticing cannot respond.
// In a quorum of several voters, it costs a record in the metadata log.
func (u *Uplink) Confirmed(timeout time.Duration) (int64, error) {
	req := kmsg.NewPtrDescribeQuorumRequest()
	metarecord.SetConfirmed(req)
	return u.committed(req, timeout)
}

func (u *Uplink) committed(req *kmsg.DescribeQuorumRequest, timeout time.Duration) (int64, error) {
	if u.underKafka() {
		return u.committedKRaft(timeout)
	}
	topic := kmsg.NewDescribeQuorumRequestTopic()
	topic.Topic = kafka.MetadataTopicName
	topic.Partitions = append(topic.Partitions, kmsg.NewDescribeQuorumRequestTopicPartition())
	req.Topics = append(req.Topics, topic)
	resp, err := u.Forward(req, timeout)
	if err != nil {
		return -1, err
	}
	r, ok := resp.(*kmsg.DescribeQuorumResponse)
	if !ok || len(r.Topics) != 1 || len(r.Topics[0].Partitions) != 1 {
		return -1, fmt.Errorf("query committed metadata offset: response of type %T has no partition", resp)
	}
	p := &r.Topics[0].Partitions[0]
	return p.HighWatermark - 1, wireError("committed metadata", cmp.Or(r.ErrorCode, p.ErrorCode))
}

// takeSlot waits until another forwarded request may start.
func (u *Uplink) takeSlot(timeout time.Duration) error {
	select {
	case u.slots <- struct{}{}:
		return nil
	default:
	}
	timer := u.cfg.Clock.NewTimer(timeout)
	defer timer.Stop()
	select {
	case u.slots <- struct{}{}:
		return nil
	case <-timer.C():
		return ErrTimeout
	case <-u.stop:
		return ErrClosed
	}
}

// takeIdle returns an idle connection, or nil.
func (u *Uplink) takeIdle() *link {
	u.mu.Lock()
	defer u.mu.Unlock()
	n := len(u.idle)
	if n == 0 {
		return nil
	}
	l := u.idle[n-1]
	u.idle = u.idle[:n-1]
	return l
}

// putIdle keeps a connection for the next request.
func (u *Uplink) putIdle(l *link) {
	if l == nil {
		return
	}
	u.mu.Lock()
	defer u.mu.Unlock()
	u.idle = append(u.idle, l)
}
