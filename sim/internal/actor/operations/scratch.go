package operations

import (
	"fmt"
	"maps"
	"slices"
	"time"

	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/moldau/moldau/broker/kafka"
	"github.com/moldau/moldau/sim/internal/actor"
	"github.com/moldau/moldau/sim/internal/records"
)

// largeValueBytes exceeds the defaults of message.max.bytes and replica.fetch.max.bytes.
const largeValueBytes = 1100 << 10

// Scratch is an actor that changes one topic in ways that the history cannot express. It switches the
// cleanup policy, writes unusual records, deletes records, throttles and reassigns replicas, and recreates
// the topic. Its requests are not recorded, so only the audits and the checker beliefs check their effects.
type Scratch struct {
	Every   time.Duration // mean time between steps
	Timeout time.Duration
}

// Run implements Actor.
func (a Scratch) Run(env *actor.Env) {
	s := &scratch{Operator: NewOperator(env, a.Timeout), env: env, switches: env.Rand.IntN(3) > 0, keys: actor.Pick(env.Rand, 4, 40)}
	defer s.Close()
	s.large = env.Rand.IntN(4) == 0
	changes := []func(){s.alterTopic, s.alterTopic}
	for _, change := range []func(){s.alterTopic, s.alterBrokers, s.reassign, s.reassign, s.elect, s.deleteRecords, s.deleteRecords, s.deleteTopic} {
		if env.Rand.IntN(3) > 0 {
			changes = append(changes, change)
		}
	}
	for !env.Stopping() && !env.IsCalm() {
		switch {
		case s.topic == nil:
			s.findOrCreate()
		case env.Rand.IntN(4) == 0:
			actor.Pick(env.Rand, changes...)()
		default:
			s.produce()
		}
		s.client.Pause(time.Duration(env.Rand.Int64N(2 * int64(a.Every))))
	}
}

// scratch is the state of a running Scratch.
type scratch struct {
	*Operator
	env    *actor.Env
	writer records.Writer
	keys   int
	// switches is set if the cleanup policy sometimes excludes compaction.
	switches bool
	// large is set if the topic allows batches above the brokers' default limits, and is not throttled.
	large bool
	// hasLarge is set once such a batch is acknowledged. More of them would slow the run down.
	hasLarge bool
	topic    *kmsg.MetadataResponseTopic // nil if the metadata is stale
	ends     [2]int64                    // the latest known log end offset of each partition
}

// settings draws a value for each topic setting that may change.
func (s *scratch) settings() map[string]string {
	draw := s.env.Rand
	policies := []string{"compact", "compact,delete"}
	if s.switches {
		policies = append(policies, "delete")
	}
	throttled := []string{"", "*", "*", "0:1,0:2,1:3", "0:3,0:4,1:1"}
	if s.large {
		throttled = []string{""}
	}
	settings := map[string]string{
		"cleanup.policy":            actor.Pick(draw, policies...),
		"min.cleanable.dirty.ratio": actor.Pick(draw, "0", "0.3", "1"),
		"min.compaction.lag.ms":     actor.Pick(draw, "0", "0", "1000"),
		"max.compaction.lag.ms":     actor.Pick(draw, "1000", "2500", "9223372036854775807"),
		"retention.ms":              actor.Pick(draw, "-1", "-1", "2000"),
		"retention.bytes":           actor.Pick(draw, "-1", "-1", "2000"),
		"internal.segment.bytes":    actor.Pick(draw, "700", "2000"),
		"max.message.bytes":         actor.Pick(draw, "200", "100000", "100000"),
		"message.timestamp.type":    actor.Pick(draw, "CreateTime", "CreateTime", "LogAppendTime"),
		actor.CodecSetting:          actor.Pick(draw, "producer", "producer", "snappy", "uncompressed"),

		"leader.replication.throttled.replicas":   actor.Pick(draw, throttled...),
		"follower.replication.throttled.replicas": actor.Pick(draw, throttled...),
	}
	if s.large && !s.hasLarge {
		limit := fmt.Sprint(2 * largeValueBytes)
		settings["max.message.bytes"], settings["internal.segment.bytes"], settings[actor.CodecSetting] = limit, limit, "producer"
	}
	return settings
}

