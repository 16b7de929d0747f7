package api

import (
	"log/slog"

	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/moldau/moldau/broker/event"
	"github.com/moldau/moldau/broker/kafka"
	"github.com/moldau/moldau/broker/metadata/metaimage"
	"github.com/moldau/moldau/broker/metadata/mixed"
	"github.com/moldau/moldau/broker/partition/coord"
)

// createTimeoutMillis is the CreateTopics timeout for topics that the broker creates automatically.
const createTimeoutMillis = 5_000

// createTopics creates topics automatically, using forward to reach the controller. It reports
// rejected topics as events, because clients only see that the topic does not exist.
func (h *Handler) createTopics(forward func(kmsg.Request) kmsg.Response, names []string) (rejected []TopicNotCreated) {
	req := kmsg.NewPtrCreateTopicsRequest()
	req.Version = 7
	req.TimeoutMillis = createTimeoutMillis
	for _, name := range names {
		t := h.internalTopic(name)
		t.Topic = name
		req.Topics = append(req.Topics, t)
	}
	resp := forward(req)
	for _, t := range resp.(*kmsg.CreateTopicsResponse).Topics {
		code := kafka.ErrorCode(t.ErrorCode)
		if code == kafka.ErrNone || code == kafka.ErrTopicAlreadyExists { // another broker created it concurrently
			continue
		}
		e := TopicNotCreated{Topic: t.Topic, Code: code, Reason: code.Name(), Factor: "default.replication.factor"}
		if k := h.cfg.Coordinators.Of(t.Topic); k != nil {
			e.Factor = k.FactorSetting
		}
		if t.ErrorMessage != nil {
			e.Reason = *t.ErrorMessage
		}
		rejected = append(rejected, e)
		if !code.Retriable() { // retriable errors are controller problems and are reported separately
			h.cfg.Events.Emit(e)
		}
	}
	return rejected
}

// internalTopic returns the creation request for a topic, with the defaults for its kind.
func (h *Handler) internalTopic(name string) kmsg.CreateTopicsRequestTopic {
	t := kmsg.NewCreateTopicsRequestTopic()
	t.NumPartitions, t.ReplicationFactor = -1, -1
	k := h.cfg.Coordinators.Of(name)
	if k == nil {
		if h.underKafka() {
			setKafkaDefaults(&t, h.cfg.Settings)
		}
		return t
	}
	t.NumPartitions = k.Partitions
	if k.ReplicationFactor > 0 {
		t.ReplicationFactor = k.ReplicationFactor
	}
	configs := k.Configs
	if h.underKafka() {
		configs = mixed.TopicConfigs(k.KeyType, configs)
	}
	for _, c := range configs {
		entry := kmsg.NewCreateTopicsRequestTopicConfig()
		entry.Name, entry.Value = c[0], ptr(c[1])
		t.Configs = append(t.Configs, entry)
	}
	return t
}

// topicOf returns the internal topic of a coordinator kind, creating it on first use. If that is
// currently impossible, t is nil and missing gives the reason.
func (h *Handler) topicOf(k *coord.Kind) (t *metaimage.Topic, missing string) {
	if t = h.cfg.Manager.Image().TopicByName(k.Topic); t != nil {
		return t, ""
	}
	first := false
	select {
	case missing = <-h.creating[k]:
		first = true
	default:
		missing = <-h.creating[k] // another request is creating the topic, so share its result
	}
	defer func() { h.creating[k] <- missing }() // also runs if the goroutine exits, as it does when a simulated process is killed
	if first {
		missing = "the topic " + k.Topic + " does not exist yet"
		for _, rejected := range h.createTopics(h.forward, []string{k.Topic}) {
			missing = "the topic " + k.Topic + " cannot be created: " + rejected.Reason
		}
	}
	return h.cfg.Manager.Image().TopicByName(k.Topic), missing
}

// TopicNotCreated is the event for a topic that the controller declined to create automatically: an
// internal topic such as __consumer_offsets, or a topic that a client requested. Clients keep
// retrying.
type TopicNotCreated struct {
	Topic  string
	Code   kafka.ErrorCode
	Reason string // the controller's error message
	Factor string // the property that sets the topic's replication factor
}

// Kind returns the name of the event.
func (TopicNotCreated) Kind() string { return "topic-not-created" }

// Level returns slog.LevelWarn.
func (TopicNotCreated) Level() slog.Level { return slog.LevelWarn }

// Attrs returns the topic, the error and, for an invalid replication factor, a hint.
func (e TopicNotCreated) Attrs() []slog.Attr {
	attrs := []slog.Attr{slog.String("topic", e.Topic), slog.String("error", e.Reason)}
	if e.Code == kafka.ErrInvalidReplicationFactor {
		attrs = append(attrs, slog.String("repair", "start more brokers, or set a lower "+e.Factor))
	}
	return attrs
}

// Lasts implements event.Lasting. Topics that fail because of the same property share one
// condition, because their number is unlimited.
func (e TopicNotCreated) Lasts() (string, bool) {
	return "not created by " + e.Factor + ": " + e.Code.Name(), true
}

var _ event.Lasting = TopicNotCreated{}
