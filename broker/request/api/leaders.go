package api

import (
	"slices"

	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/moldau/moldau/broker/kafka"
	"github.com/moldau/moldau/broker/metadata/metaimage"
	"github.com/moldau/moldau/broker/request/server"
)

// Leaders reports changes of leadership that the served image does not show yet. A client that
// learns a stale leader backs off for much longer than the change takes.
type Leaders interface {
	// Newest returns the newest image, whose replicas may not be open yet.
	Newest() *metaimage.Image
	// AwaitServed waits briefly until the served image is at least as new as img.
	AwaitServed(img *metaimage.Image)
	// Suspects returns the brokers that appear to have exited and that the served image still shows
	// in service.
	Suspects() []int32
	// AwaitVerdict waits briefly until none of the brokers is a suspect.
	AwaitVerdict(brokers []int32)
}

// newestImage returns the image from which responses name the current leaders.
func (h *Handler) newestImage() *metaimage.Image {
	if h.cfg.Leaders == nil {
		return h.cfg.Manager.Image()
	}
	return h.cfg.Leaders.Newest()
}

// otherLeader returns the partition for a hint that redirects a client (KIP-951), or nil. It never
// names this broker, because the client could retry in a tight loop.
func (h *Handler) otherLeader(id kafka.TopicPartition) *metaimage.Partition {
	if p := h.newestImage().Partition(id); p != nil && p.Leader != h.cfg.NodeID && !h.leaderUnknown(p) {
		return p
	}
	return nil
}

// awaitElection delays a batch if this broker is elected but does not lead yet. The previous leader
// may have redirected the client. The wait blocks the connection's reader, which keeps the order of
// the batches.
func (c *produceCall) awaitElection(req *server.Request, topic *metaimage.Topic, index int32) {
	h := c.h
	if p := topic.Partition(index); p == nil || p.Leader == h.cfg.NodeID || h.cfg.Leaders == nil || c.awaited {
		return
	}
	newest := h.cfg.Leaders.Newest()
	if p := newest.Partition(kafka.TopicPartition{Topic: topic.ID, Partition: index}); p != nil && p.Leader == h.cfg.NodeID {
		defer req.Waited(req.Now())
		c.awaited = true
		h.cfg.Leaders.AwaitServed(newest)
	}
}

// awaitFailover delays a Metadata request while a leader of its topics is a suspect, and returns
// the suspects that it has waited for. Clients send Metadata as soon as they lose a connection,
// which is before the controller elects new leaders. librdkafka repeats the request only once a
// second.
func (h *Handler) awaitFailover(req *server.Request, r *kmsg.MetadataRequest) []int32 {
	if h.cfg.Leaders == nil {
		return nil
	}
	img := h.cfg.Manager.Image()
	suspects := slices.DeleteFunc(h.cfg.Leaders.Suspects(), func(id int32) bool { return !leadsRequested(img, id, r) })
	if len(suspects) > 0 {
		req.WithoutTurn(func() { h.cfg.Leaders.AwaitVerdict(suspects) })
	}
	return suspects
}

// leadsRequested reports whether a broker leads a partition that a request covers.
func leadsRequested(img *metaimage.Image, broker int32, r *kmsg.MetadataRequest) bool {
	seen := map[*metaimage.Topic]bool{nil: true}
	leads := func(t *metaimage.Topic) bool {
		if seen[t] {
			return false
		}
		seen[t] = true
		for _, p := range t.Partitions() {
			if p.Leader == broker {
				return true
			}
		}
		return false
	}
	if wantsAllTopics(r) {
		for _, t := range img.Topics() {
			if leads(t) {
				return true
			}
		}
	}
	return slices.ContainsFunc(r.Topics, func(t kmsg.MetadataRequestTopic) bool {
		return leads(img.Topic(kafka.UUID(t.TopicID))) || leads(img.TopicByName(deref(t.Topic)))
	})
}