// findOrCreate refreshes the topic's metadata, and creates the topic if it is missing.
func (s *scratch) findOrCreate() {
	l := s.client.Link(actor.AnyNode)
	if l == nil {
		return
	}
	if s.topic = s.client.MetadataOf(l, actor.ScratchTopic); s.topic != nil || len(s.client.Brokers) == 0 {
		return
	}
	draw, settings := s.env.Rand, s.settings()
	settings[actor.MinInsync], settings[actor.DurabilitySetting] = actor.Pick(draw, "1", "2"), "sync"
	if len(s.client.Brokers) > 1 && draw.IntN(3) == 0 {
		settings["unclean.leader.election.enable"] = "true"
	}
	settings["delete.retention.ms"] = actor.Pick(draw, "0", "1000")
	t := kmsg.CreateTopicsRequestTopic{Topic: actor.ScratchTopic, NumPartitions: actor.Pick[int32](draw, 1, 1, 2), ReplicationFactor: int16(len(s.anyReplicas()))}
	for _, name := range slices.Sorted(maps.Keys(settings)) {
		t.Configs = append(t.Configs, kmsg.CreateTopicsRequestTopicConfig{Name: name, Value: new(settings[name])})
	}
	s.change(fmt.Sprint("create ", settings), &kmsg.CreateTopicsRequest{TimeoutMillis: s.timeoutMs(), Topics: []kmsg.CreateTopicsRequestTopic{t}})
}

func (s *scratch) timeoutMs() int32 { return int32(s.client.CallTimeout.Milliseconds() / 2) }

// change sends an admin request. Any outcome is valid.
func (s *scratch) change(what string, req kmsg.Request) {
	s.env.Trace(actor.ScratchTopic + ": " + what)
	s.client.SetVersion(req, actor.AnyVersion)
	if _, err := ask[kmsg.Response](s.Operator, req); err != nil {
		s.topic = nil
	}
}

// deleteTopic deletes the topic in one of three calls, so that most logs grow to several segments.
func (s *scratch) deleteTopic() {
	if s.env.Rand.IntN(3) > 0 {
		return
	}
	s.change("delete", &kmsg.DeleteTopicsRequest{
		TimeoutMillis: s.timeoutMs(), TopicNames: []string{actor.ScratchTopic}, Topics: []kmsg.DeleteTopicsRequestTopic{{TopicID: s.topic.TopicID}},
	})
	s.topic = nil
}

func (s *scratch) alterTopic() {
	s.alter(kmsg.ConfigResourceTypeTopic, actor.ScratchTopic, s.settings())
}

// alterBrokers changes the cluster's defaults. A slow cleaner overlaps with truncations and deletions.
func (s *scratch) alterBrokers() {
	draw := s.env.Rand
	s.alter(kmsg.ConfigResourceTypeBroker, "", map[string]string{
		"log.cleaner.threads":                 actor.Pick(draw, "1", "2"),
		"log.cleaner.io.max.bytes.per.second": actor.Pick(draw, "200000", "1000000000"),
		"leader.replication.throttled.rate":   actor.Pick(draw, "4000", "40000"),
		"follower.replication.throttled.rate": actor.Pick(draw, "4000", "40000"),
	})
}

// alter applies a random half of the settings to a resource.
func (s *scratch) alter(kind kmsg.ConfigResourceType, resource string, settings map[string]string) {
	one := kmsg.IncrementalAlterConfigsRequestResource{ResourceType: kind, ResourceName: resource}
	for _, name := range slices.Sorted(maps.Keys(settings)) {
		if s.env.Rand.IntN(2) == 0 {
			delete(settings, name)
			continue
		}
		one.Configs = append(one.Configs, kmsg.IncrementalAlterConfigsRequestResourceConfig{Name: name, Value: new(settings[name])})
	}
	s.change(fmt.Sprint("set ", settings), &kmsg.IncrementalAlterConfigsRequest{Resources: []kmsg.IncrementalAlterConfigsRequestResource{one}})
}

// anyReplicas draws up to three brokers.
func (s *scratch) anyReplicas() (replicas []int32) {
	for _, i := range s.env.Rand.Perm(len(s.client.Brokers)) {
		replicas = append(replicas, s.client.Brokers[i].Node)
	}
	return replicas[:min(len(replicas), actor.Pick(s.env.Rand, 1, 2, 2, 3, 3))]
}

// reassign moves a partition, often to another number of replicas. It sometimes cancels or replaces the move.
func (s *scratch) reassign() {
	topic, partition := &actor.Topic{Spec: actor.TopicSpec{Name: actor.ScratchTopic}}, actor.Pick(s.env.Rand, s.topic.Partitions...).Partition
	targets := [][]int32{s.anyReplicas(), actor.Pick(s.env.Rand, nil, s.anyReplicas())}
	for _, replicas := range targets[:1+s.env.Rand.IntN(2)] {
		s.env.Trace(fmt.Sprintf("%s: move %d to %v: %v", actor.ScratchTopic, partition, replicas, s.Reassign(topic, partition, replicas)))
	}
}

