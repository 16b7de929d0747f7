package api

import (
	"slices"
	"strings"

	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/moldau/moldau/acl"
	"github.com/moldau/moldau/broker/kafka"
	"github.com/moldau/moldau/broker/request/server"
	"github.com/moldau/moldau/internal/protocol/stateapi"
)

// Endpoint types (v1, KIP-919). A broker listener describes only brokers, and a controller listener
// describes only controllers.
const (
	endpointTypeBroker     = 1
	endpointTypeController = 2
)

// describeCluster handles DescribeCluster (key 60). v2 can include fenced brokers (KIP-1073).
func (h *Handler) describeCluster(req *server.Request, r *kmsg.DescribeClusterRequest) kmsg.Response {
	if resp := h.probe(r); resp != nil {
		return resp
	}
	if resp := h.health(req, r); resp != nil {
		return resp
	}
	if resp := h.operation(req, r); resp != nil {
		return resp
	}
	if resp := h.repair(req, r); resp != nil {
		return resp
	}
	if resp := h.schemas(req, r); resp != nil {
		return resp
	}
	resp := kmsg.NewPtrDescribeClusterResponse()
	if r.IncludeClusterAuthorizedOperations {
		may := h.accessFor(req)
		resp.ClusterAuthorizedOperations = may.ClusterOperations()
	}
	if r.Version >= 1 && r.EndpointType != endpointTypeBroker {
		resp.ErrorCode = int16(kafka.ErrUnsupportedEndpointType)
		if r.EndpointType == endpointTypeController {
			resp.ErrorCode = int16(kafka.ErrMismatchedEndpointType)
		}
		resp.ClusterAuthorizedOperations = operationsUnknown
		resp.ErrorMessage = ptr("this is a broker listener, which can describe only brokers")
		return resp
	}
	img := h.cfg.Manager.Image()
	if stateapi.IsListRequest(r) {
		var topics []string
		may := h.accessFor(req)
		for e := range img.Entries(stateapi.EntryPrefix) {
			if name := strings.TrimPrefix(e.Key, stateapi.EntryPrefix); may.May(acl.Describe, acl.Topic, name) {
				topics = append(topics, name)
			}
		}
		for _, name := range []string{h.cfg.Settings.AuditTopic, h.cfg.Settings.SchemasTopic} { // brokers trust these topics
			if img.TopicByName(name) != nil && !slices.Contains(topics, name) && may.May(acl.Describe, acl.Topic, name) {
				topics = append(topics, name)
			}
		}
		stateapi.SetList(resp, topics)
	}
	resp.EndpointType = endpointTypeBroker
	resp.ClusterID = h.cfg.ClusterID
	resp.ControllerID = h.someController(img)
	for id, b := range img.Brokers() {
		e, ok := endpointOf(b, req.Conn.Listener.Name)
		if !ok || b.Fenced && !(r.Version >= 2 && r.IncludeFencedBrokers) {
			continue
		}
		out := kmsg.NewDescribeClusterResponseBroker()
		out.NodeID, out.Host, out.Port, out.Rack, out.IsFenced = id, e.host, e.port, b.Rack, b.Fenced
		resp.Brokers = append(resp.Brokers, out)
	}
	return resp
}
