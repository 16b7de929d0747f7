package api

import (
	"errors"
	"slices"

	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/moldau/moldau/acl"
	"github.com/moldau/moldau/broker/kafka"
	"github.com/moldau/moldau/broker/metadata/metaimage"
	"github.com/moldau/moldau/broker/request/access"
	"github.com/moldau/moldau/broker/request/server"
)

// operationsUnknown means that the client did not request the authorized operations.
const operationsUnknown = -2147483648

// errStopping closes a connection that requests metadata from a stopping broker, so that the client
// asks another broker. A stopping broker no longer follows the metadata log, and a slow disk can
// keep its connections open for a long time.
var errStopping = errors.New("the broker is stopping")

// describesMetadata reports whether a request only reads the broker's metadata image. DescribeCluster
// is exempt, because brokers identify a controller with it.
func describesMetadata(key int16) bool {
	return slices.Contains([]kmsg.Key{
		kmsg.Metadata, kmsg.DescribeConfigs, kmsg.DescribeACLs, kmsg.DescribeClientQuotas, kmsg.DescribeUserSCRAMCredentials, kmsg.DescribeTopicPartitions,
	}, kmsg.Key(key))
}

// stopping reports whether the shutdown has begun.
func (h *Handler) stopping() bool {
	select {
	case <-h.cfg.Stop:
		return true
	default:
		return false
	}
}

// metadata handles Metadata (key 3), which returns brokers, topics and leaders.
//
//   - In v0 an empty topic list means all topics. From v1, null means all topics and an empty list
//     means none.
//   - v4 adds allow_auto_topic_creation, v7 leader epochs, v10 topic IDs and v12 lookup by ID
//     alone.
//   - A topic that is listed twice appears once in the response.
//   - A missing topic is created if both the request and auto.create.topics.enable allow it. The
//     response does not wait for the creation.
//   - The response waits briefly for new leaders if a leader appears to have exited.
//   - A broker that is cut off from the cluster names no leader for a replicated partition.
func (h *Handler) metadata(req *server.Request, r *kmsg.MetadataRequest) kmsg.Response {
	awaited := h.awaitFailover(req, r)
	img := h.cfg.Manager.Image()
	may := h.accessFor(req)
	h.createMissing(img, &may, r)
	resp := kmsg.NewPtrMetadataResponse()
	listener := req.Conn.Listener.Name
	resp.Brokers = metadataBrokers(img, listener, awaited...)
	resp.ClusterID = &h.cfg.ClusterID
	resp.ControllerID = h.someController(img)
	if r.Version <= 10 && r.IncludeClusterAuthorizedOperations {
		resp.AuthorizedOperations = may.ClusterOperations()
	}
	defer h.withholdLeaders(req, resp)
	defer func() {
		for i := range resp.Topics {
			t := &resp.Topics[i] // as in Kafka, the topic need not exist
			if r.IncludeTopicAuthorizedOperations && t.Topic != nil && t.ErrorCode != int16(kafka.ErrTopicAuthorizationFailed) {
				t.AuthorizedOperations = may.Operations(acl.Topic, *t.Topic)
			}
		}
	}()
	if wantsAllTopics(r) {
		for _, t := range img.Topics() {
			if may.May(acl.Describe, acl.Topic, t.Name) {
				resp.Topics = append(resp.Topics, metadataTopic(img, t, listener, r.Version))
			}
		}
		return resp
	}
	for _, t := range dedupe(r.Topics, topicNameOf) {
		if out, denied := deniedTopic(&may, t, h.autoCreates(r) && isMissing(img, t)); denied {
			resp.Topics = append(resp.Topics, out)
			continue
		}
		resp.Topics = append(resp.Topics, h.requestedTopic(img, t, listener, r.Version))
	}
	return resp
}

// wantsAllTopics reports whether a request covers all topics.
func wantsAllTopics(r *kmsg.MetadataRequest) bool {
	return r.Topics == nil || r.Version == 0 && len(r.Topics) == 0
}

