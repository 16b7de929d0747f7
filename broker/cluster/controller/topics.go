package controller

import (
	"slices"

	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/moldau/moldau/broker/kafka"
	"github.com/moldau/moldau/broker/metadata/keystate"
	"github.com/moldau/moldau/broker/metadata/leaderracks"
	"github.com/moldau/moldau/broker/metadata/metaimage"
	"github.com/moldau/moldau/broker/metadata/metarecord"
)

// Kafka's messages for these error codes.
const (
	textUnknownTopicOrPartition = "This server does not host this topic-partition."
	textUnknownTopicID          = "This server does not host this topic ID."
)

// deleteTopics deletes topics by name or, from version 6, by id (KIP-516).
func (m *Machine) deleteTopics(req *kmsg.DeleteTopicsRequest) ([]metarecord.Record, kmsg.Response) {
	if !m.cfg.DeleteTopics {
		if req.Version < 3 {
			return nil, ErrorReply(req, kafka.ErrInvalidRequest, "Topic deletion is disabled.")
		}
		return nil, ErrorReply(req, kafka.ErrTopicDeletionDisabled, "Topic deletion is disabled.")
	}
	reply := kmsg.NewPtrDeleteTopicsResponse()
	var records []metarecord.Record
	targets := deleteTargets(req)
	asks := tallyNames(len(targets), func(i int) string { return targetKey(&targets[i]) })
	for i := range targets {
		requested := &targets[i]
		res := kmsg.NewDeleteTopicsResponseTopic()
		res.Topic, res.TopicID = requested.Topic, requested.TopicID
		topic, rejected := m.deleteTarget(requested)
		if key := targetKey(requested); key != "" {
			switch once, reported := asks.take(key); {
			case reported:
				continue
			case !once:
				rejected = apiErrorf(kafka.ErrInvalidRequest, "Duplicate topic %s.", duplicateOf(requested))
			case rejected != nil:
			case requested.Topic == nil && asks[nameKey(topic.Name)] == 1:
				continue // the entry with the topic's name gets the result
			case requested.Topic != nil && asks.has(idKey(topic.ID)):
				res.TopicID = topic.ID
				rejected = apiErrorf(kafka.ErrInvalidRequest, "The provided topic name maps to an ID that was already supplied.")
			}
		}
		if rejected == nil {
			rejected = m.removePartitions(topic.Name, topic.NumPartitions())
		}
		if rejected != nil {
			res.ErrorCode, res.ErrorMessage = int16(rejected.code), &rejected.message
		} else {
			res.Topic, res.TopicID = &topic.Name, topic.ID
			records = append(records, &metarecord.RemoveTopic{TopicID: topic.ID})
		}
		reply.Topics = append(reply.Topics, res)
	}
	return keystate.WithDeleted(m.img, records), reply
}

// targetKey returns a key for the topic to delete, or "" unless the entry has exactly one of a name
// and an id.
func targetKey(requested *kmsg.DeleteTopicsRequestTopic) string {
	id := kafka.UUID(requested.TopicID)
	switch {
	case requested.Topic == nil && !id.IsZero():
		return idKey(id)
	case requested.Topic != nil && id.IsZero():
		return nameKey(*requested.Topic)
	}
	return ""
}

func nameKey(name string) string { return "name " + name }

func idKey(id kafka.UUID) string { return "id " + string(id[:]) }

func duplicateOf(requested *kmsg.DeleteTopicsRequestTopic) string {
	if requested.Topic != nil {
		return "name"
	}
	return "id"
}

func (m *Machine) deleteTarget(requested *kmsg.DeleteTopicsRequestTopic) (*metaimage.Topic, *apiError) {
	id := kafka.UUID(requested.TopicID)
	switch {
	case requested.Topic == nil && id.IsZero():
		return nil, apiErrorf(kafka.ErrInvalidRequest, "Neither topic name nor id were specified.")
	case requested.Topic != nil && !id.IsZero():
		return nil, apiErrorf(kafka.ErrInvalidRequest, "You may not specify both topic name and topic id.")
	case requested.Topic != nil:
		if topic := m.img.TopicByName(*requested.Topic); topic != nil {
			return topic, nil
		}
		return nil, apiErrorf(kafka.ErrUnknownTopicOrPartition, textUnknownTopicOrPartition)
	}
	if topic := m.img.Topic(id); topic != nil {
		return topic, nil
	}
	return nil, apiErrorf(kafka.ErrUnknownTopicID, textUnknownTopicID)
}

