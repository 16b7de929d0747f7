package api

import (
	"sync"

	"github.com/moldau/moldau/broker/kafka"
	"github.com/moldau/moldau/broker/metadata/metaimage"
	"github.com/moldau/moldau/broker/request/server"
)

// Some errors are fatal to a producer: OUT_OF_ORDER_SEQUENCE_NUMBER from a partition leader, and
// PRODUCER_FENCED and similar errors from a transaction coordinator. A broker that was paused or
// partitioned may have lost leadership without knowing it. It could then reject a correct producer,
// because it missed the producer's writes to the new leader. Before it returns such an error, the
// broker therefore checks with the active controller that it is still the leader. If it is not, or
// if no controller responds, the broker returns an error that makes the client look up the leader.
// OffsetFetch uses the same check.

// confirmations holds the responses that wait for a leadership check. All responses that arrive
// during one check share the next check. The gate limits the number of Produce requests in the
// list, and every other request blocks its connection.
type confirmations struct {
	wake chan struct{} // capacity 1

	mu      sync.Mutex
	waiting []func(current *metaimage.Image)
	stopped bool
}

// add arranges for then to be called once, with metadata that is at least as recent as this call,
// or with nil if no such metadata is available. then must not block.
func (c *confirmations) add(then func(current *metaimage.Image)) {
	c.mu.Lock()
	stopped := c.stopped
	if !stopped {
		c.waiting = append(c.waiting, then)
	}
	c.mu.Unlock()
	if stopped {
		then(nil)
		return
	}
	select {
	case c.wake <- struct{}{}:
	default:
	}
}

// take empties the list. After a call with last set, add no longer queues anything.
func (c *confirmations) take(last bool) []func(*metaimage.Image) {
	c.mu.Lock()
	defer c.mu.Unlock()
	waiting := c.waiting
	c.waiting, c.stopped = nil, last
	return waiting
}

// ConfirmLeadership runs the leadership checks for waiting responses until stop is closed.
func (h *Handler) ConfirmLeadership(stop <-chan struct{}) {
	for stopped := false; !stopped; {
		select {
		case <-h.confirmations.wake:
		case <-stop:
			stopped = true
		}
		waiting := h.confirmations.take(stopped)
		var current *metaimage.Image
		if len(waiting) > 0 && !stopped && h.cfg.CatchUp() {
			current = h.cfg.Manager.Image()
		}
		for _, then := range waiting {
			then(current)
		}
	}
}

// stillLeads checks with the controller whether this broker has led a partition continuously since
// an image.
func (h *Handler) stillLeads(req *server.Request, id kafka.TopicPartition, since *metaimage.Image) bool {
	return !replaceable(since, id) || h.ledThroughout(id, since, h.currentImage(req))
}

// currentImage waits for metadata that is at least as recent as this call. It returns nil if no
// controller responds. req may be nil.
func (h *Handler) currentImage(req *server.Request) *metaimage.Image {
	if req != nil {
		defer req.Waited(req.Now())
	}
	result := make(chan *metaimage.Image, 1)
	h.confirmations.add(func(current *metaimage.Image) { result <- current })
	select {
	case current := <-result:
		return current
	case <-h.cfg.Life.Over():
		return nil
	}
}

// replaceable reports whether another broker could have become the leader of a partition.
func replaceable(img *metaimage.Image, id kafka.TopicPartition) bool {
	p := img.Partition(id)
	return p == nil || len(p.Replicas) > 1
}

// ledThroughout reports whether this broker led a partition continuously from one image to a later
// one. current is nil if the later image is unknown.
func (h *Handler) ledThroughout(id kafka.TopicPartition, before, current *metaimage.Image) bool {
	if current == nil {
		return false
	}
	was, is := before.Partition(id), current.Partition(id)
	return was != nil && is != nil && is.Leader == h.cfg.NodeID && is.LeaderEpoch == was.LeaderEpoch
}