// deniedTopic returns the authorization error for a topic that the caller may not describe, or for
// a topic that the request would create although the caller may not. If the topic was requested by
// ID, the result has no name.
func deniedTopic(may *access.Permissions, requested kmsg.MetadataRequestTopic, creates bool) (out kmsg.MetadataResponseTopic, denied bool) {
	name := deref(requested.Topic)
	if may.All() || may.MayTopic(acl.Describe, name, requested.TopicID) && (!creates || mayCreateTopic(may, name)) {
		return out, false
	}
	may.AuditDenied(3)
	out = kmsg.NewMetadataResponseTopic()
	out.ErrorCode, out.Topic, out.TopicID = int16(kafka.ErrTopicAuthorizationFailed), requested.Topic, requested.TopicID
	return out, true
}

// someController returns a live broker to report as the controller, as Kafka does in KRaft mode.
// Every broker forwards controller requests.
func (h *Handler) someController(img *metaimage.Image) int32 {
	if b := img.Broker(h.cfg.NodeID); b != nil && !b.Fenced {
		return h.cfg.NodeID
	}
	for id, b := range img.Brokers() {
		if !b.Fenced {
			return id
		}
	}
	return -1
}

// metadataBrokers lists the brokers in service. It includes the awaited brokers, which were in
// service when the request arrived. If one response both removes a broker and moves its
// partitions, librdkafka can forget the new leaders for another second.
func metadataBrokers(img *metaimage.Image, listener string, awaited ...int32) []kmsg.MetadataResponseBroker {
	var out []kmsg.MetadataResponseBroker
	for id, b := range img.Brokers() {
		e, ok := endpointOf(b, listener)
		if b.Fenced && !slices.Contains(awaited, id) || !ok {
			continue
		}
		mb := kmsg.NewMetadataResponseBroker()
		mb.NodeID, mb.Host, mb.Port, mb.Rack = id, e.host, e.port, b.Rack
		out = append(out, mb)
	}
	return out
}

func (h *Handler) requestedTopic(img *metaimage.Image, requested kmsg.MetadataRequestTopic, listener string, version int16) kmsg.MetadataResponseTopic {
	var t *metaimage.Topic
	code := kafka.ErrUnknownTopicOrPartition
	switch {
	case kafka.UUID(requested.TopicID) != kafka.ZeroUUID:
		t, code = img.Topic(kafka.UUID(requested.TopicID)), kafka.ErrUnknownTopicID
	case requested.Topic == nil:
		code = kafka.ErrInvalidRequest
	case !validTopicName(*requested.Topic):
		code = kafka.ErrInvalidTopicException
	default:
		t = img.TopicByName(*requested.Topic)
	}
	if t != nil {
		return metadataTopic(img, t, listener, version)
	}
	out := kmsg.NewMetadataResponseTopic()
	out.ErrorCode, out.Topic, out.TopicID = int16(code), requested.Topic, requested.TopicID
	out.AuthorizedOperations = operationsUnknown
	return out
}

func metadataTopic(img *metaimage.Image, t *metaimage.Topic, listener string, version int16) kmsg.MetadataResponseTopic {
	out := kmsg.NewMetadataResponseTopic()
	out.Topic, out.TopicID, out.IsInternal = ptr(t.Name), t.ID, t.Internal()
	out.AuthorizedOperations = operationsUnknown
	out.Partitions = make([]kmsg.MetadataResponseTopicPartition, 0, t.NumPartitions())
	for index, p := range t.Partitions() {
		mp := kmsg.NewMetadataResponseTopicPartition()
		mp.Partition, mp.Leader, mp.LeaderEpoch = index, p.Leader, p.LeaderEpoch
		mp.Replicas, mp.ISR = orEmpty(p.Replicas), orEmpty(p.ISR)
		mp.OfflineReplicas = offline(img, p, listener)
		if code := reachable(img, p.Leader, listener, version); code != kafka.ErrNone {
			mp.ErrorCode, mp.Leader = int16(code), -1
		}
		if version == 0 {
			onlyReachable(&mp)
		}
		out.Partitions = append(out.Partitions, mp)
	}
	return out
}