// createPartitions adds partitions to topics (KIP-195). The new ones have as
// many replicas as partition 0.
func (m *Machine) createPartitions(req *kmsg.CreatePartitionsRequest) ([]metarecord.Record, kmsg.Response) {
	reply := kmsg.NewPtrCreatePartitionsResponse()
	x := m.newBuilder()
	p := newPlacer(m.img, &m.rng)
	names := tallyNames(len(req.Topics), func(i int) string { return req.Topics[i].Topic })
	added := 0
	for i := range req.Topics {
		if topic := m.img.TopicByName(req.Topics[i].Topic); topic != nil {
			added += max(int(req.Topics[i].Count)-topic.NumPartitions(), 0)
		}
	}
	if added > partitionsPerRequestMax {
		return nil, ErrorReply(req, kafka.ErrPolicyViolation, "Excessively large number of additional partitions per request.")
	}
	for i := range req.Topics {
		requested := &req.Topics[i]
		res := kmsg.NewCreatePartitionsResponseTopic()
		res.Topic = requested.Topic
		var rejected *apiError
		switch once, reported := names.take(requested.Topic); {
		case reported:
			continue
		case !once:
			rejected = apiErrorf(kafka.ErrInvalidRequest, "Duplicate topic name.")
		default:
			rejected = x.growTopic(p, requested)
		}
		if rejected != nil {
			res.ErrorCode, res.ErrorMessage = int16(rejected.code), textOrNil(rejected.message)
		}
		reply.Topics = append(reply.Topics, res)
	}
	if req.ValidateOnly {
		return nil, reply
	}
	return x.records, reply
}

func (x *decisionBuilder) growTopic(p *placer, requested *kmsg.CreatePartitionsRequestTopic) *apiError {
	topic := x.img.TopicByName(requested.Topic)
	if topic == nil {
		return &apiError{kafka.ErrUnknownTopicOrPartition, ""} // no message, as in Kafka
	}
	now := topic.NumPartitions()
	add := int(requested.Count) - now
	switch why, fixed := x.m.cfg.FixedTopics[requested.Topic]; {
	case fixed:
		return apiErrorf(kafka.ErrInvalidPartitions, "The number of partitions of %s cannot be changed: %s.", requested.Topic, why)
	case add == 0:
		return apiErrorf(kafka.ErrInvalidPartitions, "Topic already has %d partition(s).", now)
	case add < 0:
		return apiErrorf(kafka.ErrInvalidPartitions, "The topic %s currently has %d partition(s); %d would not be an increase.", requested.Topic, now, requested.Count)
	case len(requested.Assignment) > 0 && len(requested.Assignment) != add:
		return apiErrorf(kafka.ErrInvalidReplicaAssignment, "Attempted to add %d additional partition(s), but only %d assignment(s) were specified.", add, len(requested.Assignment))
	}
	if rejected := x.checkGrowth(topic.Name, now+add); rejected != nil {
		return rejected
	}
	factor := topic.Partition(0).Factor()
	racks := leaderracks.Of(x.img, topic.Name)
	var replicas [][]int32
	for i := range requested.Assignment {
		if err := checkManual(x.img, requested.Assignment[i].Replicas, factor); err != nil {
			return err
		}
		replicas = append(replicas, requested.Assignment[i].Replicas)
	}
	if replicas == nil {
		var rejected *apiError
		if replicas, rejected = x.autoReplicas(p, add, factor, racks); rejected != nil {
			return rejected
		}
	}
	records := make([]metarecord.Record, 0, add)
	for i, set := range replicas {
		r, rejected := newPartition(x.img, topic.ID, int32(now+i), set, racks)
		if rejected != nil {
			return rejected
		}
		records = append(records, r)
	}
	if rejected := x.addPartitions(topic.Name, add); rejected != nil {
		return rejected
	}
	x.records = append(x.records, records...)
	return nil
}

// namedSettings is a mutable layer of settings in insertion order.
type namedSettings []Setting

func (l namedSettings) Get(name string) (string, bool) {
	for _, s := range l {
		if s.Name == name {
			return s.Value, true
		}
	}
	return "", false
}

// set returns the layer with a value set. It may modify the receiver.
func (l namedSettings) set(name, value string) namedSettings {
	for i := range l {
		if l[i].Name == name {
			l[i].Value = value
			return l
		}
	}
	return append(l, Setting{name, value})
}

// unset returns the layer without a setting. It may modify the receiver.
func (l namedSettings) unset(name string) namedSettings {
	return slices.DeleteFunc(l, func(s Setting) bool { return s.Name == name })
}

// noSettings is the empty layer.
type noSettings struct{}

func (noSettings) Get(string) (string, bool) { return "", false }

// nameTally counts how often a request lists each topic. A duplicated topic is rejected with a
// single result.
type nameTally map[string]int

func tallyNames(n int, name func(i int) string) nameTally {
	t := make(nameTally)
	for i := range n {
		t[name(i)]++
	}
	return t
}

// has reports whether the request lists the name.
func (t nameTally) has(name string) bool {
	_, there := t[name]
	return there
}

// take reports whether the name occurs exactly once, and whether its duplicates have already been
// reported.
func (t nameTally) take(name string) (once, reported bool) {
	n := t[name]
	if n > 1 {
		t[name] = 0
	}
	return n == 1, n == 0
}
