package workload

import (
	"cmp"
	"fmt"
	"maps"
	"slices"
	"strconv"
	"time"

	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/moldau/moldau/broker/kafka"
	"github.com/moldau/moldau/linearizability/history"
	"github.com/moldau/moldau/sim/internal/actor"
)

const callLimit = 10 * time.Second // timeout of each call in CreateTopics and FinalReads

// CreateTopics creates and declares topics. It retries rejected requests until limit has passed. It
// accepts an existing topic as it is.
func CreateTopics(env *actor.Env, specs []actor.TopicSpec, limit time.Duration) ([]*actor.Topic, error) {
	c := actor.NewClient(env, callLimit)
	defer c.Close()
	until := env.Clock.Mono().Add(limit)
	var topics []*actor.Topic
	for _, spec := range specs {
		for {
			topic, code := createOrFind(c, spec)
			if topic != nil {
				topics = append(topics, topic)
				break
			}
			if env.Clock.Mono() >= until || env.Stopping() {
				return nil, fmt.Errorf("workload: cannot create topic %s within %s: the last error code was %s", spec.Name, limit, kafka.ErrorCode(code).Name())
			}
			c.Pause(actor.RetryLater)
		}
	}
	return topics, nil
}

// settings returns the spec's topic settings, sorted by name.
func settings(s *actor.TopicSpec) (all [][2]string) {
	configs := map[string]string{
		actor.DurabilitySetting: string(s.Durability), "retention.ms": strconv.FormatInt(s.RetentionMs, 10), "retention.bytes": strconv.FormatInt(s.RetentionBytes, 10),
	}
	if s.AppendTime {
		configs["message.timestamp.type"] = "LogAppendTime"
	}
	if s.MinInsync > 0 {
		configs["min.insync.replicas"] = strconv.Itoa(s.MinInsync)
	}
	if s.Unclean {
		configs["unclean.leader.election.enable"] = "true"
	}
	if s.Compacted {
		configs["cleanup.policy"] = "compact"
		if s.RetentionMs >= 0 || s.RetentionBytes >= 0 {
			configs["cleanup.policy"] = "compact,delete"
		}
		configs["min.compaction.lag.ms"], configs["delete.retention.ms"] = strconv.FormatInt(s.LagMs, 10), strconv.FormatInt(s.TombstonesMs, 10)
	}
	maps.Copy(configs, s.Configs)
	for _, name := range slices.Sorted(maps.Keys(configs)) {
		all = append(all, [2]string{name, configs[name]})
	}
	return all
}

// createOrFind is like createTopic, but accepts an existing topic.
func createOrFind(c *actor.Client, spec actor.TopicSpec) (*actor.Topic, int16) {
	topic, code := createTopic(c, spec)
	if kafka.ErrorCode(code) == kafka.ErrTopicAlreadyExists {
		topic = findTopic(c, spec)
	}
	return topic, code
}

// createTopic sends one request to create a topic. It returns nil unless the topic is known to have
// been created. The error code is 0 if there was no response.
func createTopic(c *actor.Client, spec actor.TopicSpec) (*actor.Topic, int16) {
	l := c.Link(actor.AnyNode)
	if l == nil {
		return nil, 0
	}
	req := kmsg.NewPtrCreateTopicsRequest()
	least := c.LeastByID(actor.CreateTopicID)
	if spec.Replicas == 0 {
		least = max(least, actor.CreateTopicDefaults)
	}
	c.SetVersion(req, least)
	req.TimeoutMillis = int32(c.CallTimeout.Milliseconds())
	t := kmsg.CreateTopicsRequestTopic{Topic: spec.Name, NumPartitions: spec.Partitions, ReplicationFactor: cmp.Or(spec.Replicas, -1)}
	for _, setting := range settings(&spec) {
		t.Configs = append(t.Configs, kmsg.CreateTopicsRequestTopicConfig{Name: setting[0], Value: &setting[1]})
	}
	req.Topics = append(req.Topics, t)
	op := &history.Op{Client: c.Env.Name, Node: l.Node, Kind: history.KindCreateTopic, Layout: &history.Layout{Partitions: spec.Partitions}}
	call := c.Record(l, req, op)
	if call.Err != nil {
		return nil, 0
	}
	resp := call.Resp.(*kmsg.CreateTopicsResponse)
	if len(resp.Topics) != 1 || resp.Topics[0].Topic != spec.Name {
		c.Mismatch(op, call)
		return nil, 0
	}
	response := &resp.Topics[0]
	var topic *actor.Topic
	if response.ErrorCode == 0 && resp.Version >= actor.CreateTopicID {
		topic = c.Env.Recorder.Declare(spec, response.TopicID)
	} else if response.ErrorCode == 0 {
		topic = findTopic(c, spec)
	} else if response.ErrorMessage != nil {
		c.Env.Trace(fmt.Sprintf("create %s: %s", spec.Name, *response.ErrorMessage))
	}
	if topic != nil {
		op.Topic = topic.Text()
	}
	c.Env.Recorder.Answered(op, response.ErrorCode, call.At)
	c.Stale = true
	return topic, response.ErrorCode
}

// findTopic declares a topic that was created by a request without a response. It returns nil if
// the topic is not visible yet.
func findTopic(c *actor.Client, spec actor.TopicSpec) *actor.Topic {
	l := c.Link(actor.AnyNode)
	if l == nil {
		return nil
	}
	req := &kmsg.MetadataRequest{Topics: []kmsg.MetadataRequestTopic{{Topic: &spec.Name}}}
	c.SetVersion(req, actor.MetadataNamesID)
	resp, ok := c.Unrecorded(l, req).(*kmsg.MetadataResponse)
	if !ok || len(resp.Topics) != 1 || resp.Topics[0].ErrorCode != 0 {
		return nil
	}
	return c.Env.Recorder.Declare(spec, resp.Topics[0].TopicID)
}

// deleteTopic sends one request to delete a topic.
func deleteTopic(c *actor.Client, topic *actor.Topic) (gone bool) {
	l := c.Link(actor.AnyNode)
	if l == nil {
		return false
	}
	req := &kmsg.DeleteTopicsRequest{
		TimeoutMillis: int32(c.CallTimeout.Milliseconds()), TopicNames: []string{topic.Spec.Name}, Topics: []kmsg.DeleteTopicsRequestTopic{{TopicID: topic.ID}},
	}
	c.SetVersion(req, c.LeastByID(actor.DeleteTopicByID))
	topic.Deleting()
	op := &history.Op{Client: c.Env.Name, Node: l.Node, Kind: history.KindDeleteTopic, Topic: topic.Text()}
	call := c.Record(l, req, op)
	defer func() { topic.Deleted(op.Outcome) }()
	if call.Err != nil {
		return false
	}
	resp := call.Resp.(*kmsg.DeleteTopicsResponse)
	if len(resp.Topics) != 1 || resp.Version >= actor.DeleteTopicByID && resp.Topics[0].TopicID != topic.ID ||
		resp.Version < actor.DeleteTopicByID && (resp.Topics[0].Topic == nil || *resp.Topics[0].Topic != topic.Spec.Name) {
		c.Mismatch(op, call)
		return false
	}
	code := resp.Topics[0].ErrorCode
	c.Env.Recorder.Answered(op, code, call.At)
	return code == 0 || kafka.ErrorCode(code) == kafka.ErrUnknownTopicID || kafka.ErrorCode(code) == kafka.ErrUnknownTopicOrPartition
}