// onlyReachable removes the offline replicas. Version 0 has no other way to report them.
func onlyReachable(p *kmsg.MetadataResponseTopicPartition) {
	away := func(id int32) bool { return slices.Contains(p.OfflineReplicas, id) }
	all := len(p.Replicas)
	p.Replicas, p.ISR = slices.DeleteFunc(slices.Clone(p.Replicas), away), slices.DeleteFunc(slices.Clone(p.ISR), away)
	if len(p.Replicas) < all && p.ErrorCode == 0 {
		p.ErrorCode = int16(kafka.ErrReplicaNotAvailable)
	}
}

// reachable returns the error that explains why clients of a listener cannot reach a broker, or
// ErrNone.
func reachable(img *metaimage.Image, broker int32, listener string, version int16) kafka.ErrorCode {
	const listenerNotFoundFrom = 6 // version of Metadata
	b := img.Broker(broker)
	if b == nil || b.Fenced {
		return kafka.ErrLeaderNotAvailable
	}
	switch _, ok := endpointOf(b, listener); {
	case ok:
		return kafka.ErrNone
	case version < listenerNotFoundFrom:
		return kafka.ErrLeaderNotAvailable
	}
	return kafka.ErrListenerNotFound
}

// offline returns the replicas that cannot serve clients of a listener. A replica is offline if its
// broker is unavailable or does not have the listener, or if its log directory has failed.
func offline(img *metaimage.Image, p *metaimage.Partition, listener string) []int32 {
	out := []int32{}
	for _, id := range p.Replicas {
		b := img.Broker(id)
		if b == nil || b.Fenced || !b.Online(p.DirectoryOf(id)) {
			out = append(out, id)
		} else if _, ok := b.EndPoint(listener); !ok {
			out = append(out, id)
		}
	}
	return out
}

func orEmpty(ids []int32) []int32 {
	if ids == nil {
		return []int32{}
	}
	return ids
}

// createMissing schedules the creation of the requested topics that do not exist, if that is
// allowed.
func (h *Handler) createMissing(img *metaimage.Image, may *access.Permissions, r *kmsg.MetadataRequest) {
	if !h.autoCreates(r) {
		return
	}
	var names []string
	for _, t := range r.Topics {
		if isMissing(img, t) && mayCreateTopic(may, *t.Topic) && validTopicName(*t.Topic) && h.mayAutoCreate(*t.Topic) {
			names = append(names, *t.Topic)
		}
	}
	if len(names) > 0 {
		h.wanted.want(names)
	}
}

// autoCreates reports whether both the request and the broker allow automatic topic creation.
func (h *Handler) autoCreates(r *kmsg.MetadataRequest) bool {
	return h.cfg.Settings.AutoCreateTopics && (r.Version < 4 || r.AllowAutoTopicCreation)
}

// isMissing reports whether a topic is requested by a name that does not exist.
func isMissing(img *metaimage.Image, t kmsg.MetadataRequestTopic) bool {
	return t.Topic != nil && kafka.UUID(t.TopicID).IsZero() && img.TopicByName(*t.Topic) == nil
}

// mayCreateTopic reports whether the caller has the Create permission for the cluster or the topic.
func mayCreateTopic(may *access.Permissions, name string) bool {
	return may.All() || may.MayCluster(acl.Create) || may.May(acl.Create, acl.Topic, name)
}

// mayAutoCreate reports whether a client request may trigger the creation of a topic with this
// name. An internal topic whose coordinator is not supported would permanently get the wrong
// configuration.
func (h *Handler) mayAutoCreate(name string) bool {
	return !metaimage.IsInternal(name) || h.cfg.Coordinators.Of(name) != nil
}

// topicNameLenMax is Kafka's maximum length of a topic name.
const topicNameLenMax = 249

// validTopicName checks Kafka's rules for topic names.
func validTopicName(s string) bool {
	if s == "" || s == "." || s == ".." || len(s) > topicNameLenMax {
		return false
	}
	for i := range len(s) {
		c := s[i]
		if !(c >= 'a' && c <= 'z' || c >= 'A' && c <= 'Z' || c >= '0' && c <= '9' || c == '.' || c == '_' || c == '-') {
			return false
		}
	}
	return true
}
