package api

import (
	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/moldau/moldau/acl"
	"github.com/moldau/moldau/broker/kafka"
	"github.com/moldau/moldau/broker/metadata/metaimage"
	"github.com/moldau/moldau/broker/partition/coord"
	"github.com/moldau/moldau/broker/request/access"
	"github.com/moldau/moldau/broker/request/server"
)

// findCoordinator handles FindCoordinator (key 10). It returns the broker that leads the key's
// partition of the internal topic. v1 adds the key type, v4 batches of keys (KIP-699) and v6 share
// groups (KIP-932). The first request creates the internal topic.
func (h *Handler) findCoordinator(req *server.Request, r *kmsg.FindCoordinatorRequest) kmsg.Response {
	resp := kmsg.NewPtrFindCoordinatorResponse()
	listener := req.Conn.Listener.Name
	may := h.accessFor(req)
	if h.cutOff() {
		req.Conn.Dismiss(cutOffPatience)
	}
	if r.Version < 4 {
		c, ok := deniedCoordinator(&may, r.CoordinatorType, r.CoordinatorKey)
		if ok {
			c = h.coordinator(r.CoordinatorType, r.CoordinatorKey, listener)
		}
		resp.ErrorCode, resp.ErrorMessage = c.ErrorCode, c.ErrorMessage
		resp.NodeID, resp.Host, resp.Port = c.NodeID, c.Host, c.Port
		return resp
	}
	for _, key := range r.CoordinatorKeys {
		c, ok := deniedCoordinator(&may, r.CoordinatorType, key)
		if ok {
			c = h.coordinator(r.CoordinatorType, key, listener)
		}
		resp.Coordinators = append(resp.Coordinators, c)
	}
	return resp
}

// deniedCoordinator returns the authorization error if the principal may not look up this
// coordinator. ok is true if the lookup is allowed.
func deniedCoordinator(may *access.Permissions, kind int8, key string) (out kmsg.FindCoordinatorResponseCoordinator, ok bool) {
	of := acl.Group
	switch kind {
	case kafka.CoordinatorGroup:
		ok = may.May(acl.Describe, of, key)
	case kafka.CoordinatorTxn:
		of = acl.TransactionalID
		ok = may.May(acl.Describe, of, key)
	default:
		of = acl.Cluster
		ok = may.MayCluster(acl.ClusterAction)
	}
	out = kmsg.NewFindCoordinatorResponseCoordinator()
	out.Key, out.NodeID, out.Port = key, -1, -1
	out.ErrorCode, out.ErrorMessage = int16(access.DeniedCode(of)), ptr(access.DeniedText(access.DeniedCode(of)))
	if !ok {
		may.AuditDenied(10)
	}
	return out, ok
}

func (h *Handler) coordinator(kind int8, key, listener string) kmsg.FindCoordinatorResponseCoordinator {
	out := kmsg.NewFindCoordinatorResponseCoordinator()
	out.Key, out.NodeID, out.Port = key, -1, -1
	reject := func(code kafka.ErrorCode, text string) kmsg.FindCoordinatorResponseCoordinator {
		out.ErrorCode, out.ErrorMessage = int16(code), ptr(text)
		return out
	}
	k := h.cfg.Coordinators.ByKeyType(kind)
	switch {
	case kind == kafka.CoordinatorShare && !validShareKey(key):
		return reject(kafka.ErrInvalidRequest, "the key of a share coordinator must have the form group:topicId:partition")
	case k != nil:
	default:
		return reject(kafka.ErrInvalidRequest, "unknown coordinator type")
	}
	topic, missing := h.topicOf(k)
	if topic == nil {
		return reject(kafka.ErrCoordinatorNotAvailable, missing)
	}
	img := h.cfg.Manager.Image()
	p := topic.Partition(coord.PartitionOf(topic, key))
	if h.leaderUnknown(p) {
		return reject(kafka.ErrCoordinatorNotAvailable, cutOffMessage)
	}
	b := img.Broker(p.Leader)
	if b == nil || b.Fenced {
		return reject(kafka.ErrCoordinatorNotAvailable, "the coordinator's partition has no leader: check the logs of its brokers")
	}
	e, ok := endpointOf(b, listener)
	if !ok {
		return reject(kafka.ErrCoordinatorNotAvailable, "the coordinator has no listener with this name")
	}
	out.NodeID, out.Host, out.Port = e.node, e.host, e.port
	if h.cfg.NodeID == e.node && !h.hostsCoordinator(topic, p) {
		return reject(kafka.ErrCoordinatorNotAvailable, "the coordinator has not started yet")
	}
	return out
}

func (h *Handler) hostsCoordinator(t *metaimage.Topic, p *metaimage.Partition) bool {
	return h.cfg.Manager.Find(kafka.TopicPartition{Topic: t.ID, Partition: p.ID}) != nil
}