func (s *scratch) elect() {
	s.change("elect", &kmsg.ElectLeadersRequest{TimeoutMillis: s.timeoutMs(), Topics: []kmsg.ElectLeadersRequestTopic{{Topic: actor.ScratchTopic, Partitions: []int32{0, 1}}}})
}

// deleteRecords deletes all records of a partition, or all but the latest few.
func (s *scratch) deleteRecords() {
	p := actor.Pick(s.env.Rand, s.topic.Partitions...)
	one := kmsg.DeleteRecordsRequestTopicPartition{Partition: p.Partition, Offset: max(0, s.ends[p.Partition]-s.env.Rand.Int64N(60))}
	if s.env.Rand.IntN(6) == 0 {
		one.Offset = -1
	}
	s.send(p.Leader, actor.AnyVersion, &kmsg.DeleteRecordsRequest{
		TimeoutMillis: s.timeoutMs(), Topics: []kmsg.DeleteRecordsRequestTopic{{Topic: actor.ScratchTopic, Partitions: []kmsg.DeleteRecordsRequestTopicPartition{one}}},
	})
}

// send sends a request to a node. It returns nil if there is no response.
func (s *scratch) send(node int32, least int16, req kmsg.Request) (resp kmsg.Response) {
	if l := s.client.Link(node); l != nil {
		s.client.SetVersion(req, least)
		resp = s.client.Unrecorded(l, req)
	}
	if resp == nil {
		s.topic = nil
	}
	return resp
}

func (s *scratch) produce() {
	p, b := actor.Pick(s.env.Rand, s.topic.Partitions...), s.batch()
	raw, err := s.writer.Write(b)
	if err != nil {
		s.env.Recorder.Fail(s.env.Name, err.Error())
		return
	}
	resp, ok := s.send(p.Leader, actor.ProduceLeast, &kmsg.ProduceRequest{
		Acks: actor.Pick[int16](s.env.Rand, 1, 1, -1), TimeoutMillis: s.timeoutMs(),
		Topics: []kmsg.ProduceRequestTopic{{Topic: actor.ScratchTopic, TopicID: s.topic.TopicID, Partitions: []kmsg.ProduceRequestTopicPartition{{Partition: p.Partition, Records: raw}}}},
	}).(*kmsg.ProduceResponse)
	if !ok {
		return
	}
	if result := &resp.Topics[0].Partitions[0]; kafka.ErrorCode(result.ErrorCode) == kafka.ErrNone {
		s.ends[p.Partition] = result.BaseOffset + int64(len(b.Records))
		s.hasLarge = s.hasLarge || len(raw) > largeValueBytes
	} else if s.client.Moved(result.ErrorCode) {
		s.topic = nil
	}
}

// batch draws a batch whose keys, values, headers and timestamps may be null or empty.
func (s *scratch) batch() *records.Batch {
	draw, now := s.env.Rand, s.env.Clock.Wall()
	b := &records.Batch{LeaderEpoch: -1, ProducerID: -1, ProducerEpoch: -1, BaseSequence: -1, Codec: actor.Pick(draw, records.None, records.None, records.Snappy)}
	keyless, timeless := s.switches && draw.IntN(6) == 0, draw.IntN(12) == 0
	for range 1 + draw.IntN(6) {
		value := actor.AppendValue(nil, draw.Uint64N(actor.PerMille), draw.IntN(80))
		one := records.Record{
			Key: make([]byte, draw.IntN(s.keys)), Value: actor.Pick(draw, nil, []byte{}, value, value, value), TimestampMs: now - actor.Pick[int64](draw, 0, 0, 1, 3000),
			Headers: actor.Pick(draw, nil, nil, []kmsg.Header{{Key: "h"}, {Key: "h", Value: []byte{}}, {Value: []byte("v")}}),
		}
		if keyless && draw.IntN(2) == 0 {
			one.Key = nil
		}
		if timeless {
			one.TimestampMs = -1
		}
		b.Records = append(b.Records, one)
	}
	if s.large && !s.hasLarge && draw.IntN(4) == 0 {
		b.Codec, b.Records[0].Value = records.None, make([]byte, largeValueBytes)
	}
	return b
}
